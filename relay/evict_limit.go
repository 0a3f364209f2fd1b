package relay

import (
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/aside"
	"github.com/postrider/postrider/relay/internal/budget"
)

// defragmentEvery is the pause between two searches for scattered lists.
const defragmentEvery = time.Second

// stuck reports whether the destination is away, or has messages parked because it is slow.
func (d *destination) stuck() bool {
	for _, o := range d.outlets {
		if o.parked.Count(aside.Turn) > 0 {
			return true
		}
	}
	return d.name != "" && d.isAway() // if the only destination is away, there is no other to read for
}

// parked counts the messages that are parked because the destination is away or slow.
func (d *destination) parked() (n int) {
	away := d.isAway()
	for _, o := range d.outlets {
		n += o.parked.Count(aside.Turn)
		if away {
			n += o.parked.Count(aside.Outage) + o.parked.Count(aside.Refusal)
		}
	}
	return n
}

// noteStuck updates the route's list of stuck destinations.
func (r *route) noteStuck(d *destination) {
	if d.stuck() {
		r.aside.stuck[d] = struct{}{}
	} else {
		delete(r.aside.stuck, d)
	}
}

// review works out how many more messages may be evicted, and whether the route may read on.
func (r *route) review(now time.Time) {
	totals := r.asideTotals()
	wasStopped := !r.aside.StoppedAt().IsZero()
	r.aside.Review(totals, r.asideLimits, now)
	gate := budget.Gate{Shut: r.aside.Full(), Spare: totals.Deferred > 0}
	if gate != r.aside.gate {
		r.aside.gate = gate
		r.budget.SetGate(gate)
	}
	switch stopped := !r.aside.StoppedAt().IsZero(); {
	case stopped && !wasStopped:
		r.log.Warn("too many messages wait for slow or unavailable keys, tenants or destinations, so the "+r.noun()+" stops reading; none is lost",
			"parked", totals.Parked, "deferred", totals.Deferred, "limit", r.limits.ParkedPending,
			"fix", "fix what they wait for, or raise limits.parked_pending; to see the causes, run "+r.relay.config.Command("status"))
	case wasStopped && !stopped:
		r.log.Info("the "+r.noun()+" reads again", "parked", totals.Parked, "deferred", totals.Deferred)
	}
}

func (r *route) asideTotals() (t aside.Totals) {
	for d := range r.aside.stuck {
		r.noteStuck(d)
		parked := d.parked()
		t.Parked += parked
		if d.inFlight() {
			t.Binding += parked
		}
	}
	for _, w := range r.workers {
		t.Deferred += w.aside.Deferred.Len()
		t.Entries += w.aside.Deferred.Entries()
		t.Fragments = max(t.Fragments, w.aside.fragments)
	}
	return t
}

// noteFragments runs after each settle. If the deferred messages are scattered among sent ones, it has the
// most scattered lists parked.
func (w *worker) noteFragments(now time.Time) {
	w.aside.fragments = 0
	if w.aside.Deferred.Len() > 0 {
		w.aside.fragments = w.can.reloader.Fragments()
	}
	if !w.r.asideLimits.IsScattered(w.aside.fragments) || now.Before(w.aside.nextDefragment) {
		return
	}
	w.aside.nextDefragment = now.Add(defragmentEvery)
	usage := aside.Scattered{
		Lists:     slices.Collect(maps.Values(w.aside.Deferred.Lists())),
		Fragments: w.aside.fragments,
		Parkable:  w.r.aside.Parkable() / max(len(w.r.workers), 1),
	}
	for _, move := range w.r.plan(usage, now) {
		usage.Lists[move.Row].Parking = true
	}
}

// settlePause returns how long the next settle must wait. The caller does not hold the route's mutex.
func (w *worker) settlePause() time.Duration {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return min(w.r.asideLimits.SettlePause(w.aside.fragments), w.r.relay.config.Lease/20)
}
