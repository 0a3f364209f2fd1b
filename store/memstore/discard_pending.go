package memstore

import (
	"context"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
)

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

var _ contract.RevocationReader = (*Admin)(nil)

// RevokedUntil returns when a lease that was revoked, for example by a discard, expires. Package
// admin uses it to wait for the relays. Applications do not need it.
func (a *Admin) RevokedUntil(_ context.Context, route string, shard int) (time.Time, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	if c := a.store.cursors[cursorKey{route, shard}]; c != nil && c.revoked && c.owner != "" && time.Now().Before(c.expires) {
		return c.expires, nil
	}
	return time.Time{}, nil
}
