package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/display"
)

const defaultLimit = 50 // as the tag of Limit says

type listCommand struct {
	adminFlags
	filterFlags
	Limit   int    `default:"50" placeholder:"N" help:"Maximum number of rows (default: 50)."`
	Group   bool   `help:"Count failed and retrying messages by cause instead of listing them."`
	Wide    bool   `help:"Do not truncate topics, keys, types and errors."`
	Preview bool   `help:"Add an excerpt of each payload."`
	After   string `placeholder:"POSITION" help:"Continue after this position (ROUTE/SHARD/NUMBER), printed at the end of the previous page."`
}

func (*listCommand) Help() string {
	return `Lists messages and their states, sorted by route, shard and sequence number. Other commands accept a message's ID, or its reference from the REF column.

REASON shows the last error, or what the message is waiting for.

Unrouted messages come last. With --json, they are listed only if --state includes unrouted.

Timers are listed only with --state timer, sorted by key, topic and type. Their AGE, --since and --until refer to when they were last scheduled.

Examples:

  postrider list --state failed
  postrider list --group
  postrider list --state timer --key 4711
  postrider list --route orders --key 4711 --since 2h
  postrider list --payload 'anna@example.com' --since 2h --preview
  postrider list --topic 'billing.**' --state sent --json`
}

func (l *listCommand) Run(p *process, ctx context.Context) error {
	if err := checkLimit("--limit", l.Limit); err != nil {
		return advice.Usage(err, "use --after to continue a list")
	}
	if l.Group && l.After != "" {
		return advice.Usage(errors.New("use only one of --group and --after"), "")
	}
	after, err := adminview.ParseAfter(l.After)
	if err != nil {
		return advice.Usage(fmt.Errorf("--%w", err), "")
	}
	return inOffice(p, ctx, &l.adminFlags, false, func(ctx context.Context, o *office) error {
		layout, err := o.Layout(ctx)
		if err != nil {
			return err
		}
		f, err := parseFilter(l.text(), layout.Now)
		if err != nil {
			return err
		}
		if l.Group {
			return o.listGroups(ctx, f, l, layout.Now)
		}
		if !o.json {
			f = adminview.WithUnrouted(f)
		}
		page, err := o.List(ctx, admin.Query{Filter: f, After: after, Limit: l.Limit})
		if err == nil && l.Preview {
			err = o.Preview(ctx, page.Messages, f.Payload)
		}
		if err != nil {
			return err
		}
		if o.json {
			err = printJSON(p.Stdout, struct {
				admin.Page
				After string `json:"after,omitempty"`
			}{page, adminview.After(page.Next)})
			if page.Next == nil {
				o.noteUnrouted(ctx, f)
			}
		} else {
			err = o.printPage(ctx, f, page, layout, l)
			if err == nil && len(page.Messages) == 0 && page.Next == nil {
				err = o.printNone(ctx, f, l)
			}
		}
		if err == nil && len(page.NotFound) > 0 {
			err = &advice.AlreadySaid{Err: errors.New("not all messages were found")}
		}
		return err
	})
}

func (o *office) printPage(ctx context.Context, f admin.Filter, page admin.Page, layout admin.Layout, l *listCommand) error {
	if err := printNotFound(o.p.Stdout, page.NotFound); err != nil {
		return err
	}
	if len(page.Messages) == 0 && page.Next == nil {
		return nil // printNone says why
	}
	t := newTable(o.p.Stdout)
	row := func(cells []string, preview string) {
		if l.Preview {
			cells = append(cells, preview)
		}
		t.row(cells...)
	}
	row([]string{"REF", "ROUTE", "STATE", "AGE", "TOPIC", "KEY", "TYPE", "ATTEMPTS", "ID", "REASON"}, "PAYLOAD")
	for i := range page.Messages {
		row(messageCells(&page.Messages[i], layout, l.Wide), cell(page.Messages[i].Preview, 80, l.Wide))
	}
	if err := t.flush(); err != nil {
		return err
	}
	for _, state := range slices.Sorted(maps.Keys(stateMeanings)) {
		if slices.ContainsFunc(page.Messages, func(m admin.Item) bool { return m.State == state }) {
			if err := printLines(o.p.Stdout, string(state)+": "+stateMeanings[state]); err != nil {
				return err
			}
		}
	}
	if err := printLines(o.p.Stdout, o.whyPending(ctx, page)...); err != nil || page.Next == nil {
		return err
	}
	more := "there may be more"
	if len(page.Messages) == 0 {
		more = "none of the first " + phrase.Count(page.Looked, adminview.Noun(f)) + " matches, but there are more"
	}
	return printLines(o.p.Stdout, more+": "+o.config.Command(l.next(page.Next)))
}

