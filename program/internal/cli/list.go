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

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/admintext"
	"github.com/postrider/postrider/internal/text/shellword"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/texts"
)

const defaultLimit = 50 // as the tag of Limit says

type listCommand struct {
	adminFlags
	filterFlags
	Limit   int    `default:"50" placeholder:"N" help:"Maximum number of rows (default: 50)."`
	Group   bool   `help:"Count failed and retrying messages by cause instead of listing them."`
	Wide    bool   `help:"Do not truncate topics, keys, types and errors."`
	Preview bool   `help:"Add an excerpt of each payload."`
	After   string `placeholder:"CURSOR" help:"Continue after this cursor (ROUTE/SHARD/NUMBER), printed at the end of the previous page."`
}

func (*listCommand) Help() string {
	return `Lists messages and their states, sorted by route, shard and number. Other commands accept a message's ID, or its reference from the PLACE column.

Unrouted messages come last, as "no route". With --json, they are listed only if --state includes unrouted.

Examples:

  postrider list --state failed
  postrider list --group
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
	after, err := admintext.ParseAfter(l.After)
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
			f = admintext.WithUnrouted(f)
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
			}{page, admintext.After(page.Next)})
			if page.Next == nil {
				o.noteUnrouted(ctx, f)
			}
		} else {
			err = o.printPage(ctx, page, layout, l)
			if err == nil && len(page.Messages) == 0 && page.Next == nil {
				err = o.printNone(ctx, &f)
			}
		}
		if err == nil && len(page.NotFound) > 0 {
			err = &advice.AlreadySaid{Err: errors.New("not all messages were found")}
		}
		return err
	})
}

func (o *office) printPage(ctx context.Context, page admin.Page, layout admin.Layout, l *listCommand) error {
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
	row([]string{"PLACE", "ROUTE", "STATE", "AGE", "TOPIC", "KEY", "TYPE", "ATTEMPTS", "ID", "ERROR"}, "PAYLOAD")
	for i := range page.Messages {
		row(messageCells(&page.Messages[i], layout, l.Wide), cell(page.Messages[i].Preview, 80, l.Wide))
	}
	if err := t.flush(); err != nil {
		return err
	}
	for _, state := range slices.Sorted(maps.Keys(stateMeanings)) {
		if slices.ContainsFunc(page.Messages, func(m admin.Item) bool { return m.State == state }) {
			if err := printLines(o.p.Stdout, admintext.State(state)+": "+stateMeanings[state]); err != nil {
				return err
			}
		}
	}
	if err := printLines(o.p.Stdout, o.whyPending(ctx, page)...); err != nil || page.Next == nil {
		return err
	}
	more := "there may be more"
	if len(page.Messages) == 0 {
		more = fmt.Sprintf("none of the first %d messages matches, but there are more", page.Looked)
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
		return []string{"cannot tell why messages are pending: " + texts.Safe(texts.Error(err))}
	}
	for _, f := range status.Findings(0) {
		if routes[f.Route] && (f.Kind == admin.KindAway || f.Kind == admin.KindStopped || f.Kind == admin.KindLocked) {
			lines = append(lines, texts.Safe("pending on route "+f.Route+": "+f.Text))
		}
	}
	return lines
}

// stateMeanings explains the states of messages that a route has passed over.
var stateMeanings = map[outbox.State]string{
	admin.Unknown: "an earlier version read past it before the route took new topics, so it is not known whether it was sent",
	admin.Skipped: "the route read past it before it took the topic; another route has it, or it was discarded or has expired",
	admin.NoRoute: "nobody sends it, because no route takes its topic, or the route began to take the topic after it",
}

// printNone explains an empty list. Messages that no route takes wait, but are not pending.
func (o *office) printNone(ctx context.Context, f *admin.Filter) error {
	var lines []string
	if f.Route == "" && f.IDs == nil && f.Places == nil && slices.Contains(f.States, outbox.StatePending) && !slices.Contains(f.States, admin.NoRoute) {
		status, err := o.Status(ctx, admin.StatusOptions{})
		if err != nil { // the list itself has worked
			return printLines(o.p.Stdout, "no messages on any route")
		}
		selected := admintext.Topics(f)
		for _, u := range status.Unrouted {
			if selected == nil || topics.Match(selected, u.Topic) {
				lines = append(lines, fmt.Sprintf("%s with topic %s, which no route has taken", texts.Count(int(u.Messages), "message"), texts.Safe(u.Topic)))
			}
		}
	}
	if lines == nil {
		return printLines(o.p.Stdout, "no messages")
	}
	return printLines(o.p.Stdout, append(append([]string{"no messages on any route, but:"}, lines...), "what to do: "+o.config.Command("status"))...)
}

// noteUnrouted warns if the JSON omits messages that the table would show.
func (o *office) noteUnrouted(ctx context.Context, f admin.Filter) {
	if len(f.States) > 0 || f.Route != "" {
		return
	}
	// The messages without a route come last. An error costs only the note.
	page, _ := o.List(ctx, admin.Query{Filter: admintext.WithUnrouted(f), After: &admin.Ref{}, Limit: 1})
	if len(page.Messages) > 0 {
		fmt.Fprintln(o.p.Stderr, "note: messages without a route also match. To list them, omit --json or add --state unrouted")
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
	state := admintext.State(m.State)
	if m.Holds {
		state += " (holds its key)"
	}
	switch due := admintext.Due(m, layout.Now); {
	case due.IsZero():
	case wide:
		state += " (due " + due.UTC().Format(time.RFC3339) + ")"
	case due.After(layout.Now):
		state += " (due in " + admin.Short(due.Sub(layout.Now)) + ")"
	default:
		state += " (due " + ago(due, layout.Now, admin.Short) + " ago)"
	}
	return []string{
		m.Place.String(), texts.Safe(m.Route), texts.Safe(state), ago(m.CreatedAt, layout.Now, admin.Short), cell(m.Topic, 40, wide), cell(m.Key, 40, wide), cell(m.Type, 30, wide),
		strconv.Itoa(m.Attempts), m.ID.String(), cell(m.Error, 80, wide),
	}
}

// next returns the words of the command that lists the next page.
func (l *listCommand) next(after *admin.Ref) string {
	words := []string{"list"}
	add := func(flag, value string) {
		if strings.HasPrefix(value, "-") { // it would be taken for a flag
			words = append(words, flag+"="+shellword.Quote(value))
		} else if value != "" {
			words = append(words, flag, shellword.Quote(value))
		}
	}
	add("--route", l.Route)
	add("--state", strings.Join(l.State, ","))
	for _, topic := range l.Topic {
		add("--topic", topic)
	}
	if l.NoKey {
		words = append(words, "--no-key")
	}
	if l.Key != nil {
		words = append(words, "--key="+shellword.Quote(*l.Key))
	}
	add("--key-prefix", l.KeyPrefix)
	add("--type", l.Type)
	add("--header", l.Header)
	add("--payload", l.Payload)
	add("--since", l.Since)
	add("--until", l.Until)
	add("--error", l.Error)
	add("--cause", l.Cause)
	add("--dropped", l.Dropped)
	if l.Limit != defaultLimit {
		add("--limit", strconv.Itoa(l.Limit))
	}
	if l.Wide {
		words = append(words, "--wide")
	}
	if l.Preview {
		words = append(words, "--preview")
	}
	add("--after", admintext.After(after))
	for _, m := range l.Messages {
		words = append(words, shellword.Quote(m))
	}
	return strings.Join(words, " ")
}
