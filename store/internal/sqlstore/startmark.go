package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/relay"
)

// A start mark records where a route with relay.StartNow began on a shard. It outlives a cursor
// that is deleted by hand, so that no process takes the route for a new one.
//
// It is a row of postrider_receipt, which every relay's role can write. No receipt has its slot.
// Its number is negated, so that no lookup or erasure of a message finds it.
const (
	startSlot = `-2147483648`

	markStartSQL = `REPLACE INTO postrider_receipt (route, shard, slot, seq, id, sent_at, destination, broker_id)
	VALUES (?, ?, ` + startSlot + `, ?, x'00000000000000000000000000000000', {now}, '', '')`
	startMarkSQL = `SELECT -seq, sent_at FROM postrider_receipt WHERE route = ?1 AND shard = ?2 AND slot = ` + startSlot
	// Marks are listed first and deleted by primary key, so that the deletion waits for no receipt.
	markedShardsSQL = `SELECT shard FROM postrider_receipt WHERE route = ? AND slot = ` + startSlot
	unmarkStartSQL  = `DELETE FROM postrider_receipt WHERE route = ? AND shard = ? AND slot = ` + startSlot

	hasParkedSQL = `SELECT EXISTS (SELECT 1 FROM postrider_parked WHERE route = ? AND shard = ?)`
)

// markStart writes the start mark of a lease that was just taken.
func (l *lease) markStart(ctx context.Context, tx *transaction) error {
	if l.claim.Start != relay.StartNow {
		return nil
	}
	_, err := tx.ExecContext(ctx, markStartSQL, l.claim.Route, l.claim.Shard, -l.lastState.started)
	return err
}

// unmarkStart deletes the start marks of a route that is removed or renamed.
func unmarkStart(ctx context.Context, tx *transaction, route string) error {
	var shards []int
	err := sqltx.EachRow(ctx, tx, markedShardsSQL, []any{route}, func(scan func(...any) error) error {
		shards = append(shards, 0)
		return scan(&shards[len(shards)-1])
	})
	for i := 0; i < len(shards) && err == nil; i++ {
		_, err = tx.ExecContext(ctx, unmarkStartSQL, route, shards[i])
	}
	return err
}

// startNow returns the position of a new cursor with relay.StartNow. That is last, unless the route
// has run before. Then it repeats its messages, because nothing says which of them it has sent.
func (l *lease) startNow(ctx context.Context, tx *transaction, last int64) (int64, error) {
	var started, markedAt int64
	err := tx.QueryRowContext(ctx, startMarkSQL, l.claim.Route, l.claim.Shard).Scan(&started, &markedAt)
	if err == nil {
		var removed bool // by an earlier version, which leaves the mark
		if removed, err = l.removedSince(ctx, tx, markedAt); err == nil && !removed {
			if started > last { // the message table was reset too
				return 0, nil
			}
			return started, nil
		}
	}
	var parked bool
	if err == nil || errors.Is(err, sql.ErrNoRows) {
		err = tx.QueryRowContext(ctx, hasParkedSQL, l.claim.Route, l.claim.Shard).Scan(&parked)
	}
	switch {
	case err != nil:
		return 0, fmt.Errorf("check whether the route is new: %w", err)
	case parked:
		return 0, errors.New("its row in postrider_cursor was deleted, so start: now could skip unsent messages. " +
			"Set start: beginning to send all stored messages, or run 'postrider route remove --force' while this relay runs to skip them")
	}
	return last, nil
}
