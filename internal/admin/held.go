package admin

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// Held counts what a route's failed messages block, or those in a long retry. StatusOptions.CountUpTo limits
// both counts on each shard.
type Held struct {
	// Keys is the number of keys that such a message blocks, even if no message waits for it yet.
	Keys int64 `json:"keys"`
	// Messages is the number of blocked messages of these keys.
	Messages int64 `json:"messages"`
	// AtLeast means that more messages may wait.
	AtLeast bool `json:"at_least,omitempty"`
}

// Add adds the counts of one shard, which were limited to upTo.
func (h *Held) Add(keys, messages int64, upTo int) {
	h.Keys += keys
	h.Messages += messages
	h.AtLeast = h.AtLeast || max(keys, messages) >= int64(upTo)
}

// HeldBy returns the count for the messages of a state, which is failed or retrying.
func (r *RouteStatus) HeldBy(state outbox.State) *Held {
	if state == outbox.StateRetrying {
		return &r.HeldByRetries
	}
	return &r.Held
}

// titleEnd continues a title about the given number of messages. It is empty if they block no key.
func (h Held) titleEnd(all int64) string {
	switch {
	case h.Keys == 0:
		return ""
	case h.Keys >= all:
		return phrase.Choose(all, ", and blocks its key", ", and block their keys")
	}
	return ", and " + phrase.Number(h.Keys) + phrase.Choose(h.Keys, " of them blocks its key", " of them block their keys")
}

// waiting returns a sentence about the messages of the blocked keys, if there are such keys.
func (h Held) waiting() phrase.Sentence {
	keys := phrase.Choose(h.Keys, "that key", "those keys")
	switch {
	case h.Keys == 0:
		return phrase.Sentence{}
	case h.Messages == 0:
		return phrase.Fact("No later message of " + keys + " is waiting yet. New ones will wait until you act.")
	}
	return phrase.Figure(phrase.Capital(messages(h.Messages, h.AtLeast)) + " of " + keys + " will wait until you act. Other keys are not affected.")
}

// withoutHeld returns the check for the messages that do not wait for an operator. Only they can be late, or
// need a relay.
func (r routeCheck) withoutHeld() routeCheck {
	i := slices.IndexFunc(r.Parked, func(c StateCount) bool { return c.State == outbox.StateBlocked })
	if i < 0 || r.Held.Messages == 0 {
		return r
	}
	rest := *r.RouteStatus
	rest.Parked = slices.Clone(rest.Parked)
	blocked := &rest.Parked[i]
	blocked.Count = max(blocked.Count-r.Held.Messages, 0)
	// The oldest blocked message may be a held one, unless every failed message is much younger.
	if blocked.Count == 0 || r.parked(outbox.StateFailed).Oldest.Sub(blocked.Oldest) <= r.maxAge {
		blocked.Oldest = time.Time{}
	}
	r.RouteStatus = &rest
	return r
}
