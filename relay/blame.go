package relay

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/spill"
)

// causeOf says what an error of outbox.ClassUnavailable means.
func (c *call) causeOf(err error) health.Cause {
	switch {
	case outbox.IsAmbiguous(err) && outbox.IsUnsent(err):
		return health.CauseUnprepared
	case c.timedOut(err) && c.timing.hadFullTime():
		return health.CauseTimeout
	case outbox.IsAmbiguous(err) && !c.timedOut(err):
		return health.CauseAmbiguous
	}
	return health.CauseDestination
}

func (c *call) timedOut(err error) bool { return c.timing.contextEnded() || outbox.IsTimeout(err) }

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
		if c.timedOut(err) && sent && it.markUnanswered() {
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
