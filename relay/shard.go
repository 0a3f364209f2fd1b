package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/relay/internal/incident"
	"github.com/postrider/postrider/relay/internal/pacing"
)

// acquireTimeout limits a request that prepares or takes a lease.
const acquireTimeout = 30 * time.Second

// runShard works on one shard whenever it belongs to this relay's share, until ctx ends. It
// returns the number of messages that its last lease left unsettled, even if another relay
// has taken the shard since.
func (r *route) runShard(ctx context.Context, shard int) (unsettled int) {
	config := &r.relay.config
	claim := Claim{
		Route: r.Name, Shard: shard, Owner: config.Owner, TTL: config.Lease,
		Topics: r.Topics, To: describeName(r.To), Start: r.Start, Hold: r.keyed && r.OnFailure == Hold, InboxRetention: r.InboxRetention,
	}
	failures := 0
	var acknowledged acknowledgements
	var revoked *worker // its successor is not there yet
	var unanswered, publishing int
	asking, stopAsking := context.WithCancel(ctx)
	defer stopAsking()
	idle := func() {
		r.failing.notOurs(shard)
		if _, paused := r.share.state(); paused && r.endsSingleRun(shard, endPaused) {
			stopAsking()
		}
	}
	for retake := false; retake || r.share.ask(asking, shard, idle); {
		retake = false
		request := r.request()
		lease, can, err := r.relay.acquire(asking, claim, request) // with ctx, this loop would spin until a stop has reached asking
		switch {
		case errors.Is(err, ErrHeld):
			r.failing.heldByOther(shard)
			// The other relay has what the last lease left unsettled, and may publish it
			// again.
			r.counters.duplicatesPossible.Add(uint64(len(acknowledged)))
			acknowledged = nil
			r.share.heldByOther(shard, r.nextTry())
			revoked.endWithoutSuccessor(publishing)
			revoked = nil
			if r.endsSingleRun(shard, endBusy) {
				stopAsking()
			}
			continue
		case err != nil:
			if ctx.Err() == nil {
				r.failing.add(shard, incident.NoLease, err)
			}
			retake = asking.Err() == nil && revoked.coversCalls()
			if !retake {
				r.share.failed(shard)
			}
			claim.Alive = true // the store may have granted the lease although its answer was lost
			continue           // the backoff makes the next try wait
		}
		r.log.Debug("lease taken", "shard", shard)
		r.endsSingleRun(shard, endOpen)
		r.relay.heldByOthers.Resumed(incident.Shard(r.Name, shard))
		r.warnOfPassed(ctx, shard, can.passed, request.Reads)
		held, done := r.share.hold(ctx, shard)
		claim.Alive = true
		w := r.newWorker(held, shard, lease, can, acknowledged)
		w.topics.set(request)
		w.succession.inherit(revoked)
		revoked, err = nil, w.run()
		w.reportInterruption(held, err)
		if held.Err() != nil {
			w, err = r.drainRevoked(w, claim, err)
		}
		if retake = isRevoked(err) && held.Err() == nil; retake {
			r.share.retake(shard) // even above the quota
		} else {
			r.share.free(shard)
		}
		done()
		acknowledged, unanswered, publishing = w.mayBeRepeated()
		unsettled = len(acknowledged) + unanswered + publishing
		if isRevoked(err) {
			r.log.Debug("taking the lease again after a discard, an erasure, an error or a change of topics", "shard", shard)
			revoked = w
			w.succession.awaitSteps(ctx)
			continue
		}
		r.counters.duplicatesPossible.Add(uint64(publishing))
		if err == nil {
			if w.served && r.endsSingleRun(shard, endServed) {
				break
			}
			if ctx.Err() == nil {
				r.counters.handedOver.Add(1)
				r.log.Debug("lease released", "shard", shard)
			}
			failures = 0
			continue
		}
		w.lost(err)
		if errors.Is(err, ErrFenced) {
			r.counters.duplicatesPossible.Add(uint64(len(acknowledged)))
			acknowledged = nil
		}
		if w.settler.hasSettled {
			failures = 0
		}
		failures++
		backoff.Pause(ctx, pacing.StorePause(failures))
	}
	r.counters.duplicatesPossible.Add(uint64(len(acknowledged)))
	revoked.endWithoutSuccessor(publishing)
	return unsettled
}

// nextTry returns the time at which to ask again for a shard that another relay holds.
// While leases of relays that have left may expire, that is at the next look. Otherwise the
// other relay is alive and only missing on the roster, so a later time is enough, unless it
// keeps the shard for a long call and may release it at any moment.
func (r *route) nextTry() time.Time {
	relay := r.relay
	relay.mu.Lock()
	defer relay.mu.Unlock()
	now := time.Now()
	switch {
	case relay.members == 0 || now.Before(relay.retryEagerlyUntil):
		return now
	case r.rules.unbounded:
		return now.Add(min(heartbeatEvery, relay.config.Lease/3))
	}
	return now.Add(relay.config.Lease / 3)
}

// seesOthers reports whether the last look at the roster succeeded.
func (r *Relay) seesOthers() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.members > 0
}

// acquire asks the store for a lease, unless ctx ends first. The end of ctx does not cancel a request that
// has begun: the store may already have committed the lease, and nobody would release it. A stop waits
// for the answer as long as for a Publish call.
func (r *Relay) acquire(ctx context.Context, claim Claim, request *coverage.Request) (lease Lease, can leaseCapabilities, err error) {
	err = r.backoff.Do(ctx, func() error {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		asking, cancel := context.WithTimeout(r.publishing, max(r.config.Lease, acquireTimeout))
		defer cancel()
		if r.tables != nil {
			asking = contract.WithSubscription(asking, request)
		}
		lease, err = r.config.Store.Acquire(asking, claim)
		if err != nil && r.stopping() && asking.Err() != nil {
			r.failing.Stalled(incident.Shard(claim.Route, claim.Shard), incident.LeaseNotGivenUp, err)
		}
		return err
	})
	if err != nil {
		return nil, can, err
	}
	can = resolveLease(lease)
	if r.once != nil && can.finisher == nil {
		err = errors.New("relay: the store does not support RunOnce")
		r.once.cannotBegin(err)
		r.once.stop()
		return nil, can, errors.Join(err, lease.Close(r.recording))
	}
	return lease, can, nil
}
