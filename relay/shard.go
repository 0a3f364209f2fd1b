package relay

import (
	"context"
	"errors"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/relay/internal/incident"
	"github.com/postrider/postrider/relay/internal/pacing"
)

// shardState is a step of the work on one shard of one route. Each has a method of shardRunner, which returns the next.
type shardState string

const (
	// shardWaiting has no lease, and waits until the shard belongs to this relay's share.
	shardWaiting shardState = "waiting"
	// shardAcquiring asks the store for a lease.
	shardAcquiring shardState = "acquiring"
	// shardServing runs a worker on the lease.
	shardServing shardState = "serving"
	// shardDraining is for a lease that needs a successor while the relay gives the shard up. That successor starts no
	// call. It only keeps the running ones alive, and records their results.
	shardDraining shardState = "draining"
	// shardBackingOff pauses after a lost lease, so that a lasting error causes no busy loop.
	shardBackingOff shardState = "backing off"
	// shardDone is final.
	shardDone shardState = "done"
)

// shardTransitions lists the states that may follow each state of a shard.
var shardTransitions = map[shardState][]shardState{
	shardWaiting: {
		shardAcquiring, // the share has room
		shardDone,      // the relay stops, or a single run skips the shard
	},
	shardAcquiring: {
		shardServing,   // the store grants the lease
		shardAcquiring, // the store fails, while the previous lease still covers running calls
		shardWaiting,   // the store fails otherwise, or another relay has the lease
	},
	shardServing: {
		shardAcquiring,  // leaseKept or leaseRevoked, and the relay keeps the shard
		shardDraining,   // leaseKept or leaseRevoked, and the relay gives the shard up
		shardWaiting,    // leaseReleased, or no time is left for draining
		shardBackingOff, // leaseLost
		shardDone,       // leaseCompleted
	},
	shardDraining: {
		shardDraining,   // the successor needs a successor, too
		shardWaiting,    // leaseReleased, or there is no new lease, or a stop has reached its cut-off
		shardBackingOff, // leaseLost
	},
	shardBackingOff: {
		shardWaiting,
	},
}

// shardRunner takes the leases on one shard of one route, one after the other. Only one goroutine uses it.
type shardRunner struct {
	r     *route
	shard int
	claim Claim

	ctx        context.Context // ends when the relay stops
	asking     context.Context // also ends when a single run has no use for another lease
	stopAsking context.CancelFunc

	granted grant              // the lease that shardServing begins with
	held    context.Context    // ends when the relay gives the shard up
	release context.CancelFunc // ends held

	last        *worker   // the worker that is running, or has just ended; nil in shardWaiting
	lastErr     error     // what its run has returned
	predecessor *worker   // an ended worker that waits for a successor, or nil
	unsettled   unsettled // what the latest worker has left. The next lease takes its acknowledgements
	reported    int       // the total of unsettled at that worker's end. It stays if another relay takes the shard
	failures    int       // leases in a row that were lost without having settled anything
}

// runShard works on one shard whenever it belongs to this relay's share, until ctx ends. It returns the number of
// messages that its last lease left unsettled, even if another relay has taken the shard since.
func (r *route) runShard(ctx context.Context, shard int) int {
	s := &shardRunner{r: r, shard: shard, claim: r.newClaim(shard), ctx: ctx}
	s.asking, s.stopAsking = context.WithCancel(ctx)
	defer s.stopAsking()
	for state := shardWaiting; state != shardDone; {
		next := s.step(state)
		r.check(func() error { return checkTransition("shard", shardTransitions, state, next) })
		state = next
	}
	s.forgetAcknowledged()
	s.endPredecessor()
	return s.reported
}

func (s *shardRunner) step(state shardState) (next shardState) {
	switch state {
	case shardWaiting:
		return s.awaitShare()
	case shardAcquiring:
		return s.acquire()
	case shardServing:
		return s.serve()
	case shardDraining:
		return s.drain()
	case shardBackingOff:
		return s.backOff()
	}
	return shardDone
}

// awaitShare waits until the relay may ask the store for the shard.
func (s *shardRunner) awaitShare() shardState {
	// The wait may be long, and an ended worker still has its messages in memory.
	s.last = nil
	s.granted = grant{}

	outsideShare := func() {
		s.r.failing.notOurs(s.shard)
		if _, paused := s.r.share.state(); paused {
			s.skipInSingleRun(endPaused)
		}
	}
	if s.r.share.ask(s.asking, s.shard, outsideShare) {
		return shardAcquiring
	}
	return shardDone
}

// acquire asks the store for a lease once. After an error, Relay.backoff delays the next request.
func (s *shardRunner) acquire() shardState {
	r := s.r
	// It must use the context of awaitShare. With ctx, the two would spin until a stop has reached asking.
	granted, err := r.relay.acquire(s.asking, s.claim, r.request())
	if errors.Is(err, ErrHeld) {
		r.failing.heldByOther(s.shard)
		s.forgetAcknowledged()
		r.share.heldByOther(s.shard, r.nextTry())
		s.endPredecessor()
		s.skipInSingleRun(endBusy)
		return shardWaiting
	}
	s.claim.Alive = true // also after an error: the store may have granted the lease although its answer was lost
	if err == nil {
		s.granted = granted
		return shardServing
	}

	if s.ctx.Err() == nil {
		r.failing.add(s.shard, incident.NoLease, err)
	}
	if s.asking.Err() == nil && s.predecessor != nil && s.predecessor.coversCalls() {
		return shardAcquiring
	}
	r.share.failed(s.shard)
	return shardWaiting
}

