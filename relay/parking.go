package relay

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/outbox"
)

// A route can send to several destinations. If one of them is away or slow, its messages
// would in the end take all the room for messages in flight. The route would then stop
// reading, and the other destinations would get nothing. To prevent this, the relay parks
// those messages as pending. They spend no attempt, and later messages of their keys wait.
// A few messages stay in flight, to find out whether the destination is back.
//
// Everything in this file needs the route's mutex.

const (
	// keptInHand is how many messages of a destination that is away stay in flight, if
	// there is room.
	keptInHand = 10
	// slowAfter is how long messages may wait in flight for a destination before it counts
	// as slow.
	slowAfter = time.Second
	// recently is how long a destination still counts as active after its last message.
	// Other destinations must leave room for the active ones.
	recently = time.Minute
	// Parked messages come back by themselves. The relay chooses their waits so that about
	// backPerSecond messages come back per second and destination. A wait is at least
	// waitAtLeast and at most waitAtMost. If the store can recall messages, it is at most
	// waitForAtMost.
	backPerSecond = 100
	waitAtLeast   = time.Second
	waitAtMost    = time.Minute
	waitForAtMost = 10 * time.Minute
)

// stuck reports whether the destination is away or slow.
func (d *destination) stuck() bool { return d.breaker.open() || d.slow }

// noteStuck updates the route's list of stuck destinations. A destination that gets all
// messages of the route is never on it. When it is away, there is no other destination to
// read for.
func (r *route) noteStuck(d *destination) {
	if d.name != "" && d.stuck() {
		r.stuck[d] = struct{}{}
	} else {
		delete(r.stuck, d)
	}
}

// review parks the waiting messages of stuck destinations if they take more than a quarter
// of the room. It also decides whether the route may read on.
func (r *route) review(now time.Time) {
	if len(r.stuck) == 0 && r.stopped.IsZero() {
		return
	}
	waiting, bytes, parked := 0, int64(0), 0
	for d := range r.stuck {
		if d.fastAgain(r.budget.maxMessages / 16) {
			r.noteStuck(d)
			continue
		}
		_, size := d.ready()
		waiting += d.waiting()
		bytes += size
		if d.inFlight() {
			parked += d.parked() // without a message in flight, only reading can bring one for a probe
		}
	}
	r.noteFull(parked, now)
	if waiting > r.budget.maxMessages/4 || bytes > r.budget.maxBytes/4 {
		r.unload(now)
	}
}

// noteFull stops the reading when the limit of parked messages is reached. Reading goes on
// once a tenth of them is gone.
func (r *route) noteFull(parked int, now time.Time) {
	most, stopped := r.limits.ParkedPending, !r.stopped.IsZero()
	full := parked >= most || stopped && parked > most-max(most/10, 1)
	if full == stopped {
		return
	}
	r.budget.shutDown(full)
	if full {
		r.stopped = now
		r.log.Warn("too many messages are parked for destinations that are away, the route stops reading", "parked", parked, "limit", most)
	} else {
		r.stopped = time.Time{}
		r.log.Info("the route reads again", "parked", parked)
	}
}

// makeRoom runs while there is no room to receive messages. It parks messages of stuck
// destinations. If another destination has nothing to do, it also marks destinations as
// slow that have had many messages waiting for a long time.
func (r *route) makeRoom() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.stopped.IsZero() {
		return
	}
	now := time.Now()
	if r.starving(now) {
		parts := max(8, 2*len(r.destinations))
		for _, d := range r.destinations {
			if d.tooSlow(parts, now) {
				r.noteStuck(d)
				d.logger().Info("destination slower than the others, its messages are parked", "waiting", d.waiting())
			}
		}
	}
	if len(r.stuck) > 0 {
		r.unload(now)
		r.allowExtra()
		for _, w := range r.workers {
			w.kick()
		}
	}
}

// starving reports whether a destination that works has nothing to do.
func (r *route) starving(now time.Time) bool {
	for _, d := range r.destinations {
		if d.idle(now) {
			return true
		}
	}
	return false
}

// idle reports whether the destination works, and had messages lately, but has none now.
func (d *destination) idle(now time.Time) bool {
	return d.waiting() == 0 && !d.stuck() && now.Sub(d.used) < recently
}

// tooSlow marks the destination as slow if it has had many messages waiting for a long time.
// It returns true if it did. parts is for isLarge.
func (d *destination) tooSlow(parts int, now time.Time) bool {
	if d.stuck() || d.name == "" || now.Sub(d.oldest(now)) <= slowAfter || !d.isLarge(parts) {
		return false
	}
	d.slow = true
	return true
}

// fastAgain ends the mark of a slow destination that has only a few messages in flight. It
// returns true if it did.
func (d *destination) fastAgain(few int) bool {
	if !d.slow || d.waiting()+d.unparkable(few+1) > few {
		return false
	}
	d.slow = false
	return true
}

// oldest returns when the oldest message of the destination was received that is waiting or
// being published. It returns now if there is none.
func (d *destination) oldest(now time.Time) time.Time {
	at := now
	for _, o := range d.outlets {
		at = o.oldest(at)
	}
	for _, b := range d.calls {
		for _, it := range b.items {
			if it.page.at.Before(at) {
				at = it.page.at
			}
		}
	}
	return at
}

