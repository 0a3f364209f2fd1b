package relay

import (
	"context"
	"errors"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/relay/internal/incident"
	"github.com/postrider/postrider/relay/internal/pacing"
)

// retryHandBack repeats a hand-back that has failed, and then closes the lease. A new lease would send the messages again,
// so it waits for the store without a limit. It gives up only if a working store has refused its outcomes for a whole lease.
func (s *shardRunner) retryHandBack() shardState {
	relay, h := s.r.relay, s.owed
	s.owed = nil
	defer s.closeLease(h)

	var refusedSince time.Time
	for refusals := 0; ; {
		isRefused, err := s.tryHandBack(s.ctx, h)
		if err == nil {
			return shardWaiting
		}
		if s.ctx.Err() != nil {
			s.retryHandBackInStop(h)
			return shardWaiting
		}
		s.r.failing.add(s.shard, incident.NoLease, err)
		if !isRefused {
			refusals = 0
			continue
		}
		if refusals++; refusals == 1 {
			refusedSince = time.Now()
		}
		if time.Since(refusedSince) > relay.config.Lease && !isTemporary(err) {
			return shardWaiting
		}
		backoff.Pause(s.ctx, pacing.StorePause(refusals))
	}
}

// tryHandBack waits for its turn if the store is unavailable. A refusal says nothing about other shards, so it does not count
// as an outage.
func (s *shardRunner) tryHandBack(ctx context.Context, h *handBack) (isRefused bool, err error) {
	outage := s.r.relay.backoff.Do(ctx, func() error {
		err = h.write()
		isRefused = err != nil && ctx.Err() == nil && h.isRefused(err)
		if isRefused {
			return nil
		}
		return err
	})
	if outage != nil {
		return false, outage
	}
	return isRefused, err
}

// isTemporary reports whether a refusal ends by itself or by an operator's repair, and says nothing against the outcomes.
func isTemporary(err error) bool {
	_, needsRepair := errors.AsType[*storage.ShardError](err)
	isWait := errors.Is(err, contract.ErrLocked) || errors.Is(err, context.DeadlineExceeded)
	return needsRepair || isWait || errors.Is(err, contract.ErrDiskFull)
}

// retryHandBackInStop tries once more. An unavailable store holds a stop up any longer only for the sake of running calls.
func (s *shardRunner) retryHandBackInStop(h *handBack) {
	var pause backoff.Backoff
	for h.write() != nil && h.coversCalls() && pause.Sleep(s.r.relay.publishing) {
	}
}

// closeLease ends a lease that hands nothing more back, and counts what may be published again.
func (s *shardRunner) closeLease(h *handBack) {
	h.finish()
	unrecorded := h.unrecorded()
	s.r.counters.duplicatesPossible.Add(uint64(unrecorded))
	if s.ctx.Err() != nil || s.r.relay.once != nil {
		s.unsettled = unrecorded + h.unanswered
	}
	h.w.closeLease()
}
