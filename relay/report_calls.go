package relay

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/relay/internal/spill"
)

// A store sees only how old the unsent messages are. A handler's relay also knows why: it reports the long calls that
// are within their timeout, and since when anything has waited for another reason. Package admin then decides what is late.

// mostLongCalls is the maximum length of Calls.Long.
const mostLongCalls = 1000

// callHistory is what reviewCalls remembers. route.mu guards it.
type callHistory struct {
	longAt      time.Time
	timeout     time.Duration
	queuedSince time.Time // from then on, each review has found messages that wait for a slot
}

// reviewCalls returns nil if the route has no handler. Call it several times per lease.
func (r *route) reviewCalls(now time.Time) *storage.Calls {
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
	report := &storage.Calls{Inbox: inbox.Name, DelayedSince: history.queuedSince}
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
			if isInTime && now.Sub(c.began) >= min(r.relay.config.Lease, defaults.Lease) && len(report.Long) < mostLongCalls {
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