// whyPending returns what the relays report about the routes on which listed messages are pending.
func (o *office) whyPending(ctx context.Context, page admin.Page) (lines []string) {
	routes := map[string]bool{}
	for i := range page.Messages {
		if m := &page.Messages[i]; m.State == outbox.StatePending {
			routes[m.Route] = true
		}
	}
	if len(routes) == 0 {
		return nil
	}
	status, err := o.Status(ctx, admin.StatusOptions{})
	if err != nil { // the list itself has worked
		return []string{"Could not check why messages are pending: " + display.Safe(display.Error(err))}
	}
	for _, f := range status.Findings(0) {
		if routes[f.Route] && (f.Kind == admin.KindAway || f.Kind == admin.KindStopped || f.Kind == admin.KindLocked) {
			lines = append(lines, display.Safe("pending on route "+f.Route+": "+f.Text))
		}
	}
	return lines
}

// stateMeanings explains the states of messages that a route has passed over.
var stateMeanings = map[outbox.State]string{
	admin.Unknown: "an older relay did not record whether it sent the message before the route's topics changed",
	admin.Skipped: "the message is older than the route's subscription to its topic, and needs no action: another route has it, or it was discarded or has expired",
	admin.NoRoute: "no route will send the message, because none subscribed to its topic in time",
}

// printNone explains an empty list. The suggestions repeat the filter, so they go to standard error, where
// a search of the output does not mistake them for a message.
func (o *office) printNone(ctx context.Context, f admin.Filter, l *listCommand) error {
	if err := printLines(o.p.Stdout, "no "+adminview.Noun(f)+"s match"); err != nil {
		return err
	}
	if l.After != "" {
		return nil
	}
	search := adminview.OtherMatches
	searchedAllMessages := len(l.State) == 0 && l.Route == "" && l.Error == "" && l.Cause == ""
	if searchedAllMessages {
		search = adminview.TimerMatches
	}
	command := func(m adminview.Match) []string { return listCommandFor(l.on(m.Route, m.State)) }
	return printLines(o.p.Stderr, o.otherMatches(ctx, search, f, command)...)
}

// noteUnrouted warns if the JSON omits messages that the table would show.
func (o *office) noteUnrouted(ctx context.Context, f admin.Filter) {
	if len(f.States) > 0 || f.Route != "" {
		return
	}
	// The messages without a route come last. An error costs only the note.
	page, _ := o.List(ctx, admin.Query{Filter: adminview.WithUnrouted(f), After: &admin.Ref{}, Limit: 1})
	if len(page.Messages) > 0 {
		fmt.Fprintln(o.p.Stderr, "note: unrouted messages also match. To list them, omit --json or add --state unrouted")
	}
}

// withoutRoute reports whether a quick search finds a message in this state on no route. It is only for hints.
func (o *office) withoutRoute(ctx context.Context, f admin.Filter, state outbox.State) bool {
	f.States = []outbox.State{state}
	page, _ := o.List(ctx, admin.Query{Filter: f, Look: 20_000})
	return slices.ContainsFunc(page.Messages, func(m admin.Item) bool { return m.Route == "" && m.Error == "" })
}

// printNotFound prints the messages that were named and do not exist.
func printNotFound(w io.Writer, missing []admin.NotFound) error {
	for _, m := range missing {
		if err := printLines(w, "not found: "+m.Message+": "+m.Why); err != nil {
			return err
		}
	}
	return nil
}

