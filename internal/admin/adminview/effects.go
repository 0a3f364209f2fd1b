package adminview

import (
	"maps"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// Counts describes the messages of an action. Dry runs, confirmations and results all show these lines.
func Counts(c admin.Counts) (lines []string) {
	var states []string
	for _, state := range append(slices.Clone(admin.States), admin.NoRoute) {
		if n := c.States[state]; n > 0 {
			states = append(states, phrase.Number(n)+" "+string(state))
		}
	}
	if states != nil {
		lines = append(lines, "by state: "+strings.Join(states, ", "))
	}
	if len(c.Routes) > 0 {
		lines = append(lines, "by route: "+ByRoute(&c))
	}
	add := func(what string, n int64) {
		if n > 0 {
			lines = append(lines, what+": "+phrase.Number(n))
		}
	}
	add("unsent, and will not be sent", c.Unsent)
	add("not yet due", c.NotDue)
	add("not yet due, scheduled for the original time", c.Rescheduled)
	add("not yet due, but sent now", c.Early)
	add("expired, but sent anyway", c.Expired)
	add("may arrive out of order", c.OutOfOrder)
	return lines
}

// ByRoute returns a text such as "2 on billing, 1 on mail". It is empty for nil.
func ByRoute(c *admin.Counts) string {
	if c == nil {
		return ""
	}
	var parts []string
	for _, route := range slices.Sorted(maps.Keys(c.Routes)) {
		where := " on " + phrase.Escape(route, "")
		if route == "" {
			where = " unrouted"
		}
		parts = append(parts, phrase.Number(c.Routes[route])+where)
	}
	return strings.Join(parts, ", ")
}

// Effects returns sentences that say what an action does to the counted messages, and how to undo it.
// The command line and the dashboard show them before they ask.
func Effects(action admin.Action, c admin.Counts) (sentences []string) {
	add := func(applies bool, sentence string) {
		if applies {
			sentences = append(sentences, sentence)
		}
	}
	var all int64
	for _, n := range c.States {
		all += n
	}
	unrouted := c.States[admin.NoRoute]
	if c.States[admin.Timer] > 0 {
		return []string{"Discarded timers are deleted, and their messages are never sent. This cannot be undone."}
	}
	switch action {
	case admin.Retry:
		add(all > 0, "Each message gets a full set of attempts.")
	case admin.Release:
		add(c.States[outbox.StateRetrying] > 0, "The retrying messages fail now, without another attempt or a give-up function.")
		add(all > 0, "The failed messages stay failed. Consumers get the later messages of their keys without them.")
	case admin.Discard:
		add(all > unrouted, "Discarded messages are not sent, unless they are already in flight. Later messages of their keys continue.")
		add(all > unrouted, "To undo this, retry the discarded messages before retention deletes them. That does not restore the order of their keys.")
		add(unrouted > 0, "Unrouted messages are not sent by a route that gets their topic later, unless another route has taken them.")
		add(unrouted > 0, "To undo this before retention deletes them, add their topic to a route. "+
			"Then replay those that it lists as skipped, and retry those that it lists as discarded.")
	case admin.Replay:
		again := c.States[outbox.StateSent] + c.States[admin.Unknown]
		add(again > 0, "Sent messages are sent again, in no particular order. A consumer's inbox ignores those that it still remembers.")
		add(all > again, "Skipped and unrouted messages are sent for the first time, after those that the route has already sent. "+
			"They keep their key order, unless the route has order: none.")
		add(all > 0, "A message that has been sent cannot be recalled.")
	}
	return sentences
}

// Overtaken warns about the messages that a retry sends after later ones of their keys, or returns nil.
func Overtaken(c admin.Counts) (sentences []string) {
	if n := c.Overtaken; n > 0 {
		sentences = append(sentences, phrase.Count(n, "message")+phrase.Choose(n, " has", " have")+" been overtaken: later messages of the same key were already sent. "+
			"A retry delivers "+phrase.Choose(n, "it", "them")+" after those, and can overwrite newer data.")
	}
	if n := c.OrderUnknown; n > 0 {
		sentences = append(sentences, "For "+phrase.Count(n, "message")+", it is not known whether later messages of the same key were sent: "+
			"retention may have deleted them, or there are too many to search. If they were, a retry can overwrite newer data.")
	}
	if sentences != nil {
		sentences = append(sentences, "To keep the newer data, discard such a message on its route instead. If consumers need its change, enqueue the current state.")
	}
	return sentences
}

// ReplaceInOrder says how to replace a message that blocks others.
const ReplaceInOrder = "To replace a message and keep the order, first discard the later unsent messages of its key, then the message itself, " +
	"and enqueue them all again in order."

// Freed returns sentences about the blocked messages that a discard lets go, or nil. preview means that
// the operator can still choose otherwise.
func Freed(action admin.Action, behind int64, preview bool) []string {
	if action != admin.Discard || behind == 0 {
		return nil
	}
	sentences := []string{"The discard frees " + phrase.Count(behind, "blocked message") + ", which the relay sends before any replacement that you enqueue."}
	if preview {
		sentences = append(sentences, ReplaceInOrder)
	}
	return sentences
}

// FailedElsewhere returns a sentence for each route on which a discard cancels messages that have failed
// on another route.
func FailedElsewhere(c admin.Counts) (sentences []string) {
	for _, route := range slices.Sorted(maps.Keys(c.FailedElsewhere)) {
		n := c.FailedElsewhere[route]
		sentences = append(sentences, "Route "+phrase.Escape(route, "")+" would still send "+phrase.Count(n, "message")+
			" that "+phrase.Choose(n, "has", "have")+" failed on another route. This discard would cancel "+phrase.Choose(n, "it", "them")+" there too.")
	}
	return sentences
}

// NeedsConsent reports whether a discard loses more than its filter names: it cancels messages on a route
// that would still send them, and the operator has not chosen their states.
func NeedsConsent(f *admin.Filter, c admin.Counts) bool {
	return len(c.FailedElsewhere) > 0 && len(f.States) == 0
}
