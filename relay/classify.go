package relay

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/prove/planted"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/schedule"
	"github.com/postrider/postrider/relay/internal/spill"
)

// Everything in this file needs the route's mutex.

// classify decides what each result means for its message, and for the destination.
func (d *destination) classify(c *call, results []outbox.Result, now time.Time) {
	r, q, w := d.r, c.queue, c.queue.w
	if err := r.batchError(c, results); err != nil {
		d.split(c, err)
		return
	}
	probe := d.health.IsCurrent(c.probe)
	var unavailable []int
	first := 0
	if c.run {
		first = d.endRun(c, results, now)
	}
	for i := first; i < len(results); i++ {
		it, err := c.items[i], results[i].Err
		if err == nil || planted.Is(planted.SentEarly) {
			d.accepted(c, it, now)
			w.sent(it, results[i].BrokerID)
			continue
		}
		if c.withdrawn && outbox.ClassOf(err) == outbox.ClassUnavailable {
			d.withdraw(c, err)
			return // the call has no other message
		}
		if outbox.SnoozeDelay(err) > 0 {
			d.health.Answered()
			w.snooze(it, err)
			continue
		}
		r.counters.noteError(err, now)
		if outbox.IsFenced(err) {
			q.requeue([]*item{it}) // the next lease hands it out again
			w.endAsFenced(fmt.Errorf("publish: %w", err))
			continue
		}
		r.errors.Add(d.name, err, now)
		switch outbox.ClassOf(err) {
		case outbox.ClassPermanent:
			d.health.Answered()
			w.fail(it, err)
		case outbox.ClassUnavailable:
			r.counters.unavailable.Add(1)
			unavailable = append(unavailable, i)
		default:
			if it.delivery.Attempts == 0 {
				r.rejected++
			}
			d.health.Answered()
			d.logRejection(it, err, now)
			w.retry(it, err)
		}
	}
	seen := d.assignBlame(c, unavailable, results, now)
	if !seen[health.CauseDestination] && !probe && !c.cut && !c.run {
		d.adaptBatchSize(len(c.items), seen[health.CauseTimeout])
	}
	if c.flow.Class == schedule.Demoted && c.probe == nil {
		d.demotedCallEnded(c, len(unavailable) > 0)
	}
	switch {
	case len(unavailable) == 0 && (probe || d.health.Unconfirmed() && d.health.Answers() != c.answers):
		d.recovered(c, now)
	case probe:
		d.health.ProbeFailed(c.probe, health.Failure{Causes: seen, Unsent: outbox.IsUnsent(results[0].Err)}, now)
		d.wakeForProbe(now)
		d.sample(health.Newest, health.Random)
	}
}

// logRejection logs an error that no other line reports: outages, failed messages and the errors of
// handlers have their own.
func (d *destination) logRejection(it *item, err error, now time.Time) {
	retryable := outbox.ClassOf(err) != outbox.ClassUnavailable
	lastAttempt := it.delivery.Attempts+1 >= d.r.Retry.MaxAttempts
	if d.isUnavailable() || (retryable && (lastAttempt || d.r.can.handler != nil)) {
		return
	}
	d.r.outages.Rejected(d.name, it.delivery.Message.ID, err, now)
}

// accepted notes that a message of the call got through.
func (d *destination) accepted(c *call, it *item, now time.Time) {
	s := c.queue.w.suspects[it.delivery.Seq]
	d.r.rejected = 0
	d.health.Accepted(s, c.number, now)
	if s.WasUnprepared() && !d.isUnavailable() {
		d.r.errors.End(d.name) // its alarm is over
	}
}

// causeOf says what an error of outbox.ClassUnavailable means.
func (c *call) causeOf(err error) health.Cause {
	switch {
	case outbox.IsAmbiguous(err) && outbox.IsUnsent(err):
		return health.CauseUnprepared
	case c.timedOut(err) && !c.cut:
		return health.CauseTimeout
	case outbox.IsAmbiguous(err) && !c.timedOut(err):
		return health.CauseAmbiguous
	}
	return health.CauseDestination
}

