package admission

import "time"

// Behind a pooler, long handlers of several processes can take every server connection. No lease can be
// renewed then, so all of them are cancelled, start again, and never commit. No process can see that pool.
// So each halves the calls of its long handlers when a lease lapses under them, and then adds one at a time.
// Brief calls are left alone, because a pooler's queue moves as long as they end.

// Times in leases.
const (
	// A limit rises by one after firstRaiseAfter. Each further lapse doubles that time, up to longestRaiseAfter.
	firstRaiseAfter   = 4
	longestRaiseAfter = 64
	// releaseAfter is how long a handler must have had only brief calls to be free of the limit. So a
	// lapse with another cause, such as a network partition, does not slow it for long.
	releaseAfter = 2
)

// renewalsPerLease is how often a relay renews a lease within its duration.
const renewalsPerLease = 3

// throttle is the limit for the calls of all throttled handlers of a gate. The zero value is no limit.
type throttle struct {
	limit      int
	lowered    time.Time     // when a lapse last set the limit
	changed    time.Time     // when the limit was last set or raised
	raiseAfter time.Duration // doubles with each lapse while there is a limit
}

// isLong reports whether a call has lasted long enough to delay the renewal of a lease.
func (g *Gate) isLong(t *Ticket, now time.Time) bool {
	return t.hasPlace && now.Sub(t.began) >= g.lease/renewalsPerLease
}

// Lapsed records that the call is being cancelled because its lease was not renewed. If the call is long, and the
// first to report this lapse, all handlers with long calls are throttled, and Lapsed returns their limit. Otherwise
// it returns 0.
func (t *Ticket) Lapsed() (limit int) {
	g := t.handler.gate
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	isSameLapse := now.Sub(g.throttle.lowered) < g.lease/2
	if isSameLapse || !g.isLong(t, now) || t.Progress.Waiting() {
		return 0
	}
	long := 0
	for _, h := range g.handlers {
		for other := range h.tickets {
			if g.isLong(other, now) && !other.Progress.Waiting() {
				long++
				h.throttled = true
				h.lastLong = now
			}
		}
	}
	limit = max(long/2, 1)
	raiseAfter := firstRaiseAfter * g.lease
	if g.throttle.limit > 0 {
		limit = min(limit, g.throttle.limit)
		raiseAfter = min(2*g.throttle.raiseAfter, longestRaiseAfter*g.lease)
	}
	g.throttle = throttle{limit: limit, lowered: now, changed: now, raiseAfter: raiseAfter}
	return limit
}

// throttledCalls counts the running calls of throttled handlers, except for abandoned calls, which may never end. The
// caller holds mu.
func (g *Gate) throttledCalls() (n int) {
	for _, h := range g.handlers {
		for t := range h.tickets {
			if h.throttled && t.hasPlace && !t.abandoned {
				n++
			}
		}
	}
	return n
}

// noteEnd records the end of a call, and stops throttling its handler if that has had only brief calls for
// releaseAfter. The caller holds mu.
func (g *Gate) noteEnd(t *Ticket, now time.Time) {
	h := t.handler
	if g.isLong(t, now) {
		h.lastLong = now
	} else if now.Sub(h.lastLong) >= releaseAfter*g.lease {
		h.throttled = false
	}
}

// raise increases the throttle's limit by one when that is due, and removes a limit that exceeds the demand. The
// caller holds mu.
func (g *Gate) raise(now time.Time) {
	if g.throttle.limit == 0 || now.Sub(g.throttle.changed) < g.throttle.raiseAfter {
		return
	}
	g.throttle.limit++
	g.throttle.changed = now
	if g.throttle.limit > g.throttledDemand() {
		g.throttle = throttle{}
		for _, h := range g.handlers {
			h.throttled = false
		}
	}
	g.admitQueued(now)
}

// throttledDemand returns how many calls the throttled handlers could run without the limit. The caller holds mu.
func (g *Gate) throttledDemand() (n int) {
	for _, h := range g.handlers {
		if h.throttled {
			n += h.concurrency
		}
	}
	if g.places > 0 {
		return min(n, g.places)
	}
	return n
}
