package relay

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/db/coverage"
)

// drainRevoked replaces a worker whose lease was revoked during a stop, a pause or a handover. The
// successor starts no call. It only keeps the running ones alive, and records their outcomes. drainRevoked
// returns the last worker and its error.
func (r *route) drainRevoked(w *worker, claim Claim, err error) (*worker, error) {
	for isRevoked(err) && r.relay.publishing.Err() == nil {
		w.awaitSteps(r.relay.publishing)
		asking, cancel := context.WithTimeout(r.relay.publishing, r.relay.config.Lease/3)
		lease, can, refused := r.relay.acquire(asking, claim, &coverage.Request{Subscriber: r.subscriber()})
		if cancel(); refused != nil {
			break
		}
		next := r.newWorker(r.relay.recording, w.shard, lease, can, nil)
		next.succession.draining = true
		next.clock.leave(w.clock.graceEnd)
		next.inherit(w)
		r.background.Go(next.endWhenDrained)
		w, err = next, next.run()
		w.served = false
	}
	return w, err
}

// endWhenDrained ends the worker once it has recorded what it has inherited, or can leave the calls behind. It waits
// only briefly after the last call, because the store may not hand out every message again.
func (w *worker) endWhenDrained() {
	defer w.cancel()
	for lastCall := time.Now(); time.Since(lastCall) < 4*discardsEvery && w.r.relay.publishing.Err() == nil; {
		w.r.mu.Lock()
		calls, open := len(w.succession.inherited), len(w.inheritedSeqs())+len(w.succession.refusals)
		leaves := w.mayLeaveEarly()
		w.r.mu.Unlock()
		if open == 0 || leaves || !backoff.Pause(w.ctx, settleLater) {
			return
		}
		if calls > 0 {
			lastCall = time.Now()
		}
	}
}
