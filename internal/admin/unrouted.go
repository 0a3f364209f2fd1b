package admin

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

// NoRoute is the state of a message that is unrouted: no route has matched it, or a route that is
// responsible for it has read past it. It stays until an operator replays or discards it.
//
// If Filter.States names NoRoute and Filter.Route is empty, each such message appears once, with an
// empty Route, after those of all routes. Otherwise it appears on the routes that match its topic or
// are responsible for it.
const NoRoute outbox.State = "unrouted"

// UnroutedReader reads the messages that belong to no route.
type UnroutedReader interface {
	// ScanUnrouted is like Scan, for unrouted messages and those that Scan returns for no route.
	// s.Route is empty.
	ScanUnrouted(ctx context.Context, s Scan) (Window, error)
}

// withoutRoute reports whether the filter selects messages with an empty Route.
func (f *Filter) withoutRoute() bool {
	return f.Route == "" && (slices.Contains(f.States, NoRoute) || f.Only(outbox.StateDiscarded))
}

// selectUnrouted adapts the filter to what the action can do with unrouted messages.
func (r *Request) selectUnrouted() error {
	switch f := &r.Filter; {
	case (r.Action == Discard || r.Action == Retry) && len(f.States) == 0 && len(f.IDs)+len(f.Places) > 0:
		f.States = append(slices.Clone(States), NoRoute)
	case r.Action != Replay:
	case f.withoutRoute():
		return fmt.Errorf("%w: name the route that should send the %s messages", ErrWrongState, NoRoute)
	}
	return nil
}

// changeStore does the operation. An unrouted message is discarded for all routes at once.
func (a *Admin) changeStore(ctx context.Context, op Operation, unrouted map[int64]bool, entry *Entry) (changed []int64, err error) {
	parts := [2]Operation{{Action: op.Action, Route: op.Route, Shard: op.Shard}, {Action: op.Action, Shard: op.Shard}}
	parts[0].KeepNotBefore, parts[0].KeepExpires = op.KeepNotBefore, op.KeepExpires
	for i, seq := range op.Seqs {
		part := &parts[0]
		if op.Action == Discard && unrouted[seq] {
			part = &parts[1]
		}
		part.Seqs, part.IDs = append(part.Seqs, seq), append(part.IDs, op.IDs[i])
	}
	for _, part := range parts {
		if part.Seqs == nil {
			continue
		}
		some, err := a.store.Change(ctx, part, entry)
		if err != nil {
			return changed, err
		}
		changed = append(changed, some...)
	}
	return changed, nil
}

// routesOf returns the routes on which messages may fit. The empty name stands for no route.
func (a *Admin) routesOf(ctx context.Context, f *Filter) (Layout, []string, error) {
	layout, routes, err := a.routes(ctx, f.Route)
	if f.withoutRoute() {
		if f.Only(NoRoute) {
			routes = nil
		}
		routes = append(slices.Clone(routes), "")
	}
	return layout, routes, err
}

// compareRoutes sorts routes as routesOf does.
func compareRoutes(a, b string) int {
	if a == "" || b == "" {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

// scanStore asks the store for a window of a route, or of no route.
func (a *Admin) scanStore(ctx context.Context, s Scan) (Window, error) {
	s.Filter.States = slices.Compact(slices.Sorted(slices.Values(s.Filter.States))) // a store may scan once per entry
	if s.Route != "" {
		if s.Filter.withoutRoute() {
			s.Filter.States = slices.DeleteFunc(slices.Clone(s.Filter.States), func(s outbox.State) bool { return s == NoRoute })
		}
		return a.store.Scan(ctx, s)
	}
	return a.store.ScanUnrouted(ctx, s)
}

// unroutedFinding returns the problem, with the commands that resolve it.
func (s *Status) unroutedFinding(u Unrouted) Finding {
	f := Finding{Kind: KindUnrouted, Bad: true, Route: u.Route, Topic: u.Topic}
	count := messages(u.Messages, false)
	if u.AtLeast {
		count = "At least " + count
	}
	unsent := phrase.Figure(count + phrase.Choose(u.Messages, " is unsent, enqueued ", " are unsent, the newest enqueued ") + Short(Age(u.Newest, s.At)) + " ago.")
	kept := phrase.Fact("Unrouted messages are kept until you replay or discard them, or until they expire.")
	name, topic := phrase.Name(u.Topic), cmdline.Flag("topic", topics.Escape(u.Topic))
	replay := "replay " + cmdline.Flag("route", cmp.Or(u.Route, "NAME")) + " --state unrouted " + topic
	discard := "discard --state unrouted " + topic
	discardInstead := phrase.Run(discard, "instead, if nobody needs them: after retention, they can never be sent")
	switch route := s.Route(u.Route); {
	case route == nil:
		f.Title = "no route subscribes to topic " + name
		quoted := ""
		if name != u.Topic {
			quoted = "The topic has unusual characters, which the commands quote safely."
		}
		f.describe(unsent, phrase.Fact(quoted), kept)
		f.advise(phrase.Say("Add the topic to a route in the configuration and restart the relays, or deploy a handler for it. If the topic is misspelled, correct it in the application."),
			phrase.Say("Stored messages keep a misspelled topic. To send them, add that spelling to a route too, or enqueue them again."),
			phrase.Run(replay, "afterwards, if you added the topic to an existing route NAME: sends them"), discardInstead)
	case topics.Match(route.Topics, u.Topic):
		f.Title = "older messages of topic " + name + " were skipped"
		f.describe(unsent, phrase.Fact("The route did not subscribe to the topic when it read them."), kept)
		f.advise(phrase.Run(replay, "sends them, but after newer messages that were already sent"), discardInstead)
	default:
		f.Title = "topic " + name + " was removed before all its messages were sent"
		f.describe(unsent, kept)
		heir := s.heir(u.Topic)
		if heir == nil {
			f.advise(phrase.Run(replay, "after you have added the topic again"), discardInstead)
			return f
		}
		f.advise(
			phrase.Say("First decide which route should send them: "+heir.Name+" (the first two commands) or "+u.Route+" (the last one)."),
			phrase.Say(droppedFlag),
			phrase.Run(replayDropped(heir.Name)+" "+topic, heirSends(heir.Name)),
			phrase.Run(discard+" --dropped sent", "afterwards, only those that another route has sent: route "+u.Route+" never sends them"),
			phrase.Run(replay, "instead, if route "+u.Route+" must send them: after you have added the topic to it again"))
	}
	return f
}