func (c *call) timedOut(err error) bool { return c.late || outbox.IsTimeout(err) }

// assignBlame deals with the messages of a call whose errors have outbox.ClassUnavailable.
func (d *destination) assignBlame(c *call, unavailable []int, results []outbox.Result, now time.Time) (seen health.Causes) {
	if len(unavailable) == 0 {
		return seen
	}
	q, w := c.queue, c.queue.w
	f := health.Refusal{At: now, Calls: d.r.calls.begun, Alone: len(c.items) == 1, OthersAnswered: d.health.Answers() != c.answers, OthersWaiting: d.hasOtherMessages(c), Down: d.isUnavailable()}
	var again []*item
	var down error
	keys := map[string]bool{} // a key repeats in a call if the route keeps no order
	for _, i := range unavailable {
		it, err := c.items[i], results[i].Err
		sent, key := !outbox.IsUnsent(err), it.delivery.Message.Key
		if c.timedOut(err) && sent && it.noAnswer() {
			d.r.counters.duplicatesPossible.Add(1)
		}
		if f.Cause = c.causeOf(err); f.Cause == health.CauseUnprepared && keys[key] {
			again = append(again, it) // it has the error of the message before it
			continue
		}
		keys[key], seen[f.Cause] = key != "", true
		f.Tenant, f.Unsent = d.r.tenantOf(&it.delivery.Message), !sent
		f.Demoted = it.isDemoted()
		f.Denied = contract.IsDenied(err) && !d.r.relay.explicit.maxAttempts[d.r.Name]
		if f.Denied {
			d.r.errors.NoteDenied(d.name, err, now)
		}
		r := d.weighRefusal(w, it, f)
		if r.Down {
			down = err
		} else if r.Step == health.StepPark || r.Step == health.StepAttempt {
			d.logRejection(it, err, now)
		}
		switch {
		case r.Step == health.StepAttempt:
			w.retry(it, outbox.Retryable(err))
		case r.Step == health.StepPark:
			w.parkSuspect(it, q, err, r.Wait)
		case r.Step == health.StepLater:
			q.pushLater(it)
		case f.Cause == health.CauseAmbiguous, f.Cause == health.CauseTimeout && sent && (f.Alone || !f.Down):
			q.pushSingle(it)
		case c.probe != nil && (sent || c.flow == suspects):
			q.pushSingle(it)
		case c.probe != nil: // the destination has not seen it
			q.push(it)
		default:
			again = append(again, it)
		}
	}
	q.requeue(again)
	if down != nil && (c.probe == nil || d.health.IsCurrent(c.probe) || seen[health.CauseDestination]) {
		d.trip(down, seen[health.CauseDestination], now)
	}
	return seen
}

// weighRefusal asks the evidence about a refusal. An error that a whole call has makes no suspect. One that
// came before the message was sent never counts against it.
func (d *destination) weighRefusal(w *worker, it *item, f health.Refusal) health.Decision {
	s := w.suspects[it.delivery.Seq]
	switch {
	case f.Cause == health.CauseAmbiguous, f.Cause == health.CauseUnprepared, f.Alone && !f.Unsent:
	case s.WasParked(), f.Alone && (f.Cause == health.CauseDestination || !f.OthersAnswered): // an operator may want to discard it
		f.Cause = health.CauseDestination
	default:
		return health.Decision{Down: f.Cause == health.CauseDestination || !f.OthersAnswered}
	}
	if s == nil {
		s = w.newSuspect(it.delivery)
		w.suspects[it.delivery.Seq] = s
	}
	return d.health.Refused(s, f)
}

