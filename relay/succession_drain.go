package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay/internal/budget"
)

// A lease can settle only messages that it has read. So before a shard is given up, a draining successor reads up to
// the messages of the inherited calls and results. It skips all others, which stay unsettled for the next holder.

// mustRecordInherited reports whether the worker ends before it has recorded the results of inherited calls. A
// successor then reads their messages.
func (s *succession) mustRecordInherited() bool {
	w := s.w
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if s.draining || w.served {
		return false
	}
	return w.r.relay.publishing.Err() == nil && s.hasInheritedResults()
}

// drainRevoked replaces a worker whose lease was revoked during a stop, a pause or a handover. The
// successor starts no call. It only keeps the running ones alive, and records their outcomes. drainRevoked
// returns the last worker and its error.
func (r *route) drainRevoked(w *worker, claim Claim, err error) (*worker, error) {
	for isRevoked(err) && r.relay.publishing.Err() == nil {
		w.succession.awaitSteps(r.relay.publishing)
		lease, can, refused := r.reacquire(w, claim)
		if refused != nil {
			break
		}
		next := r.newWorker(r.relay.recording, w.shard, lease, can, nil)
		next.succession.draining = true
		if can.parked != nil { // the messages of all running calls must fit
			can.parked.LimitParked(largestPage, r.Concurrency)
		}
		next.clock.limitTo(w.clock.graceEnd)
		if w.succession.keepsLease { // after a revocation, they may have been discarded
			_, next.cancelled, _ = w.mayBeRepeated()
		}
		next.succession.inherit(w)
		r.background.Go(next.succession.endWhenDrained)
		w, err = next, next.run()
		w.served = false
		w.reportInterruption(r.relay.publishing, err)
	}
	return w, err
}

// reacquire takes the lease for drainRevoked. It tries again while the old lease covers calls.
func (r *route) reacquire(w *worker, claim Claim) (Lease, leaseCapabilities, error) {
	for {
		asking, cancel := context.WithTimeout(r.relay.publishing, r.relay.config.Lease/3)
		lease, can, err := r.relay.acquire(asking, claim, &coverage.Request{Subscriber: r.subscriber()})
		cancel()
		if err == nil || errors.Is(err, ErrHeld) || r.relay.publishing.Err() != nil || !w.coversCalls() {
			return lease, can, err
		}
	}
}

// endWhenDrained ends the worker once it has recorded what it has inherited, or can leave the calls behind.
func (s *succession) endWhenDrained() {
	w := s.w
	defer w.cancel()
	for w.r.relay.publishing.Err() == nil {
		w.r.mu.Lock()
		if w.r.rules.unbounded {
			w.r.limitCallsWhilePaused(&w.clock)
		}
		isRereading := s.hasInheritedResults() && time.Since(s.lastProgress) < s.rereadPatience()
		isDrained := !isRereading && (len(s.inherited) == 0 || w.handover.mayLeaveCalls())
		w.r.mu.Unlock()
		if isDrained || !backoff.Pause(w.ctx, settleLater) {
			return
		}
	}
}

// isSearching reports whether a draining worker has yet to read an inherited message.
func (s *succession) isSearching() bool {
	if !s.draining || s.w.ctx.Err() != nil {
		return false
	}
	s.w.r.mu.Lock()
	defer s.w.r.mu.Unlock()
	return s.hasInheritedResults() || !s.hasReceivedInherited()
}

// The following methods need the route's mutex.

// rereadPatience returns how long a draining worker waits without progress. Only a message that is certainly unsettled
// in the message table must come again, however slow the store is.
func (s *succession) rereadPatience() time.Duration {
	if s.isUncertain {
		return rereadTime
	}
	for _, o := range s.sent {
		if s.w.ledger.hasAcknowledged(&o.Delivery) {
			return max(s.w.r.relay.config.Lease, rereadTime)
		}
	}
	return rereadTime
}

// skips reports whether a draining worker has no use for a message. It must not even block it, because it may have
// skipped an earlier one of the key. The store limits the parked messages that come with an outcome, but not the others.
func (s *succession) skips(d *Delivery) bool {
	return s.draining && (d.State == outbox.StatePending || !d.Parked) && !s.isInherited(d)
}

// readPast drops a skipped message, and adds its room to freed. A parked one is returned to the store, which hands out
// only a limited number of those at a time.
func (s *succession) readPast(it *item, freed *budget.Room) {
	if it.delivery.Parked {
		s.w.ledger.addAll([]Outcome{{Delivery: *it.delivery, State: outbox.StatePending}})
	}
	it.unload(freed)
}
