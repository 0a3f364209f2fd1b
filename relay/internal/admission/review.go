package admission

import "time"

// A handler is stalled when none of its calls is working, and either it has got no connection for starvedAfter,
// or all its slots are taken by calls that do not return. Such a call is OverdueAfter past its timeout or
// cancellation, or has run for HungAfter without a timeout. RouteStats.Stalled and /readyz show it.

// Times in leases.
const (
	// starvedAfter is how long a handler may get no connection at all.
	starvedAfter = 2
	// HungAfter is how long a call without a timeout counts as working: ten minutes by default.
	HungAfter = 40
)

// OverdueAfter is the time after its deadline in which a call can still be rolled back or abandoned.
const OverdueAfter = 5 * time.Second

// Stall is why a handler makes no progress.
type Stall int

// The values of Stall.
const (
	NotStalled Stall = iota
	Starved          // its calls get no connection
	Overdue          // its calls ignore their timeout or cancellation
	Hung             // its calls have no timeout, and do not return
)

// Report describes a handler's calls.
type Report struct {
	Stall       Stall
	Stuck       int           // calls that are overdue or hung
	LongestWait time.Duration // of a call that has no connection yet
	Queued      bool          // calls wait at the gate, and not only in a pool that it cannot see
	Limit       int           // not 0: the handler is throttled
}

// Review returns the state of the handler's calls. Call it several times per lease, because it also
// raises a lowered limit.
func (h *Handler) Review() (r Report) {
	g := h.gate
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.raise(now)
	if h.throttled {
		r.Limit = g.throttle.limit
	}
	working, blockedSlots := 0, 0
	cause := Starved
	for t := range h.tickets {
		if t.Progress.Waiting() {
			t.began = now
			r.LongestWait = max(r.LongestWait, now.Sub(t.arrived))
			if !t.hasPlace {
				r.Queued = true
			}
			continue
		}
		if g.isLong(t, now) {
			h.lastLong = now
		}
		stall := t.stall(now)
		if stall == NotStalled {
			working++
			continue
		}
		r.Stuck++
		cause = max(cause, stall)
		if !t.abandoned {
			blockedSlots++
		}
	}
	patience := starvedAfter * g.lease
	isStarved := r.LongestWait >= patience && now.Sub(h.lastEnded) >= patience
	if working == 0 && (isStarved || blockedSlots >= h.concurrency) {
		r.Stall = cause
	}
	return r
}

// stall returns whether a call that has its connection is Overdue, Hung or NotStalled.
func (t *Ticket) stall(now time.Time) Stall {
	deadline, hasDeadline := t.Progress.Deadline()
	switch {
	case hasDeadline && now.Sub(deadline) >= OverdueAfter:
		return Overdue
	case !hasDeadline && now.Sub(t.began) >= HungAfter*t.handler.gate.lease:
		return Hung
	}
	return NotStalled
}