// messageCells returns a message's cells in a list. It shortens long ones, unless wide is
// true.
func messageCells(m *admin.Item, layout admin.Layout, wide bool) []string {
	state := string(m.State)
	if m.Holds {
		state += " (blocks its key)"
	}
	overdue := adminview.Overdue(m.Standing, m.CreatedAt, layout.Now)
	switch due := adminview.Due(m, layout.Now); {
	case due.IsZero():
	case wide && overdue != "":
		state += " (due " + due.UTC().Format(time.RFC3339) + ", " + overdue + ")"
	case wide:
		state += " (due " + due.UTC().Format(time.RFC3339) + ")"
	case overdue != "":
		state += " (" + overdue + ")"
	case due.After(layout.Now):
		state += " (due in " + admin.Short(due.Sub(layout.Now)) + ")"
	default:
		state += " (due " + ago(due, layout.Now, admin.Short) + " ago)"
	}
	return []string{
		adminview.Reference(m.Place), display.Safe(m.Route), display.Safe(state), ago(m.CreatedAt, layout.Now, admin.Short),
		cell(m.Topic, 40, wide), cell(m.Key, 40, wide), cell(m.Type, 30, wide),
		adminview.Attempts(m.Standing), m.ID.String(), cell(adminview.Reason(m.Standing), 80, wide),
	}
}

// next returns the words of the command that lists the next page.
func (l *listCommand) next(after *admin.Ref) string {
	words := listCommandFor(l.filterFlags)
	if l.Limit != defaultLimit {
		words = append(words, "--limit", strconv.Itoa(l.Limit))
	}
	if l.Wide {
		words = append(words, "--wide")
	}
	if l.Preview {
		words = append(words, "--preview")
	}
	return strings.Join(append(words, cmdline.Flag("after", adminview.After(after))), " ")
}

// listGroups does the work of list --group.
func (o *office) listGroups(ctx context.Context, f admin.Filter, l *listCommand, now time.Time) error {
	line := o.p.progress()
	all, err := o.Groups(ctx, f, func(partial admin.Groups) bool {
		line.show("counted %d messages", partial.Messages)
		return true
	})
	line.clear()
	switch {
	case err != nil:
		return err
	case o.json:
		return printJSON(o.p.Stdout, all)
	case len(all.Groups) == 0:
		return printLines(o.p.Stdout, "no failures")
	}
	return o.printGroups(all, l.Limit, l.Wide, now)
}

// printGroups prints the largest groups. There must be at least one.
func (o *office) printGroups(all admin.Groups, most int, wide bool, now time.Time) error {
	t := newTable(o.p.Stdout)
	t.row("CAUSE", "ROUTE", "STATE", "CLASS", "MESSAGES", "FIRST", "LAST", "ERROR")
	rest := all.Messages
	for _, g := range all.Groups[:min(most, len(all.Groups))] {
		count := strconv.FormatInt(g.Count, 10)
		if all.Partial {
			count += "+"
		}
		t.row(g.Cause, display.Safe(g.Route), display.Safe(string(g.State)), display.Safe(adminview.Class(g.Class)), count, ago(g.First, now, admin.Short), ago(g.Last, now, admin.Short), cell(g.Title(), 100, wide))
		rest -= g.Count
	}
	if err := t.flush(); err != nil {
		return err
	}
	var lines []string
	if rest > 0 {
		lines = append(lines, "with other causes: "+phrase.Count(int(rest), "message"))
	}
	if all.Partial {
		lines = append(lines, "to count all: "+o.config.Command("list --group"))
	}
	if g := all.Groups[0]; g.State == outbox.StateFailed && g.Dropped == "" && g.Reason != waits.Incomplete { // status has the steps for those
		lines = append(lines, display.Safe("after you have fixed the first cause: "+o.config.Command("retry --route "+cmdline.Quote(g.Route)+" --cause "+g.Cause)))
	}
	return printLines(o.p.Stdout, lines...)
}
