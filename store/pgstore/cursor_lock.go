package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// A source lets four calls at a time wait for a cursor's lock. That protects only larger pools: one of four
// connections or fewer can still be exhausted.

// rowFreeSQL is true unless another session has locked the cursor's row. It decides only when a
// statement is sent, so it needs no proof of the history. Its own lock need not reach the disk.
const rowFreeSQL = `SELECT EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 FOR NO KEY UPDATE SKIP LOCKED)
	OR NOT EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2), set_config('synchronous_commit', 'off', true)`

// rowFreeEvery is how often a call without a place looks at a locked row.
const rowFreeEvery = 500 * time.Millisecond

// lockingCursor runs a function that locks a cursor's row. While that waits for another session, it
// occupies a connection. So a source has only a few places for such calls, or locked routes would
// take its whole pool. A call without a place runs once its row is free.
func (s Schema) lockingCursor(ctx context.Context, db DB, at RouteShard, run func() error) error {
	source, ok := db.(contract.LockLimitingPool)
	if !ok {
		return run()
	}
	places := source.LockWaits()
	for {
		select {
		case places <- struct{}{}:
			defer func() { <-places }()
			return run()
		default:
		}
		var free bool
		if err := db.QueryRow(ctx, s.sql(rowFreeSQL), at.Route, at.Shard).Scan(&free, nil); err != nil {
			return err
		}
		if free {
			return run()
		}
		select {
		case <-time.After(rowFreeEvery):
		case <-ctx.Done():
			return fmt.Errorf("another session holds a lock on the route's position: %w", ctx.Err())
		}
	}
}

// locking is lockingCursor for the row of c.
func (c *Cursor) locking(ctx context.Context, run func() error) error {
	return c.schema.lockingCursor(ctx, c.pool, RouteShard{Route: c.claim.Route, Shard: c.claim.Shard}, run)
}
