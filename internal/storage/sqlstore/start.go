package sqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

const (
	routeRemovedSQL = `SELECT EXISTS (SELECT 1 FROM postrider_audit WHERE route = ? AND action = 'remove' AND at >= ?)`
	rowMissingSQL   = `SELECT NOT EXISTS (SELECT 1 FROM postrider_cursor WHERE route = ? AND shard = ?)`
	unmarkedSQL     = `SELECT NOT EXISTS (` + startMarkSQL + `)`
)

// cursorState is where a lease stood when its state was recorded last. If somebody deletes the
// cursor's row, the next lease of the same Store goes on there. If it began where the route's Start
// says, storage.StartNow would skip messages that were not sent yet.
type cursorState struct {
	pos, started, topicsFrom int64
	unsettled                string
	leaseTakenAt             int64 // when the lease was taken, by the database's clock
	origin                   int64
}

// cursorKey is one shard of one route.
type cursorKey struct {
	route string
	shard int
}

// fencedError returns the error for a row that does not have the token. It wraps storage.ErrFenced.
// If the row is missing although nobody removed the route, the error says so.
func (l *lease) fencedError(ctx context.Context, q querier) error {
	var missing, removed bool
	err := q.QueryRowContext(ctx, rowMissingSQL, l.claim.Route, l.claim.Shard).Scan(&missing)
	if missing {
		removed, err = l.removedSince(ctx, q, l.takenAt)
	}
	if l.rowDeleted = err == nil && missing && !removed; !l.rowDeleted {
		return l.whyFenced(ctx, q) // Close asks again
	}
	return fmt.Errorf("its row in postrider_cursor was deleted; the relay creates a new one and continues from %d (to start a route from the beginning, use 'postrider route remove'): %w",
		l.lastState.pos, storage.ErrFenced)
}

// removedSince reports whether an operator has removed the route. If the role cannot read the audit,
// a missing start mark counts as a removal. A route that starts at the beginning has no mark, and
// loses nothing by starting again.
func (l *lease) removedSince(ctx context.Context, q querier, since int64) (removed bool, err error) {
	if q.QueryRowContext(ctx, routeRemovedSQL, l.claim.Route, since).Scan(&removed) != nil {
		err = q.QueryRowContext(ctx, unmarkedSQL, l.claim.Route, l.claim.Shard).Scan(&removed)
	}
	return removed, err
}

// keepLastState notes where a lease stood. If at is nil, the database has the state, and the note is
// deleted.
func (s *Store) keepLastState(claim *storage.Claim, at *cursorState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if at == nil {
		delete(s.lastStates, cursorKey{claim.Route, claim.Shard})
		return
	}
	if s.lastStates == nil {
		s.lastStates = make(map[cursorKey]cursorState)
	}
	s.lastStates[cursorKey{claim.Route, claim.Shard}] = *at
}

// startState returns the state of a new cursor. Every message that is not in the message table yet
// gets a number after last.
func (l *lease) startState(ctx context.Context, tx *transaction, last int64) (cursorState, error) {
	l.store.mu.Lock()
	before, had := l.store.lastStates[cursorKey{l.claim.Route, l.claim.Shard}]
	l.store.mu.Unlock()
	if had && before.origin == l.origin {
		if removed, err := l.removedSince(ctx, tx, before.leaseTakenAt); err != nil {
			return cursorState{}, fmt.Errorf("check whether the route was removed: %w", err)
		} else if !removed {
			return before, nil
		}
	}
	if l.claim.Start != storage.StartNow {
		return cursorState{unsettled: "[]"}, nil
	}
	pos, err := l.startNow(ctx, tx, last)
	return cursorState{pos: pos, started: pos, topicsFrom: pos, unsettled: "[]"}, err
}

// A start mark records where a route with storage.StartNow began on a shard. It outlives a cursor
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
	if l.claim.Start != storage.StartNow {
		return nil
	}
	_, err := tx.ExecContext(ctx, markStartSQL, l.claim.Route, l.claim.Shard, -l.lastState.started)
	return err
}

// unmarkStart deletes the start marks of a route that is removed.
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

// startNow returns the position of a new cursor with storage.StartNow. That is last, unless the route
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
