package relay

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/stored"
	"github.com/postrider/postrider/outbox"
)

// A lease can settle only what it has received. So a successor applies an inherited result, or waits for an inherited
// call, when the store hands it the message again.

// continueInherited corrects a delivery whose call the worker has inherited. Its attempt is not over, even if it is
// recorded, and a message does not expire during its call. Requires route.mu.
func (s *succession) continueInherited(d *Delivery) {
	for c, inherited := range s.inherited {
		i := slices.Index(inherited.seqs, d.Seq)
		if i < 0 || identityOf(c.items[i].delivery) != identityOf(d) {
			continue
		}
		if running := c.items[i].delivery; c.overdue.recorded != nil || d.Attempts > running.Attempts {
			d.Attempts, d.Retried = running.Attempts, running.Retried
		}
		if d.State == outbox.StateExpired && d.Message.ContentType != stored.ErasedContentType {
			d.State = outbox.StatePending
		}
	}
}

// applyInherited returns true if the message must not be published now. Either it has got its inherited
// outcome, or it waits for an inherited call with the same message or key, or the worker is draining. Requires route.mu.
func (s *succession) applyInherited(it *item) bool {
	w := s.w
	d := it.delivery
	if !s.isSuccessor {
		return false
	}
	if s.hasInheritedCall(it) {
		s.waiting = append(s.waiting, it)
		return true
	}
	if w.ledger.takeAcknowledged(d) {
		w.record(it, Outcome{State: outbox.StateSent, Attempts: d.Attempts + 1})
		w.follow(it)
		return true
	}
	o, hasFailed := s.failures[attemptOf(d)]
	if hasFailed {
		delete(s.failures, attemptOf(d))
		w.recordUnsent(it, o)
	}
	return hasFailed || s.draining
}

// isInherited reports whether an earlier lease has passed on a call or a result for the message. Requires route.mu.
func (s *succession) isInherited(d *Delivery) bool {
	if !s.isSuccessor {
		return false
	}
	for _, running := range s.inherited {
		if slices.Contains(running.seqs, d.Seq) {
			return true
		}
	}
	_, hasFailed := s.failures[attemptOf(d)]
	return hasFailed || s.w.ledger.hasAcknowledged(d)
}

// hasInheritedCall reports whether an inherited call has the same message or key. Requires route.mu.
func (s *succession) hasInheritedCall(it *item) bool {
	for _, running := range s.inherited {
		if running.delays(it) {
			return true
		}
	}
	return false
}

// hasInheritedResults reports whether results of calls wait for this lease to receive their messages. Requires route.mu.
func (s *succession) hasInheritedResults() bool {
	if !s.isSuccessor {
		return false
	}
	// A failure is never applied if an operator has changed its message, or if it was committed after all.
	hasRecentFailure := len(s.failures) > 0 && s.expectsInherited()
	return hasRecentFailure || len(s.w.ledger.acknowledgedSeqs()) > 0
}

// noteRead records how far the lease has read. Requires route.mu.
func (s *succession) noteRead(d *Delivery, now time.Time) {
	isProgress := d.Seq <= s.rereadTo
	if d.Parked { // these come in any order, and may never end
		isProgress = s.draining && !s.isUncertain && now.Sub(s.w.began) < s.w.r.relay.config.Lease
	} else {
		s.readTo = max(s.readTo, d.Seq)
	}
	if isProgress {
		s.lastProgress = now
	}
}

// noteBacklog records whether the reading may have waited for a settle: for room, or because the store hands out only
// a limited number of parked messages. Such a settle can leave the memory empty, although more messages are due.
// Requires route.mu.
func (s *succession) noteBacklog(settled []Outcome, lackedRoom bool, now time.Time) {
	wasParked := func(o Outcome) bool { return o.Delivery.Parked }
	if s.isSuccessor && (lackedRoom || slices.ContainsFunc(settled, wasParked)) {
		s.lastBacklog = now
	}
}

// expectsInherited reports whether the messages of inherited results may still come. Requires route.mu.
func (s *succession) expectsInherited() bool {
	hasBacklog := s.w.inFlight.messages > 0 || s.w.r.budget.HasWaiting()
	return (hasBacklog && !s.isUncertain) || time.Since(s.lastProgress) <= s.w.r.relay.config.Lease
}

// keepsAcknowledged reports whether inherited successes must still be remembered. A forgotten one is published again,
// so a backlog of the last lease counts, too. Requires route.mu.
func (s *succession) keepsAcknowledged() bool {
	hadBacklog := time.Since(s.lastBacklog) <= s.w.r.relay.config.Lease
	return (hadBacklog && !s.isUncertain) || s.expectsInherited()
}

// hasReceivedInherited reports whether the lease can park the messages of all inherited calls. Requires route.mu.
func (s *succession) hasReceivedInherited() bool {
	for c := range s.inherited {
		for _, it := range c.items {
			if _, ok := s.deliveryOf(c, it); !ok && c.state != callQueued {
				return false
			}
		}
	}
	return true
}

// deliveryOf returns a message of a running call as this lease knows it, if it does. Requires route.mu.
func (s *succession) deliveryOf(c *call, it *item) (Delivery, bool) {
	d := *it.delivery
	if s.w == c.queue.w {
		return d, true
	}
	if again := s.waitingDelivery(identityOf(&d)); again != nil {
		place := d.Place
		d = *again
		if d.Place == PlaceNone { // a discard and a retry must not open the key during the call
			d.Place = place
		}
		return d, true
	}
	if it.accompanies && d.Parked { // the store may not hand it out before its head is settled
		return d, true
	}
	_, discarded := s.discarded[d.Seq]
	d.Parked, d.Streamed = true, false // as the operator has left it
	return d, discarded
}

// waitingDelivery finds a message among those that wait for inherited calls, and their followers. It may return nil.
// Requires route.mu.
func (s *succession) waitingDelivery(message identity) *Delivery {
	for _, head := range s.waiting {
		for it := head; it != nil; it = it.turn.next {
			if identityOf(it.delivery) == message {
				return it.delivery
			}
		}
	}
	return nil
}
