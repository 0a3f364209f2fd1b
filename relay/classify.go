package relay

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/proof/planted"
	"github.com/postrider/postrider/outbox"
)

// Everything in this file needs the route's mutex.

// classify decides what each result means for its message, and for the destination.
func (d *destination) classify(c *call, results []outbox.Result, now time.Time) {
	r, o, w := d.r, c.outlet, c.outlet.w
	probe := d.isProbe(c)
	var unavailable []int
	first := 0
	if c.run {
		first = d.endRun(c, results, now)
	}
	for i := first; i < len(results); i++ {
		it, err := c.items[i], results[i].Err
		if err == nil || planted.Is(planted.SentEarly) {
			d.passed(c, it, now)
			w.sent(it, results[i].BrokerID)
			continue
		}
		if c.withdrawn && outbox.ClassOf(err) == outbox.ClassUnavailable {
			d.withdraw(c, err)
			return // the call has no other message
		}
		if outbox.SnoozeDelay(err) > 0 {
			d.answered()
			w.snooze(it, err)
			continue
		}
		r.figures.noteError(err, now)
		if outbox.IsFenced(err) {
			o.unpop([]*item{it}) // the next lease hands it out again
			w.shut(fmt.Errorf("publish: %w", err))
			continue
		}
		r.errors.add(d.name, err, now)
		switch outbox.ClassOf(err) {
		case outbox.ClassPermanent:
			d.answered()
			w.fail(it, err)
		case outbox.ClassUnavailable:
			r.figures.unavailable.Add(1)
			unavailable = append(unavailable, i)
		default:
			if it.delivery.Attempts == 0 {
				r.rejected++
			}
			d.answered()
			w.retry(it, err)
		}
	}
	seen := d.judge(c, unavailable, results, now)
	if !seen[causeDestination] && !probe && !c.cut && !c.run {
		d.adapt(len(c.items), seen[causeSilence])
	}
	switch {
	case len(unavailable) == 0 && (probe || d.breaker.inDoubt() && d.passes != c.passes):
		d.available(now)
	case probe:
		d.breaker.probeFailed(c.items[0], seen, now, d.wake)
	}
}

// answered notes a clear answer about a message.
func (d *destination) answered() {
	d.passes++
	d.evidence.answered()
}

// passed notes that a message of the call got through.
func (d *destination) passed(c *call, it *item, now time.Time) {
	s := c.outlet.w.suspects[it.delivery.Seq]
	d.answered()
	d.r.rejected = 0
	d.evidence.passed(s, c.number, now)
	if s != nil && s.unprepared && !d.isAway() {
		d.r.errors.end(d.name) // its alarm is over
	}
}

// causes says which causes the errors of a call had.
type causes [causeUnprepared + 1]bool

// causeOf says what an error of outbox.ClassUnavailable means.
func (c *call) causeOf(err error) cause {
	switch {
	case outbox.IsAmbiguous(err) && outbox.IsUnsent(err):
		return causeUnprepared
	case c.timedOut(err) && !c.cut:
		return causeSilence
	case outbox.IsAmbiguous(err) && !c.timedOut(err):
		return causeAmbiguous
	}
	return causeDestination
}

func (c *call) timedOut(err error) bool { return c.late || outbox.IsTimeout(err) }

// judge deals with the messages of a call whose errors have outbox.ClassUnavailable.
func (d *destination) judge(c *call, unavailable []int, results []outbox.Result, now time.Time) (seen causes) {
	if len(unavailable) == 0 {
		return seen
	}
	o, w := c.outlet, c.outlet.w
	f := refusal{at: now, calls: d.r.callsBegun, alone: len(c.items) == 1, heard: d.passes != c.passes, busy: d.busy(c), down: d.isAway()}
	var again []*item
	var down error
	keys := map[string]bool{} // a key repeats in a call if the route keeps no order
	for _, i := range unavailable {
		it, err := c.items[i], results[i].Err
		sent, key := !outbox.IsUnsent(err), it.delivery.Message.Key
		if c.timedOut(err) && sent && it.noAnswer() {
			d.r.figures.duplicatesPossible.Add(1)
		}
		if f.cause = c.causeOf(err); f.cause == causeUnprepared && keys[key] {
			again = append(again, it) // it has the error of the message before it
			continue
		}
		keys[key], seen[f.cause] = key != "", true
		r := d.rule(w, it, f, sent)
		if r.down {
			down = err
		}
		switch {
		case r.step == stepAttempt:
			w.retry(it, outbox.Retryable(err))
		case r.step == stepPark:
			w.parkSuspect(it, o, err, r.wait)
		case r.step == stepLater:
			o.pushLater(it)
		case f.cause == causeAmbiguous, f.cause == causeSilence && sent && (f.alone || !f.down):
			o.pushSingle(it)
		case c.probe:
			o.push(it) // at the end: the next probe is another message
		default:
			again = append(again, it)
		}
	}
	o.unpop(again)
	if down != nil && (!c.probe || d.isProbe(c) || seen[causeDestination]) {
		d.trip(down, seen[causeDestination], now)
	}
	return seen
}

// rule asks the evidence about a refusal. An error that a whole call has makes no suspect. One that
// came before the message was sent never counts against it.
func (d *destination) rule(w *worker, it *item, f refusal, sent bool) ruling {
	s := w.suspects[it.delivery.Seq]
	switch {
	case f.cause == causeAmbiguous, f.cause == causeUnprepared, f.alone && sent:
	case s != nil && s.parked, f.alone && (f.cause == causeDestination || !f.heard): // an operator may want to discard it
		f.cause = causeDestination
	default:
		return ruling{down: f.cause == causeDestination || !f.heard}
	}
	if s == nil {
		m := it.delivery
		s = &suspect{inherited: d.r.relay.once != nil && m.Parked && m.Again && m.Place != PlaceNext && !m.Retried}
		w.suspects[it.delivery.Seq] = s
	}
	return d.evidence.refused(s, f)
}

// busy reports whether messages that are no suspects wait, or are in another call than c.
func (d *destination) busy(c *call) bool {
	for _, b := range d.calls {
		if b != &c.batch && !b.single {
			return true
		}
	}
	ready, _ := d.ready()
	return ready > 0
}

// parkSuspect parks a message as pending. An operator can now discard or retry it. The more suspects
// there are, the longer each one waits.
func (w *worker) parkSuspect(it *item, o *outlet, err error, wait time.Duration) {
	wait = max(wait, min(time.Duration(len(w.suspects))*time.Second/backPerSecond, waitAtMost))
	w.parkFor(it, o, describe(err), jittered(wait))
}

// forgetSuspect forgets the refusals of a message that will not come again.
func (w *worker) forgetSuspect(o *Outcome) {
	d := &o.Delivery
	if w.suspects[d.Seq] == nil || o.State == outbox.StatePending || o.State == outbox.StateRetrying || o.State == outbox.StateBlocked {
		return
	}
	delete(w.suspects, d.Seq)
	if o.State != outbox.StateDiscarded {
		return
	}
	// The message may have been the only sign of an outage.
	m := d.Message // a pointer into o would move every outcome to the heap
	if to := w.outletFor(&m).to; to.isAway() && !to.inFlight() {
		to.available(time.Now())
	}
}