// newSuspect returns the record for a message that this lease has not seen refused.
func (w *worker) newSuspect(d *Delivery) *health.Suspect {
	if !d.Parked || !d.Again && d.Place != PlaceKept || d.Place == PlaceNext || d.Retried {
		return &health.Suspect{}
	}
	due := d.Message.CreatedAt
	if d.Message.NotBefore.After(due) {
		due = d.Message.NotBefore
	}
	return health.Inherit(due, d.Again && w.r.relay.once != nil)
}

// hasOtherMessages reports whether messages that are no suspects wait, or are in another call than c.
func (d *destination) hasOtherMessages(c *call) bool {
	for _, b := range d.calls {
		if b != c && b.flow != suspects {
			return true
		}
	}
	return d.ready() > 0
}

// parkSuspect parks a message as pending. An operator can now discard or retry it. The more suspects
// there are, the longer each one waits.
func (w *worker) parkSuspect(it *item, q *sendQueue, err error, wait time.Duration) {
	wait = max(wait, spill.Wait(len(w.suspects), false))
	w.parkFor(it, q.reason(spill.Refusal, spill.AnyFlow), describe(err), backoff.Jittered(wait))
}

// forgetSuspect forgets the refusals of a message that will not come again.
func (w *worker) forgetSuspect(o *Outcome) {
	d := &o.Delivery
	if w.suspects[d.Seq] == nil || o.State == outbox.StatePending || o.State == outbox.StateRetrying || o.State == outbox.StateBlocked {
		return
	}
	delete(w.suspects, d.Seq)
	if o.State == outbox.StateDiscarded {
		m := d.Message // a pointer into o would move every outcome to the heap
		w.queueFor(&m).to.expireOutage(0)
	}
}

// retry spends an attempt on a message.
func (w *worker) retry(it *item, err error) {
	attempts := it.delivery.Attempts + 1
	if attempts >= w.r.Retry.MaxAttempts {
		w.fail(it, err)
		return
	}
	w.recordUnsent(it, Outcome{
		State: outbox.StateRetrying, Attempts: attempts, Error: describe(err), Class: outbox.ClassOf(err).String(),
		RetryAfter: w.beforeExpiry(it.delivery, w.r.Retry.wait(attempts, rand.Float64())),
	})
}

// fail ends a message as failed.
func (w *worker) fail(it *item, err error) {
	d := it.delivery
	o := Outcome{State: outbox.StateFailed, Attempts: d.Attempts + 1, Error: describe(err), Class: outbox.ClassOf(err).String()}
	w.r.failed.add(w.shard, d, o)
	w.recordUnsent(it, o)
}

// A snoozed message is stored as a retry with an unchanged number of attempts. So relays of all versions
// keep its time and its place in its key, and operators can retry or discard it.

// snooze parks a message whose error comes from outbox.Snooze.
func (w *worker) snooze(it *item, err error) {
	d := it.delivery
	if d.Attempts == 0 && w.r.can.reopener != nil {
		w.snoozed[d.Seq] = struct{}{}
	}
	w.recordUnsent(it, Outcome{
		State: outbox.StateRetrying, Attempts: d.Attempts, Error: describe(err),
		RetryAfter: w.beforeExpiry(d, outbox.SnoozeDelay(err)),
	})
}

// retriedByOperator corrects Delivery.Retried, which stores set for any retry without attempts. Call
// it once for each delivery.
func (w *worker) retriedByOperator(d *Delivery) bool {
	_, snoozed := w.snoozed[d.Seq]
	delete(w.snoozed, d.Seq)
	return d.Retried && !snoozed
}

// beforeExpiry shortens a delay so that the message does not block its key after it has expired.
func (w *worker) beforeExpiry(d *Delivery, delay time.Duration) time.Duration {
	if d.Message.Expires.IsZero() || w.can.clock == nil {
		return delay
	}
	const clockResolution = time.Millisecond // SQLite's
	return min(delay-clockResolution, max(d.Message.Expires.Sub(w.can.clock.StoreTime()), 0)) + clockResolution
}
