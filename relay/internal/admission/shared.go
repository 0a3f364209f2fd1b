package admission

import (
	"slices"
	"sync"
	"time"
)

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
		if g.remove(h) == 0 {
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
