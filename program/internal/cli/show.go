package cli

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/admin/overview"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/consumers"
	"github.com/postrider/postrider/program/internal/display"
)

type showCommand struct {
	adminFlags
	Message string `arg:"" help:"Message id, or message reference (SHARD/NUMBER, such as 2/4711)."`
	Payload bool   `help:"Print only the payload, byte for byte. On a terminal, unprintable characters are escaped."`
}

func (*showCommand) Help() string {
	return `Lookup by reference is immediate. Lookup by id can take longer, because ids are not indexed. If no message has the id, the command looks for a timer.

Examples:

  postrider show 019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90
  postrider show 2/4711 --payload | jq .`
}

func (s *showCommand) Run(p *process, ctx context.Context) error {
	id, place, err := adminview.ParseMessage(s.Message)
	if err != nil {
		return advice.Usage(err, "")
	}
	if s.Payload && s.JSON {
		return advice.Usage(errors.New("use only one of --payload and --json"), "")
	}
	return inOffice(p, ctx, &s.adminFlags, false, func(ctx context.Context, o *office) error {
		var all []admin.Detail
		if place.Seq > 0 {
			d, err := o.ShowPlace(ctx, place)
			if err != nil {
				return err
			}
			all = []admin.Detail{d}
		} else if all, err = o.Show(ctx, id); err != nil {
			return err
		}
		layout, err := o.Layout(ctx)
		if err != nil {
			return err
		}
		for i := range all {
			switch {
			case s.Payload:
				err = writePayload(p.Stdout, all[i].Message.Payload)
			case s.JSON:
				err = o.printDetailJSON(ctx, &all[i], layout)
			case all[i].Timer != nil:
				err = o.printTimer(&all[i], layout)
			default:
				err = o.printMessage(ctx, &all[i], layout)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// writePayload writes the exact bytes, except to a terminal. That would obey control characters.
func writePayload(w io.Writer, payload []byte) error {
	if f, ok := w.(*os.File); ok && isTerminal(f) {
		return printLines(w, strings.TrimSuffix(phrase.Escape(string(payload), "\n\t"), "\n"))
	}
	_, err := w.Write(payload)
	return err
}

// shownPayload is the maximum number of bytes of a payload in the output for people.
const shownPayload = 4096

func (o *office) printMessage(ctx context.Context, d *admin.Detail, layout admin.Layout) error {
	m := &d.Message
	t := newTable(o.p.Stdout)
	t.row("id", m.ID.String())
	t.row("ref", d.Place.String())
	addSubjectRows(t, m)
	o.addMessageRows(ctx, t, d, layout)
	addHeaderRows(t, m)
	if err := t.flush(); err != nil {
		return err
	}
	if err := o.printStandings(d, layout); err != nil {
		return err
	}
	if err := o.printHandlings(o.handlings(ctx, d, layout)); err != nil {
		return err
	}
	return o.printPayload(m.Payload)
}

func (o *office) addMessageRows(ctx context.Context, t *table, d *admin.Detail, layout admin.Layout) {
	m := &d.Message
	t.row("enqueued", stamp(m.CreatedAt)+" ("+ago(m.CreatedAt, layout.Now, admin.Short)+" ago)")
	t.row("not before", stamp(m.NotBefore))
	if m.Expires.Equal(stored.ErasedExpires) {
		t.row("erased", "yes, so it has no payload and no headers")
	} else {
		t.row("expires", stamp(m.Expires))
	}
	for _, state := range []outbox.State{admin.NoRoute, outbox.StateDiscarded} {
		if o.withoutRoute(ctx, admin.Filter{Places: []admin.Place{d.Place}}, state) {
			t.row("state", string(state))
		}
	}
	if !d.InLog {
		t.row("stored", "only a copy for its routes remains, so it cannot be replayed")
	}
}

func (o *office) printTimer(d *admin.Detail, layout admin.Layout) error {
	t := newTable(o.p.Stdout)
	t.row("id", d.Message.ID.String())
	addSubjectRows(t, &d.Message)
	addTimerRows(t, d, layout)
	addHeaderRows(t, &d.Message)
	if err := t.flush(); err != nil {
		return err
	}
	return o.printPayload(d.Message.Payload)
}

func addTimerRows(t *table, d *admin.Detail, layout admin.Layout) {
	m, due := &d.Message, d.Timer.DueAt
	when := cmp.Or(adminview.Overdue(*d.Timer, m.CreatedAt, layout.Now), ago(due, layout.Now, admin.Short)+" ago")
	if due.After(layout.Now) {
		when = "in " + admin.Short(due.Sub(layout.Now))
	}
	t.row("state", string(admin.Timer))
	t.row("scheduled", stamp(m.CreatedAt)+" ("+ago(m.CreatedAt, layout.Now, admin.Short)+" ago)")
	t.row("due", stamp(due)+" ("+when+")")
	t.row("latest", stamp(d.Timer.Latest))
	t.row("expires", stamp(m.Expires))
	if d.Timer.Error != "" {
		t.row("error", display.Safe(d.Timer.Error))
	}
}

func addSubjectRows(t *table, m *outbox.Message) {
	t.row("topic", display.Safe(m.Topic))
	t.row("key", display.Safe(m.Key))
	t.row("type", display.Safe(m.Type))
	t.row("content type", display.Safe(m.ContentType))
}

func addHeaderRows(t *table, m *outbox.Message) {
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		t.row("header", display.Safe(name)+": "+display.Safe(m.Headers[name]))
	}
}

func (o *office) printStandings(d *admin.Detail, layout admin.Layout) error {
	if len(d.Routes) == 0 {
		return printLines(o.p.Stdout, "", "no route subscribes to its topic")
	}
	if err := printLines(o.p.Stdout, ""); err != nil {
		return err
	}
	t := newTable(o.p.Stdout)
	t.row("ROUTE", "STATE", "ATTEMPTS", "DUE", "CHANGED", "REASON")
	for _, r := range d.Routes {
		state := string(r.State)
		switch {
		case r.Holds:
			state += " (blocks its key)"
		case stateMeanings[r.State] != "":
			state += " (" + stateMeanings[r.State] + ")"
		}
		due := "-"
		if wait := r.DueAt.Sub(layout.Now); !r.DueAt.IsZero() && wait > 0 {
			due = "in " + admin.Short(wait)
		} else if !r.DueAt.IsZero() {
			due = "now"
		}
		changed := ago(r.ChangedAt, layout.Now, admin.Short)
		if changed != "-" {
			changed += " ago"
		}
		t.row(display.Safe(r.Route), display.Safe(state), adminview.Attempts(r.Standing), due, changed, display.Safe(adminview.Reason(r.Standing)))
	}
	return cmp.Or(t.flush(), printLines(o.p.Stdout, o.blockerHints(d)...))
}

// blockerHints returns a command for each route on which the message is blocked.
func (o *office) blockerHints(d *admin.Detail) (lines []string) {
	for _, r := range d.Routes {
		if r.State == outbox.StateBlocked {
			keys := "keys " + cmdline.Flag("route", r.Route) + " " + cmdline.Flag("key", d.Message.Key)
			lines = append(lines, "    "+display.Safe(o.config.Command(keys+"    # shows what it waits for, and how to free it")))
		}
	}
	return lines
}

// printPayload prints the payload as text or, if it is not text, in hexadecimal.
func (o *office) printPayload(payload []byte) error {
	part := payload[:min(len(payload), shownPayload)]
	lines := []string{"", fmt.Sprintf("payload, %s", phrase.Count(len(payload), "byte"))}
	if adminview.IsText(payload) {
		lines = append(lines, strings.TrimSuffix(phrase.Escape(strings.ToValidUTF8(string(part), ""), "\n\t"), "\n"))
	} else {
		lines = append(lines, strings.TrimSuffix(hex.Dump(part), "\n"))
	}
	if len(part) < len(payload) {
		lines = append(lines, "… and "+phrase.Count(len(payload)-len(part), "more byte")+". Use --payload to print all of it.")
	}
	return printLines(o.p.Stdout, lines...)
}

// handlings asks the inboxes of a message's consumers and handlers, all at the same time.
func (o *office) handlings(ctx context.Context, d *admin.Detail, layout admin.Layout) []overview.Handling {
	set := consumers.New(o.config.Routes)
	defer set.Close()
	status := sync.OnceValue(func() *admin.Status {
		s, _ := o.Status(ctx, admin.StatusOptions{RoutesOnly: true}) // an error costs only the lines about handlers
		return &s
	})
	var questions []func() overview.Handling
	for _, r := range d.Routes {
		var handler adminview.Handler
		if r.State == outbox.StateSent {
			handler = adminview.HandlerOf(status(), r.Route)
		}
		names := set.Names(r.Route)
		if handler.Exists() && !slices.Contains(names, r.Route) { // otherwise the settings say where its inbox is
			questions = append(questions, func() overview.Handling { return handler.Handling(ctx, o.db, layout, r.Route, &d.Message) })
		}
		for _, name := range names {
			questions = append(questions, func() overview.Handling {
				return handler.Excuse(set.Handling(ctx, r.Route, name, &d.Message), &d.Message)
			})
		}
	}
	all := make([]overview.Handling, len(questions))
	var asking sync.WaitGroup
	for i, ask := range questions {
		asking.Go(func() { all[i] = ask() })
	}
	asking.Wait()
	return all
}

func (o *office) printDetailJSON(ctx context.Context, d *admin.Detail, layout admin.Layout) error {
	return printJSON(o.p.Stdout, struct {
		adminview.Message
		Consumers []overview.Handling `json:"consumers,omitempty"`
	}{adminview.MessageOf(d), o.handlings(ctx, d, layout)})
}

func (o *office) printHandlings(all []overview.Handling) error {
	if len(all) == 0 {
		return nil
	}
	lines := []string{""}
	for _, h := range all {
		lines = append(lines, display.Safe("route "+h.Route+": "+h.Text(stamp)))
	}
	return printLines(o.p.Stdout, lines...)
}