// serve runs a worker on the granted lease.
func (s *shardRunner) serve() shardState {
	r := s.r
	r.log.Debug("lease taken", "shard", s.shard)
	s.noteInSingleRun(endOpen)
	r.relay.heldByOthers.Resumed(incident.Shard(r.Name, s.shard))
	r.warnOfPassed(s.ctx, s.shard, s.granted.can.passed, s.granted.request.Reads)
	s.held, s.release = r.share.hold(s.ctx, s.shard)

	w := r.newWorker(s.held, s.shard, s.granted.lease, s.granted.can, s.unsettled.acknowledged)
	w.topics.set(s.granted.request)
	if s.predecessor != nil {
		w.succession.inherit(s.predecessor)
		s.predecessor = nil
	}
	return s.runWorker(s.held, w)
}

// drain runs a draining successor of the last worker.
func (s *shardRunner) drain() shardState {
	r := s.r
	s.last.succession.awaitSteps(r.relay.publishing)
	granted, err := r.reacquire(s.last, s.claim)
	if err != nil {
		return s.afterLease()
	}
	w := r.newDrainingWorker(s.last, granted)
	r.background.Go(w.succession.endWhenDrained)
	return s.runWorker(r.relay.publishing, w)
}

// runWorker runs a worker to its end. ctx limits the pause after an interruption.
func (s *shardRunner) runWorker(ctx context.Context, w *worker) shardState {
	s.last = w
	s.lastErr = w.run()
	w.reportInterruption(ctx, s.lastErr)

	isGivenUp := s.held.Err() != nil
	hasTimeToDrain := s.r.relay.publishing.Err() == nil
	if w.end.needsSuccessor() && isGivenUp && hasTimeToDrain {
		return shardDraining
	}
	return s.afterLease()
}

// afterLease returns the shard to the share, counts how the last worker's lease has ended, and decides what follows.
func (s *shardRunner) afterLease() shardState {
	r, w := s.r, s.last
	retakes := w.end.needsSuccessor() && s.held.Err() == nil
	if retakes {
		r.share.retake(s.shard) // even above the quota
	} else {
		r.share.free(s.shard)
	}
	s.release()
	s.unsettled = w.unsettled()
	s.reported = s.unsettled.total()

	if w.end.needsSuccessor() {
		r.log.Debug("taking the lease again after a discard, an erasure, an error or a change of topics", "shard", s.shard)
		s.predecessor = w
		w.succession.awaitSteps(s.ctx)
		if retakes {
			return shardAcquiring
		}
		return shardWaiting
	}

	r.counters.duplicatesPossible.Add(uint64(s.unsettled.publishing))
	switch w.end {
	case leaseCompleted:
		s.noteInSingleRun(endServed)
		return shardDone
	case leaseLost:
		w.reportLost(s.lastErr)
		if errors.Is(s.lastErr, ErrFenced) {
			s.forgetAcknowledged()
		}
		return shardBackingOff
	}
	if s.ctx.Err() == nil { // a release in a stop is no handover
		r.counters.handedOver.Add(1)
		r.log.Debug("lease released", "shard", s.shard)
	}
	s.failures = 0
	return shardWaiting
}

// backOff pauses for longer with each lease in a row that is lost without having settled anything.
func (s *shardRunner) backOff() shardState {
	if s.last.settler.hasSettled {
		s.failures = 0
	}
	s.failures++
	backoff.Pause(s.ctx, pacing.StorePause(s.failures))
	return shardWaiting
}

// forgetAcknowledged counts the unsettled acknowledgements as possible duplicates, because another relay gets their messages.
func (s *shardRunner) forgetAcknowledged() {
	s.r.counters.duplicatesPossible.Add(uint64(len(s.unsettled.acknowledged)))
	s.unsettled.acknowledged = nil
}

// endPredecessor is for a worker that gets no successor after all. It counts its running calls as possible
// duplicates, waits for them, and then closes its lease.
func (s *shardRunner) endPredecessor() {
	w := s.predecessor
	if w == nil {
		return
	}
	s.r.counters.duplicatesPossible.Add(uint64(s.unsettled.publishing))
	if w.handover.left == nil {
		w.awaitNoCalls()
	}
	w.succession.closeKeptLease()
	s.predecessor = nil
}

// noteInSingleRun tells a single run how far the work on the shard has come. A relay that runs until it is stopped ignores it.
func (s *shardRunner) noteInSingleRun(end shardEnd) {
	if once := s.r.relay.once; once != nil {
		once.note(routeShard{s.r.Name, s.shard}, end)
	}
}

// skipInSingleRun has a single run give the shard up, because it waits for no pause and no other relay.
func (s *shardRunner) skipInSingleRun(end shardEnd) {
	if s.r.relay.once != nil {
		s.noteInSingleRun(end)
		s.stopAsking()
	}
}