// isLarge reports whether the destination's messages in flight take more than one of so many
// parts of the room.
func (d *destination) isLarge(parts int) bool {
	most := max(d.r.budget.maxMessages/parts, 1)
	n := d.unparkable(most)
	for _, o := range d.outlets {
		n += o.lines(most - n)
	}
	_, bytes := d.ready()
	return n >= most || bytes >= d.r.budget.maxBytes/int64(parts)
}

// unparkable counts the messages that are being published and those that wait behind them in
// their keys, up to most. They cannot be parked before the calls end.
func (d *destination) unparkable(most int) int {
	n := 0
	for _, b := range d.calls {
		for _, it := range b.heads() {
			if n >= most {
				return n
			}
			n += min(it.lineLength(), most)
		}
	}
	return n
}

// unloadSlow is called when a call to a slow destination has ended. The messages that waited
// behind the call's messages can now be parked.
func (r *route) unloadSlow(d *destination, now time.Time) {
	if !r.stopped.IsZero() || now.Sub(r.unloaded) < stallTick/5 {
		return
	}
	r.unloaded = now
	d.unload(r.allowance(), now)
	r.allowExtra()
}

// allowExtra raises the limit of messages in flight by the number of messages that are tied to
// slow destinations. It adds at most three times the limit. The extra room goes when the
// calls have ended.
func (r *route) allowExtra() {
	extra, most := 0, 3*r.budget.maxMessages
	for d := range r.stuck {
		if extra < most {
			extra += d.unparkable(most - extra)
		}
	}
	r.budget.allowExtra(min(extra, most))
}

// unload parks the waiting messages of stuck destinations, except a few.
func (r *route) unload(now time.Time) {
	if !r.stopped.IsZero() {
		return
	}
	for d := range r.stuck {
		d.unload(r.allowance(), now)
	}
}

// allowance returns how many messages of a stuck destination may stay in flight.
func (r *route) allowance() int { return r.budget.maxMessages / 4 / max(len(r.stuck), 1) }

// keep returns how many of the allowed messages stay in flight. If the destination is away,
// these are enough for probes. If it is slow, they keep it busy.
func (d *destination) keep(allowed int, now time.Time) int {
	switch {
	case !d.isAway():
		return max(allowed/2, 1)
	case d.breaker.wanted(now):
		return min(max(allowed, 1), keptInHand)
	default:
		return min(allowed, keptInHand)
	}
}

// unload parks the destination's waiting messages, except a part of the allowed ones. It
// prefers to keep messages that were parked before. The key of such a message is closed, so
// later messages of the key wait in the store and take no room.
//
// It does not keep a new message if too many others wait behind it in flight. If the
// destination is away, it keeps no new message with a key at all, because others could
// still line up behind it.
func (d *destination) unload(allowed int, now time.Time) {
	keep := d.keep(allowed, now)
	why := fmt.Sprintf("waits for destination %s, which is slow", describeName(d.name))
	if row := d.r.errors.row(d.name); !row.away.IsZero() {
		why = fmt.Sprintf("waits for destination %s: %s", describeName(d.name), describe(row.err))
	}
	for _, o := range d.outlets {
		o.removeWaiting(func(it *item) bool {
			n := it.lineLength()
			back := it.key == "" || it.delivery.Parked
			if keep <= 0 || !back && (d.isAway() || n > keep) {
				o.w.park(it, o, why, now)
				return false
			}
			keep -= n
			return true
		})
	}
}

// park parks a message of an outlet until its destination may be back.
func (w *worker) park(it *item, o *outlet, why string, now time.Time) {
	recalls := w.can.recaller != nil
	seq := it.delivery.Seq
	w.parkFor(it, o, why, o.to.comeBack(recalls, now))
	if w.r.relay.once != nil {
		w.unloaded[seq] = struct{}{}
	}
	if recalls {
		o.mayRecall(seq)
	}
}

// parkFor gives a message of an outlet the outcome that parks it as pending.
func (w *worker) parkFor(it *item, o *outlet, why string, wait time.Duration) {
	w.r.figures.pending.Add(1)
	w.refused(it, Outcome{State: outbox.StatePending, Attempts: it.delivery.Attempts, RetryAfter: wait, Error: why}, o)
	w.order.blame(it.key, o)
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
	return jittered(max(wait, d.breaker.untilProbe(now)))
}

// parked counts the messages that are parked because the destination is away or slow.
func (d *destination) parked() (n int) {
	for _, o := range d.outlets {
		n += o.countParked()
	}
	return n
}

// noteParkedFor counts the messages that are parked because of a destination, and those that
// wait behind them in their keys. cause is the outlet for the destination, or nil if it is
// not known.
func (w *worker) noteParkedFor(key string, o *Outcome, cause *outlet) {
	switch {
	case o.State == outbox.StateBlocked && cause == nil:
		cause = w.order.cause(key)
	case o.State == outbox.StatePending && !o.Returned(), o.State == outbox.StateBlocked:
	default:
		cause = nil
	}
	seq := o.Delivery.Seq
	was := w.parkedFor[seq]
	if was == cause {
		return
	}
	if was != nil {
		was.unpark(seq)
		delete(w.parkedFor, seq)
	}
	if cause != nil {
		cause.park()
		w.parkedFor[seq] = cause
	}
}
