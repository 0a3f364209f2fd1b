package memstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// Operate applies an operator's action, and returns the sequence numbers of the messages that it
// changed. See admin.Changer.
func (s *Store) Operate(ctx context.Context, op admin.Operation) (changed []int64, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.operate(ctx, op)
}

// operate does the work of Operate. The caller holds mu.
func (s *Store) operate(ctx context.Context, op admin.Operation) (changed []int64, err error) {
	c := s.cursors[cursorKey{op.Route, op.Shard}]
	switch {
	case op.Action == admin.Discard && op.Route == "":
		return coverage.Discard(ctx, s.coverage(), op.Shard, s.unparked(&cursor{}, op))
	case c == nil:
		return nil, nil
	case op.Action == admin.Replay:
		return s.replay(ctx, c, op)
	case op.Action.Takes() == nil:
		return nil, fmt.Errorf("memstore: unknown action %q", op.Action)
	}
	if op.Action == admin.Discard {
		if changed, err = s.discardPending(ctx, c, op); err != nil {
			return nil, err
		}
	}
	touched := make(map[string]bool)
	for _, seq := range op.Seqs {
		if p := c.parked[seq]; p != nil && c.applyAction(p, &op) {
			changed, touched[p.message.Key] = append(changed, seq), true
		}
	}
	for key := range touched {
		c.orderKey(key, nil)
	}
	s.wake()
	slices.Sort(changed)
	return changed, nil
}

// applyAction changes a parked message. It returns false if the message's state does not allow the
// action.
func (c *cursor) applyAction(p *parked, op *admin.Operation) bool {
	switch action := op.Action; {
	case action == admin.Discard && p.err.Reason == waits.Succeeded, action == admin.Retry && c.isInBatch(p):
		return false
	case action == admin.Discard && p.state != outbox.StateDiscarded:
		due := time.Time{}
		if p.isInCall() {
			due = p.due
		} else if p.closesKey {
			due = atOnce // the lease does not know of it yet
		}
		c.setState(p, outbox.StateDiscarded, p.closesKey, due)
	case action == admin.Release && p.holds() && (p.state == outbox.StateFailed || p.due.After(time.Now())):
		c.setState(p, outbox.StateFailed, true, atOnce)
	case action == admin.Retry && op.KeepNotBefore && p.state == outbox.StateDiscarded && p.message.Replay == 0 && !p.closesKey && p.message.NotBefore.After(time.Now()):
		p.attempts = 0
		c.setState(p, outbox.StateScheduled, false, p.message.NotBefore)
	case action == admin.Retry && p.state != outbox.StateBlocked:
		state := outbox.StateRetrying
		if p.state == outbox.StateScheduled || p.state == outbox.StatePending {
			state = p.state
		}
		if p.attempts = 0; !op.KeepExpires {
			p.message.Expires = time.Time{}
		}
		p.retried = p.retried || state == outbox.StateRetrying
		c.setState(p, state, p.closesKey, retriedDue)
	default:
		return false
	}
	return true
}

// unparked returns those messages of the operation that exist and are not parked.
func (s *Store) unparked(c *cursor, op admin.Operation) coverage.Selection {
	selected := coverage.Selection{}
	for _, seq := range op.Seqs {
		for topic := range s.coverage().committed(op.Shard, coverage.Range{seq, seq}) {
			if c.parked[seq] == nil {
				selected[seq] = topic
			}
		}
	}
	return selected
}

// replay parks messages and makes them due. One that was never sent joins its key's order.
func (s *Store) replay(ctx context.Context, c *cursor, op admin.Operation) ([]int64, error) {
	again, first, err := coverage.Replay(ctx, s.coverage(), op.Shard, op.Route, s.unparked(c, op))
	for _, seq := range again {
		p := &parked{message: s.shards[op.Shard][seq-1].message, seq: seq}
		s.replayCount++
		p.message.Replay, p.message.Expires = s.replayCount, time.Time{}
		c.setState(p, outbox.StatePending, false, replayedDue)
	}
	for _, seq := range first {
		p := &parked{message: s.shards[op.Shard][seq-1].message, seq: seq}
		c.setState(p, outbox.StateScheduled, false, slices.MaxFunc([]time.Time{asStored(time.Now()), p.message.NotBefore}, time.Time.Compare))
	}
	s.wake()
	return slices.Sorted(slices.Values(append(again, first...))), err
}

// retire keeps the outcomes of a route that is being removed.
func (s *Store) retire(ctx context.Context, route string) error {
	return coverage.Retire(ctx, s.coverage(), route, func(shard int) (unsent numset.Set, _ error) {
		for seq, p := range s.cursors[cursorKey{route, shard}].parked {
			if p.message.Replay == 0 && p.state != outbox.StateExpired && p.state != outbox.StateDiscarded {
				unsent.Add(seq, seq)
			}
		}
		return unsent, nil
	})
}

// discardPending discards the pending messages that are not parked, and revokes the lease. The caller holds mu.
func (s *Store) discardPending(ctx context.Context, c *cursor, op admin.Operation) ([]int64, error) {
	pending, progress, err := coverage.DiscardPending(ctx, s.coverage(), op.Shard, op.Route, s.unparked(c, op))
	if err != nil || pending == nil {
		return nil, err
	}
	for _, seq := range pending {
		c.setState(&parked{message: s.shards[op.Shard][seq-1].message, seq: seq}, outbox.StateDiscarded, false, time.Time{})
	}
	c.pos, c.unsettled, c.revoked = progress.Pos, progress.Unsettled, true
	return pending, nil
}

// RevokedUntil returns when a lease that was revoked, for example by a discard, expires. Package
// admin uses it to wait for the relays.
func (a *Admin) RevokedUntil(_ context.Context, route string, shard int) (time.Time, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	if c := a.store.cursors[cursorKey{route, shard}]; c != nil && c.revoked && c.owner != "" && time.Now().Before(c.expires) {
		return c.expires, nil
	}
	return time.Time{}, nil
}
