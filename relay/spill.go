package relay

import (
	"time"

	"github.com/postrider/postrider/relay/internal/budget"
	"github.com/postrider/postrider/relay/internal/spill"
)

// Package spill decides which messages leave the memory and when they come back. These files describe the route
// to its planner, and carry out the moves:
//
//	evict.go        chooses the messages that exceed a share, and stops the reading if too much is spilled
//	defer.go        drops them without an outcome, and brings them back
//	parking.go      writes them to the store, and brings them back
//	parked_rows.go  compares the record with the store

// routeSpill limits and paces the eviction of messages from memory, over all shards of a route.
type routeSpill struct {
	spill.Capacity
	turns        spill.Turns
	stuck        map[*destination]struct{} // destinations that are unavailable or slow
	gate         budget.Gate               // the last value passed to the budget's SetGate
	nextEviction time.Time
}

// workerSpill tracks the messages that one worker has deferred or parked, and brings them back.
type workerSpill struct {
	spill.Record
	w *worker

	mayReload chan struct{} // of capacity one: there may be room for deferred messages
	mayAudit  chan struct{} // of capacity one: parked messages may disappear unnoticed

	// route.mu guards the Record and what follows.

	pinned      pinned
	overflowing map[string]struct{} // hot keys whose followers are to be parked
	wanted      samples             // see destination.sample
	fragments   int                 // ranges of unsettled numbers, while messages are deferred

	nextDefragment, nextEviction time.Time
}

func newWorkerSpill(w *worker) workerSpill {
	return workerSpill{
		w:           w,
		mayReload:   make(chan struct{}, 1),
		mayAudit:    make(chan struct{}, 1),
		pinned:      pinned{items: map[int64]*item{}},
		overflowing: map[string]struct{}{},
	}
}

func (r *route) newSpillLimits() spill.Limits {
	return spill.Limits{
		Slots:                  r.budget.MaxMessages(),
		Bytes:                  r.budget.MaxBytes(),
		Page:                   r.page,
		Calls:                  r.Concurrency,
		Tenants:                r.TenantHeader != "",
		Fragments:              r.relay.sizes.Fragments,
		Parked:                 r.limits.ParkedPending,
		ParkedIncludesDeferred: r.relay.explicit.parkedPending,
	}
}

func (r *route) plan(u spill.Usage, now time.Time) []spill.Move {
	return spill.Plan(u, r.spillLimits, now)
}

// owners counts the keys and flows that have evicted messages, once for each shard. Requires route.mu.
func (r *route) owners() (n int) {
	for _, w := range r.workers {
		n += w.spill.Owners()
	}
	return n
}

// slotsOf counts the slots of some heads and their followers, up to about limit. Requires route.mu.
func (r *route) slotsOf(limit int, heads ...*item) (n int) {
	for _, head := range heads {
		for it := head; it != nil && n < limit; it = it.turn.next {
			n += r.budget.Slots(it.size)
		}
		if n >= limit {
			break
		}
	}
	return n
}

// targets describes each destination once for a plan.
type targets map[*destination]*spill.Target

func (t targets) of(d *destination) *spill.Target {
	if t[d] == nil {
		t[d] = &spill.Target{
			Siblings:    d.name != "",
			Unavailable: d.isUnavailable(),
			Searching:   d.health.Searching(),
			Selective:   d.health.Selective(),
			Underused:   d.underused(),
			InFlight:    d.inFlight(),
			Waiting:     d.waiting(),
		}
	}
	return t[d]
}
