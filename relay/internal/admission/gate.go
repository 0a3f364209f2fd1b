// Package admission decides when a handler's call may take a database connection, and notices handlers
// that make no progress. It does no I/O. All its types are safe for concurrent use.
package admission

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// The packages for Node.js and Python divide their pools by the rule of Gate, in budget.ts and _budget.py.

// reserveDivisor limits the places that are kept for idle handlers to a quarter.
const reserveDivisor = 4

// Gate divides the places of one connection pool among handlers. A free place goes to the waiting handler
// with the fewest running calls. The last places are kept for handlers that have none, so that hung and
// slow handlers cannot starve the others.
type Gate struct {
	places int           // 0: unlimited
	lease  time.Duration // the unit of the gate's times

	mu       sync.Mutex // also guards the gate's handlers and tickets
	handlers []*Handler
	running  int
	queue    []*Ticket // in the order of arrival
	throttle throttle
}

// NewGate returns a gate with the given number of places, or without a limit for 0. Its times are multiples of the
// lease.
func NewGate(places int, lease time.Duration) *Gate {
	return &Gate{places: places, lease: lease}
}

// Handler is one route's use of a Gate.
type Handler struct {
	gate        *Gate
	concurrency int

	tickets   map[*Ticket]struct{}
	running   int       // tickets that have a place
	lastEnded time.Time // of a call that had its connection
	lastLong  time.Time // when a long call was last seen
	throttled bool      // the limit of the gate's throttle applies to it
}

// Add registers a handler that makes at most concurrency calls at once.
func (g *Gate) Add(concurrency int) *Handler {
	g.mu.Lock()
	defer g.mu.Unlock()
	h := &Handler{gate: g, concurrency: concurrency, tickets: map[*Ticket]struct{}{}}
	g.handlers = append(g.handlers, h)
	return h
}

// shared has the gates of the pools that relays of this process use. Its mutex comes before a gate's.
var shared = struct {
	sync.Mutex
	gates map[any]*Gate
}{gates: map[any]*Gate{}}

// Join adds a handler to the gate of a pool, which all relays of the process share. The first
// handler decides the gate's places and lease. Call leave when the handler makes no more calls.
func Join(pool any, places int, lease time.Duration, concurrency int) (h *Handler, leave func()) {
	shared.Lock()
	defer shared.Unlock()
	g := shared.gates[pool]
	if g == nil {
		g = NewGate(places, lease)
		shared.gates[pool] = g
	}
	h = g.Add(concurrency)
	return h, func() {
		shared.Lock()
		defer shared.Unlock()
		left := g.remove(h)
		if left == 0 {
			delete(shared.gates, pool)
		}
	}
}

// remove frees the place that was kept for a handler, and returns how many handlers are left.
func (g *Gate) remove(h *Handler) int {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.handlers = slices.DeleteFunc(g.handlers, func(other *Handler) bool { return other == h })
	g.admitQueued(time.Now())
	return len(g.handlers)
}

// Ticket represents one call, from its wait for a place until its handler has returned.
type Ticket struct {
	Progress contract.Progress

	handler   *Handler
	arrived   time.Time
	began     time.Time     // when the call was last seen waiting
	admitted  chan struct{} // nil: it did not have to queue
	hasPlace  bool
	abandoned bool // see Abandon
	cancelled bool // the deadline is that of a cancellation, and not of a timeout
}

// Enter waits for a place. It returns nil if ctx ends first. The returned ticket's Progress is still marked as
// waiting, because the call has no connection yet.
func (h *Handler) Enter(ctx context.Context) *Ticket {
	now := time.Now()
	t := &Ticket{handler: h, arrived: now, began: now}
	t.Progress.SetWaiting(true)
	hasPlace := h.gate.arrive(t)
	if hasPlace {
		return t
	}
	select {
	case <-t.admitted:
		return t
	case <-ctx.Done():
		t.Leave()
		return nil
	}
}

// arrive gives the ticket a place and returns true, or else queues it. No queued ticket could take that
// place, because admitQueued runs after each change.
func (g *Gate) arrive(t *Ticket) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	t.handler.tickets[t] = struct{}{}
	if g.hasPlaceFor(t.handler) {
		g.admit(t, t.arrived)
		return true
	}
	t.admitted = make(chan struct{})
	g.queue = append(g.queue, t)
	return false
}

// Leave ends the ticket. Call it once.
func (t *Ticket) Leave() {
	h, g := t.handler, t.handler.gate
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(h.tickets, t)
	if !t.hasPlace {
		g.queue = slices.DeleteFunc(g.queue, func(other *Ticket) bool { return other == t })
		return
	}
	h.running--
	g.running--
	if !t.Progress.Waiting() {
		h.lastEnded = now
		g.noteEnd(t, now)
	}
	g.admitQueued(now)
}

// Cancel notes that the handler should return now, unless its timeout has already passed.
func (t *Ticket) Cancel() {
	g := t.handler.gate
	now := time.Now()
	g.mu.Lock()
	defer g.mu.Unlock()
	if deadline, ok := t.Progress.Deadline(); !ok || deadline.After(now) {
		t.cancelled = true
		t.Progress.SetDeadline(now)
	}
}

// Late returns how long ago the handler should have returned, and whether that is because of its timeout.
// The time is 0 if it may still run, or waits for a connection.
func (t *Ticket) Late(now time.Time) (by time.Duration, timedOut bool) {
	g := t.handler.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	deadline, ok := t.Progress.Deadline()
	if !ok || deadline.After(now) || t.Progress.Waiting() {
		return 0, false
	}
	return now.Sub(deadline), !t.cancelled
}

// Abandon notes that the call no longer holds one of the route's slots. It keeps its place until Leave.
func (t *Ticket) Abandon() {
	g := t.handler.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	t.abandoned = true
	g.admitQueued(time.Now())
}

// admit gives the ticket a place. The caller holds mu.
func (g *Gate) admit(t *Ticket, now time.Time) {
	t.hasPlace = true
	t.began = now
	t.handler.running++
	g.running++
}

// admitQueued gives places to queued tickets until none of them may take one. The caller holds mu.
func (g *Gate) admitQueued(now time.Time) {
	for {
		next := g.nextInQueue()
		if next < 0 {
			return
		}
		t := g.queue[next]
		g.queue = slices.Delete(g.queue, next, next+1)
		g.admit(t, now)
		close(t.admitted)
	}
}

// nextInQueue returns the position of the ticket that gets the next place, or -1. The caller holds mu.
func (g *Gate) nextInQueue() int {
	best := -1
	for i, t := range g.queue {
		isBetter := best < 0 || t.handler.running < g.queue[best].handler.running
		if isBetter && g.hasPlaceFor(t.handler) {
			best = i
		}
	}
	return best
}

// hasPlaceFor reports whether the throttle and the reserve allow the handler one more call. The caller holds mu.
func (g *Gate) hasPlaceFor(h *Handler) bool {
	if h.throttled && g.throttledCalls() >= g.throttle.limit {
		return false
	}
	if g.places == 0 {
		return true
	}
	free := g.places - g.running
	if h.running == 0 {
		return free > 0
	}
	return free > g.reserve()
}

// reserve returns the number of places that are kept for handlers without a running call. The caller holds mu.
func (g *Gate) reserve() int {
	idle := 0
	for _, h := range g.handlers {
		if h.running == 0 {
			idle++
		}
	}
	return min(idle, max(g.places/reserveDivisor, 1))
}
