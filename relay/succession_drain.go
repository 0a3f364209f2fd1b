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
func (w *worker) mustRecordInherited() bool {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	if w.succession.draining || w.served {
		return false
	}
	return w.r.relay.publishing.Err() == nil && w.hasInheritedResults()
}

// drainRevoked replaces a worker whose lease was revoked during a stop, a pause or a handover. The
// successor starts no call. It only keeps the running ones alive, and records their outcomes. drainRevoked
// returns the last worker and its error.
func (r *route) drainRevoked(w *worker, claim Claim, err error) (*worker, error) {
	for isRevoked(err) && r.relay.publishing.Err() == nil {
		w.awaitSteps(r.relay.publishing)
		lease, can, refused := r.reacquire(w, claim)
		if refused != nil {
			break
		}
		next := r.newWorker(r.relay.recording, w.shard, lease, can, nil)
		next.succession.draining = true
		if can.parked != nil { // the messages of all running calls must fit
			can.parked.LimitParked(largestPage, r.Concurrency)
		}
		next.clock.leave(w.clock.graceEnd)
		if w.succession.keepsLease { // after a revocation, they may have been discarded
			_, next.cutOff, _ = w.mayBeRepeated()
		}
		next.inherit(w)
		r.background.Go(next.endWhenDrained)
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
func (w *worker) endWhenDrained() {
	defer w.cancel()
	for w.r.relay.publishing.Err() == nil {
		w.r.mu.Lock()
		if w.r.rules.keepsShard {
			w.r.followPause(&w.clock)
		}
		isRereading := w.hasInheritedResults() && time.Since(w.succession.lastProgress) < w.rereadPatience()
		isDrained := !isRereading && (len(w.succession.inherited) == 0 || w.mayLeaveCalls())
		w.r.mu.Unlock()
		if isDrained || !backoff.Pause(w.ctx, settleLater) {
			return
		}
	}
}

// isSearching reports whether a draining worker has yet to read an inherited message.
func (w *worker) isSearching() bool {
	if !w.succession.draining || w.ctx.Err() != nil {
		return false
	}
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.hasInheritedResults() || !w.hasReceivedInherited()
}

// The following methods need the route's mutex.

// rereadPatience returns how long a draining worker waits without progress. Only a message that is certainly unsettled
// in the message table must come again, however slow the store is.
func (w *worker) rereadPatience() time.Duration {
	s := &w.succession
	if s.isUncertain {
		return rereadTime
	}
	for _, o := range s.sent {
		if w.ledger.hasAcknowledged(&o.Delivery) {
			return max(w.r.relay.config.Lease, rereadTime)
		}
	}
	return rereadTime
}

// skips reports whether a draining worker has no use for a message. It must not even block it, because it may have
// skipped an earlier one of the key. The store limits the parked messages that come with an outcome, but not the others.
func (w *worker) skips(d *Delivery) bool {
	return w.succession.draining && (d.State == outbox.StatePending || !d.Parked) && !w.isInherited(d)
}

// readPast drops a skipped message, and adds its room to freed. A parked one is returned to the store, which hands out
// only a limited number of those at a time.
func (w *worker) readPast(it *item, freed *budget.Room) {
	if it.delivery.Parked {
		w.ledger.addAll([]Outcome{{Delivery: *it.delivery, State: outbox.StatePending}})
	}
	it.unload(freed)
}
