package relay

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/health"
	"github.com/postrider/postrider/relay/internal/spill"
)

// A refusal is an error of outbox.ClassUnavailable in a call that was not withdrawn or cut off. It spends no attempt, unless
// package health finds that the message is at fault. That is possible only for an ambiguous error or a timeout, and only
// while other messages are accepted.

// causeOf says what a refusal means. A timeout of a call that the relay has shortened is never the message's fault.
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

// timedOut reports whether no answer came in time, by the call's context or by the publisher's own timeout.
func (c *call) timedOut(err error) bool { return c.timing.contextEnded() || outbox.IsTimeout(err) }

// assignBlame decides about the messages of a call whose errors have outbox.ClassUnavailable, and opens the breaker if
// the destination is at fault. unavailable has their positions in the call. It returns the causes that the errors had.
// Requires route.mu.
func (d *destination) assignBlame(c *call, unavailable []int, results []outbox.Result, now time.Time) (seen health.Causes) {
	if len(unavailable) == 0 {
		return seen
	}
	w := c.queue.w
	ofCall := health.Refusal{
		At:             now,
		Calls:          d.r.calls.begun,
		Alone:          len(c.items) == 1,
		OthersAnswered: d.health.Answers() != c.answers,
		OthersWaiting:  d.hasOtherMessages(c),
		Down:           d.isUnavailable(),
	}
	var again []*item                // these return to the front of their flows
	var outage error                 // the last error that is blamed on the destination
	refusedKeys := map[string]bool{} // a key repeats in a call if the route keeps no order
	for _, i := range unavailable {
		it, err := c.items[i], results[i].Err
		if c.timedOut(err) && !outbox.IsUnsent(err) {
			d.r.markUnanswered(it)
		}
		cause := c.causeOf(err)
		key := it.delivery.Message.Key
		if cause == health.CauseUnprepared && refusedKeys[key] {
			again = append(again, it) // it has the error of the message before it
			continue
		}
		refusedKeys[key] = key != ""
		seen[cause] = true

		f := d.describeRefusal(ofCall, it, cause, err)
		if f.Denied {
			d.r.errors.NoteDenied(d.name, err, now)
		}
		decision := d.weighRefusal(w, it, f)
		if decision.Down {
			outage = err
		} else if decision.Step == health.StepPark || decision.Step == health.StepAttempt {
			d.logRejection(it, err, now)
		}
		switch decision.Step {
		case health.StepAttempt:
			w.retry(it, outbox.Retryable(err))
		case health.StepPark:
			w.parkSuspect(it, c.queue, err, decision.Wait)
		case health.StepLater:
			c.queue.pushLater(it)
		case health.StepAgain:
			switch {
			case c.mustResendAlone(f):
				c.queue.pushSingle(it)
			case c.probe != nil: // the destination has not seen it, and other messages get the next probes
				c.queue.push(it)
			default:
				again = append(again, it)
			}
		}
	}
	c.queue.requeue(again)

	// A probe of an earlier outage opens the breaker again only if no message can be the cause.
	isCertain := seen[health.CauseDestination]
	isStaleProbe := c.probe != nil && !d.health.IsCurrent(c.probe)
	if outage != nil && (isCertain || !isStaleProbe) {
		d.trip(outage, isCertain, now)
	}
	return seen
}

// describeRefusal adds what concerns one message to what holds for all messages of its call. Requires route.mu.
func (d *destination) describeRefusal(f health.Refusal, it *item, cause health.Cause, err error) health.Refusal {
	f.Cause = cause
	f.Tenant = d.r.tenantOf(&it.delivery.Message)
	f.Unsent = outbox.IsUnsent(err)
	f.Demoted = it.isDemoted()
	// A user who has set MaxAttempts, even to its default, wants a 401 or 403 to count at once.
	f.Denied = contract.IsDenied(err) && !d.r.explicit.maxAttempts
	return f
}

// mustResendAlone reports whether a refused message of the call gets a call of its own next, which can show its fault.
func (c *call) mustResendAlone(f health.Refusal) bool {
	switch {
	case f.Cause == health.CauseAmbiguous:
		return true
	case f.Cause == health.CauseTimeout && !f.Unsent && (f.Alone || !f.Down): // a batch that times out in an outage stays together
		return true
	case c.probe != nil:
		return !f.Unsent || c.flow == suspects
	}
	return false
}

// weighRefusal returns the decision about a refusal. If it says something about this very message, the message becomes a
// suspect, and the destination's evidence decides. Requires route.mu.
func (d *destination) weighRefusal(w *worker, it *item, f health.Refusal) health.Decision {
	s := w.suspects[it.delivery.Seq]
	isAboutMessage := f.Cause == health.CauseAmbiguous || f.Cause == health.CauseUnprepared || (f.Alone && !f.Unsent)
	if !isAboutMessage {
		// The whole call has failed, or the message was not sent. That never counts against it.
		isOutage := f.Cause == health.CauseDestination || !f.OthersAnswered
		mayBeParked := s.WasParked() || (f.Alone && isOutage) // so that an operator can discard it
		if !mayBeParked {
			return health.Decision{Step: health.StepAgain, Down: isOutage}
		}
		f.Cause = health.CauseDestination
	}
	if s == nil {
		s = w.newSuspect(it.delivery)
		w.suspects[it.delivery.Seq] = s
	}
	return d.health.Refused(s, f)
}

// newSuspect returns the record for a message that this lease has not seen refused.
func (w *worker) newSuspect(d *storage.Delivery) *health.Suspect {
	// A message may have been refused before if it was parked, and not just scheduled. An operator's retry starts afresh.
	wasParked := d.Parked && d.Place != storage.PlaceNext && (d.Again || d.Place == storage.PlaceKept)
	if !wasParked || d.Retried {
		return &health.Suspect{}
	}
	due := d.Message.CreatedAt
	if d.Message.NotBefore.After(due) {
		due = d.Message.NotBefore
	}
	return health.Inherit(due, d.Again && w.r.relay.once != nil)
}

// hasOtherMessages reports whether messages that are no suspects wait, or are in another call than c. Requires route.mu.
func (d *destination) hasOtherMessages(c *call) bool {
	for _, b := range d.calls {
		if b != c && b.flow != suspects {
			return true
		}
	}
	return d.ready() > 0
}

// parkSuspect parks a message as pending. An operator can now discard or retry it. The more suspects
// there are, the longer each one waits. Requires route.mu.
func (w *worker) parkSuspect(it *item, q *sendQueue, err error, wait time.Duration) {
	wait = max(wait, spill.Wait(len(w.suspects), false))
	w.parkFor(it, q.reason(spill.Refusal, spill.AnyFlow), storage.Outcome{RetryAfter: backoff.Jittered(wait), Error: describe(err)})
}

// forgetSuspect forgets the refusals of a message that will not come again. Requires route.mu.
func (w *worker) forgetSuspect(o *storage.Outcome) {
	d := &o.Delivery
	if o.ComesAgain() || w.suspects[d.Seq] == nil {
		return
	}
	delete(w.suspects, d.Seq)
	if o.State == outbox.StateDiscarded {
		m := d.Message // a pointer into o would move every outcome to the heap
		w.queueFor(&m).to.expireOutage(0)
	}
}
