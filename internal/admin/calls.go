package admin

import (
	"slices"
	"time"

	"github.com/google/uuid"
)

// Calls is what a relay reports about the calls of a route's handler. A call is long once it has run for 15 s, or
// for a lease if that is shorter.
type Calls struct {
	// Inbox is the name of the handler's inbox.
	Inbox string `json:"inbox"`
	// Shards are those on which the relay starts calls. A shard that it is giving up is not among them.
	Shards []int `json:"shards,omitempty"`
	// Long has the first message of each long call that is within its timeout.
	Long []uuid.UUID `json:"long,omitempty"`
	// LongAt is when the relay last saw such a call, by the database's clock.
	LongAt time.Time `json:"long_at,omitzero"`
	// Timeout is the longest timeout that such a call has had.
	Timeout time.Duration `json:"timeout,omitempty"`
	// DelayedSince is since when messages have waited for a slot or a connection, or for a call that has no timeout or
	// is past it. It is zero if none does.
	DelayedSince time.Time `json:"delayed_since,omitzero"`
}

// shift converts the times to a clock that is ahead of the relay's. c may be nil.
func (c *Calls) shift(ahead time.Duration) {
	if c == nil {
		return
	}
	for _, at := range []*time.Time{&c.LongAt, &c.DelayedSince} {
		if !at.IsZero() {
			*at = at.Add(ahead)
		}
	}
}

// afterLongCall is the time that the messages behind a long call get once it has ended.
const afterLongCall = time.Minute

// explainedByLongCalls returns how much of a message's wait a call within its timeout explains. The relay of each shard
// must have read its messages, and report that they wait for nothing else. No call explains more than its timeout: such
// a wait means that a key falls behind, or that the call starts again and again.
func (r routeCheck) explainedByLongCalls() (timeout time.Duration) {
	hasOutage := slices.ContainsFunc(r.Troubles, func(t Trouble) bool { return t.Stops() || t.Alarm })
	if hasOutage || r.tooOld(r.OldestUnread) {
		return 0
	}
	served := map[string][]int{} // by relay
	for _, t := range r.Traffic {
		if t.Calls == nil {
			continue
		}
		if r.tooOld(t.Calls.DelayedSince) {
			return 0
		}
		served[t.Relay] = t.Calls.Shards
		if r.now.Sub(t.Calls.LongAt) <= afterLongCall {
			timeout = max(timeout, t.Calls.Timeout)
		}
	}
	isUnserved := func(s ShardStatus) bool { return !slices.Contains(served[s.Owner], s.Shard) }
	if slices.ContainsFunc(r.Shards, isUnserved) {
		return 0
	}
	return timeout
}
