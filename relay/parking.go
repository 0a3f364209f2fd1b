package relay

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/schedule"
)

// An evicted message is parked if it cannot be deferred, or if its destination is away, so that operators
// see the error. It spends no attempt, and later messages of its key are blocked. recall.go brings it back.
//
// Everything in this file needs the route's mutex.

const (
	// keptInHand is how many messages of a destination that is away stay in flight, if
	// there is room.
	keptInHand = 10
	// Parked messages come back by themselves. The relay chooses their waits so that about
	// backPerSecond messages come back per second and destination. A wait is at least
	// waitAtLeast and at most waitAtMost. If the store can recall messages, it is at most
	// waitForAtMost.
	backPerSecond = 100
	waitAtLeast   = time.Second
	waitAtMost    = time.Minute
	waitForAtMost = 10 * time.Minute
)

// parkedCount counts the messages that are parked for one reason, and those behind them in their keys.
type parkedCount int

// crowdedByOutages reports whether messages for destinations that are away take more than a quarter of the room,
// or much of what the worker's lease hands out of the parked messages.
func (r *route) crowdedByOutages(w *worker) bool {
	waiting, bytes, excess := 0, int64(0), false
	for d := range r.stuck {
		if d.name != "" && d.isAway() {
			waiting, excess = waiting+d.waiting(), excess || d.waiting() > keptInHand
			for _, o := range d.outlets {
				bytes += o.bytes
			}
		}
	}
	return waiting > r.budget.MaxMessages()/4 || bytes > r.budget.MaxBytes()/4 || excess && len(w.back) > r.page/8
}

// parkUnavailable parks the waiting messages of destinations that are away, except a few for probes.
func (r *route) parkUnavailable(now time.Time) {
	for d := range r.stuck {
		if d.name != "" && d.isAway() && !r.gate.Shut {
			d.parkWaiting(min(r.budget.MaxMessages()/4/len(r.stuck), keptInHand), now)
		}
	}
}

// parkWaiting keeps no new message with a key, because others could line up behind it. The key of a
// message that was parked before is closed, so later ones wait in the store.
func (d *destination) parkWaiting(keep int, now time.Time) {
	if d.health.WantsProbe(now) {
		keep = max(keep, 1)
	}
	why := fmt.Sprintf("waits for destination %s: %s", describeName(d.name), describe(d.r.errors.Of(d.name).Err))
	for _, o := range d.outlets {
		for _, it := range o.remove(func(it *item) bool {
			if keep <= 0 || it.key != "" && !it.delivery.Parked {
				return true
			}
			keep -= it.lineLength()
			return false
		}, o.queue.Lines()...) {
			o.park(it, allFlows, &o.refused, why, now)
		}
	}
}

// parksOnArrival reports whether a message joins the parked ones of its flow.
func (o *outlet) parksOnArrival(it *item, f schedule.Flow) bool {
	if !it.overShare && o.overShare == 0 || o.w.r.parkable <= 0 {
		return false
	}
	if it.wasParked() {
		waiting := o.queue.Line(f).Items()
		at := len(waiting) - 1 - o.w.parkedQuota()
		return !it.recalled && o.recalls[f] != nil && at >= 0 && waiting[at].wasParked()
	}
	if it.doubted && !it.delivery.Parked { // it was reloaded, perhaps for a probe
		return it.overShare
	}
	return it.overShare || o.recalls[f] != nil && o.w.deferred.Lists()[schedule.Owner{Destination: o.to.name, Flow: f}] == nil
}

func (o *outlet) parkOverShare(it *item, f schedule.Flow, now time.Time) {
	why := "waits for its turn in a large backlog"
	if err := o.w.r.errors.Of(o.to.name).Err; f == suspects && err != nil {
		why = "waits for its turn among refused messages; the destination's last error: " + describe(err)
	} else if o.to.name != "" {
		why = fmt.Sprintf("waits for destination %s, which is slow", describeName(o.to.name))
	}
	o.park(it, f, &o.overShare, why, now)
	o.w.r.noteStuck(o.to)
}

// parkOverflow blocks the next message of a hot key and its followers. Nothing is in their way, so the
// store hands them out again at once, a page at a time.
func (w *worker) parkOverflow(next *item) {
	var cause *parkedCount
	o := w.outletFor(&next.delivery.Message)
	if w.r.relay.explicit.parkedPending {
		cause = &o.overShare
	}
	w.refused(next, Outcome{State: outbox.StateBlocked, Attempts: next.delivery.Attempts}, cause)
	w.order.blame(next.key, cause)
	w.r.noteStuck(o.to)
}

// park parks a message until the flow f has room.
func (o *outlet) park(it *item, f schedule.Flow, cause *parkedCount, why string, now time.Time) {
	w, seq := o.w, it.delivery.Seq
	w.r.parkable -= it.lineLength()
	w.r.evictable -= it.lineLength()
	w.parkFor(it, cause, why, o.to.comeBack(w.can.recaller != nil, now))
	if w.r.relay.once != nil {
		w.unloaded[seq] = struct{}{}
	}
	if w.can.recaller != nil {
		o.mayRecall(f, seq)
	}
}

// parkFor gives a message the outcome that parks it as pending.
func (w *worker) parkFor(it *item, cause *parkedCount, why string, wait time.Duration) {
	w.r.figures.pending.Add(1)
	w.refused(it, Outcome{State: outbox.StatePending, Attempts: it.delivery.Attempts, RetryAfter: wait, Error: why}, cause)
	w.order.blame(it.key, cause)
}

// comeBack returns how long a message that is parked now stays in the store. The time grows
// with the number of parked messages. So only a few come back at a time. recalls says that the
// store can recall messages.
func (d *destination) comeBack(recalls bool, now time.Time) time.Duration {
	most := waitAtMost
	if recalls {
		most = waitForAtMost
	}
	wait := time.Duration(d.parked()) * time.Second / backPerSecond
	wait = min(max(wait, waitAtLeast), most)
	return backoff.Jittered(max(wait, d.health.WakeAt().Sub(now)))
}

// parked counts the messages that are parked because the destination is away or slow.
func (d *destination) parked() (n int) {
	for _, o := range d.outlets {
		if n += int(o.overShare); d.isAway() {
			n += int(o.refused)
		}
	}
	return n
}

// noteParkedFor keeps the counts of parked messages. cause is nil if it is not known.
func (w *worker) noteParkedFor(key string, o *Outcome, cause *parkedCount) {
	switch {
	case o.State == outbox.StateBlocked && cause == nil:
		cause = w.order.cause(key)
	case o.State == outbox.StatePending && !o.Returned(), o.State == outbox.StateBlocked:
	default:
		cause = nil
	}
	seq := o.Delivery.Seq
	if was := w.parkedFor[seq]; was != nil {
		*was--
		delete(w.parkedFor, seq)
	}
	if cause != nil {
		*cause++
		w.parkedFor[seq] = cause
	}
}
