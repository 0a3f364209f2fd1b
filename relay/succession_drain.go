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

// reacquire takes the lease for a draining successor of w. It tries again while the old lease covers calls.
func (r *route) reacquire(w *worker, claim Claim) (grant, error) {
	for {
		asking, cancel := context.WithTimeout(r.relay.publishing, r.relay.config.Lease/3)
		granted, err := r.relay.acquire(asking, claim, &coverage.Request{Subscriber: r.subscriber()})
		cancel()
		if err == nil || errors.Is(err, ErrHeld) || r.relay.publishing.Err() != nil || !w.coversCalls() {
			return granted, err
		}
	}
}

// newDrainingWorker returns a successor that starts no call. Its inherited calls keep their time limit.
func (r *route) newDrainingWorker(predecessor *worker, granted grant) *worker {
	w := r.newWorker(r.relay.recording, predecessor.shard, granted.lease, granted.can, nil)
	w.succession.draining = true
	if w.can.parked != nil { // the messages of all running calls must fit
		w.can.parked.LimitParked(largestPage, r.Concurrency)
	}
	w.clock.limitTo(predecessor.clock.graceEnd)
	if predecessor.end == leaseKept { // after a revocation, they may have been discarded
		w.cancelled = predecessor.unsettled().unanswered
	}
	w.succession.inherit(predecessor)
	return w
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

// rereadPatience returns how long a draining worker waits without progress. Only a message that is certainly unsettled
// in the message table must come again, however slow the store is. Requires route.mu.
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
// Requires route.mu.
func (s *succession) skips(d *Delivery) bool {
	return s.draining && (d.State == outbox.StatePending || !d.Parked) && !s.isInherited(d)
}

// readPast drops a skipped message, and adds its room to freed. A parked one is returned to the store, which hands out
// only a limited number of those at a time. Requires route.mu.
func (s *succession) readPast(it *item, freed *budget.Room) {
	if it.delivery.Parked {
		s.w.ledger.addAll([]Outcome{{Delivery: *it.delivery, State: outbox.StatePending}})
	}
	it.unload(freed)
}
