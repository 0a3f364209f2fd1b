package relay

import (
	"math"
	"time"

	"github.com/postrider/postrider/relay/internal/budget"
)

// Evicted messages cost memory and writes, too. At their limit the route stops reading, and reports that.
// Everything in this file needs the route's mutex.

const (
	// deferredPerSlot limits schedule.Backlog.Entries, unless Limits.ParkedPending is set. They then take about
	// as much memory as the default room for messages.
	deferredPerSlot = 100
	// Each settle writes the ranges of unsettled numbers. From parkFragments ranges on, it is cheaper to
	// park deferred messages. If they are too many for that, maxFragments is the limit.
	parkFragments, maxFragments = 500, 10_000
	// fragmentPause is the pause between two settles for each range. It limits their writes to about 1 MB/s.
	fragmentPause = 20 * time.Microsecond
)

// stuck reports whether the destination is away, or has messages parked because it is slow.
func (d *destination) stuck() bool {
	for _, o := range d.outlets {
		if o.overShare > 0 {
			return true
		}
	}
	return d.name != "" && d.isAway() // if the only destination is away, there is no other to read for
}

// noteStuck updates the route's list of stuck destinations.
func (r *route) noteStuck(d *destination) {
	if d.stuck() {
		r.stuck[d] = struct{}{}
	} else {
		delete(r.stuck, d)
	}
}

// review works out how many more messages may be evicted, and whether the route may read on.
func (r *route) review(now time.Time) {
	parked, binding := 0, 0
	for d := range r.stuck {
		r.noteStuck(d)
		n := d.parked()
		if parked += n; d.inFlight() { // otherwise only reading can bring a message for it
			binding += n
		}
	}
	deferred, entries, fragments := 0, 0, 0
	for _, w := range r.workers {
		deferred, entries, fragments = deferred+w.deferred.Len(), entries+w.deferred.Entries(), max(fragments, w.fragments)
	}
	limit, maxEntries := r.limits.ParkedPending, max(deferredPerSlot*min(r.budget.MaxMessages(), math.MaxInt32/deferredPerSlot), r.limits.ParkedPending)
	r.parkable, r.evictable = limit-parked, maxEntries-entries
	load := max(float64(binding)/float64(limit), float64(entries)/float64(maxEntries))
	if r.relay.explicit.parkedPending {
		r.evictable, load = limit-parked-deferred, float64(binding+deferred)/float64(limit)
	}
	load = max(load, float64(fragments)/maxFragments)
	if gate := (budget.Gate{Shut: load >= 1, Spare: deferred > 0}); gate != r.gate {
		r.gate = gate
		r.budget.SetGate(gate)
	}
	switch stopped := !r.stopped.IsZero(); {
	case load >= 1 && !stopped:
		r.stopped = now
		r.log.Warn("too many messages are set aside for slow or unavailable keys, tenants and destinations, the route stops reading",
			"parked", parked, "deferred", deferred, "limit", limit)
	case max(load, float64(parked)/float64(limit)) <= 0.9 && stopped:
		r.stopped = time.Time{}
		r.log.Info("the route reads again", "parked", parked, "deferred", deferred)
	}
}

// noteFragments runs after each settle. If the deferred messages are scattered among sent ones, it has the
// most scattered lists parked.
func (w *worker) noteFragments(now time.Time) {
	if w.fragments = 0; w.deferred.Len() > 0 {
		w.fragments = w.can.reloader.Fragments()
	}
	if w.fragments < parkFragments || now.Before(w.nextDefragment) {
		return
	}
	w.nextDefragment = now.Add(slowAfter)
	lists, parkable := w.deferred.Lists(), w.r.parkable/max(len(w.r.workers), 1)
	for owner, l := range lists {
		cost := l.Len()
		if owner.Key != "" {
			cost = 0 // blocked messages take no memory
		}
		if cost <= parkable && owner.Flow != suspects && 2*l.Ranges()*len(lists) >= w.fragments {
			l.Parking, parkable = true, parkable-cost
		}
	}
}

// settlePause returns how long the next settle must wait. The caller does not hold the route's mutex.
func (w *worker) settlePause() time.Duration {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return min(time.Duration(max(w.fragments-parkFragments, 0))*fragmentPause, w.r.relay.config.Lease/20)
}
