package relay

import (
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/relay/internal/spill"
)

// A store sees only how old the unsent messages are. A handler's relay also knows why: it reports the long calls that
// are within their timeout, and since when anything has waited for another reason. Package admin then decides what is late.

// Calls describes the calls of a route's handler in one relay.
type Calls struct {
	// Inbox is the name of the handler's inbox.
	Inbox string `json:"inbox"`
	// Shards are those on which the relay starts calls. A shard that it is giving up is not among them.
	Shards []int `json:"shards,omitempty"`
	// Long has the first message of each long call that is within its timeout.
	Long []uuid.UUID `json:"long,omitempty"`
	// LongAt is when such a call was last seen.
	LongAt time.Time `json:"long_at,omitzero"`
	// Timeout is the longest timeout that such a call has had.
	Timeout time.Duration `json:"timeout,omitempty"`
	// DelayedSince is since when messages have waited for a slot or a connection, or for a call that has no timeout or
	// is past it. It is zero if none does.
	DelayedSince time.Time `json:"delayed_since,omitzero"`
}

// mostLongCalls is the maximum length of Calls.Long.
const mostLongCalls = 1000

// callHistory is what reviewCalls remembers. route.mu guards it.
type callHistory struct {
	longAt      time.Time
	timeout     time.Duration
	queuedSince time.Time // from then on, each review has found messages that wait for a slot
}

// reviewCalls returns nil if the route has no handler. Call it several times per lease.
func (r *route) reviewCalls(now time.Time) *Calls {
	inbox, isHandler := r.can.inbox()
	if !isHandler {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	history := &r.callHistory
	if !slices.ContainsFunc(r.workers, (*worker).hasQueued) {
		history.queuedSince = time.Time{}
	} else if history.queuedSince.IsZero() {
		history.queuedSince = now
	}
	report := &Calls{Inbox: inbox.Name, DelayedSince: history.queuedSince}
	if inbox.Renamable != nil {
		report.Inbox = r.storedName
	}
	for _, w := range r.workers {
		report.Shards = append(report.Shards, w.shard)
	}
	for _, d := range r.destinations {
		for _, c := range d.calls {
			deadline, isInTime := c.reserved.withinTimeout(now)
			if !isInTime && (report.DelayedSince.IsZero() || c.began.Before(report.DelayedSince)) {
				report.DelayedSince = c.began
			}
			if isInTime && now.Sub(c.began) >= min(r.relay.config.Lease, DefaultLease) && len(report.Long) < mostLongCalls {
				report.Long = append(report.Long, c.firstID)
				history.longAt, history.timeout = now, max(history.timeout, deadline.Sub(c.began))
			}
		}
	}
	report.LongAt, report.Timeout = history.longAt, history.timeout
	return report
}

// hasQueued reports whether a message waits for something other than an earlier message of its key. Requires route.mu.
func (w *worker) hasQueued() bool {
	for _, q := range w.queues {
		if q.to.waiting()+q.to.parked()+q.parked.Count(spill.Refusal) > 0 {
			return true
		}
	}
	for owner := range w.spill.Deferred.Lists() {
		if owner.Key == "" {
			return true
		}
	}
	return false
}
