package sqlstore

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/relay"
)

const (
	routeRemovedSQL = `SELECT EXISTS (SELECT 1 FROM postrider_audit WHERE route = ? AND action = 'remove' AND at >= ?)`
	rowMissingSQL   = `SELECT NOT EXISTS (SELECT 1 FROM postrider_cursor WHERE route = ? AND shard = ?)`
	unmarkedSQL     = `SELECT NOT EXISTS (` + startMarkSQL + `)`
)

// cursorState is where a lease stood when its state was recorded last. If somebody deletes the
// cursor's row, the next lease of the same Store goes on there. If it began where the route's Start
// says, relay.StartNow would skip messages that were not sent yet.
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

// fencedError returns the error for a row that does not have the token. It wraps relay.ErrFenced.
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
		l.lastState.pos, relay.ErrFenced)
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
func (s *Store) keepLastState(claim *relay.Claim, at *cursorState) {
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
	if l.claim.Start != relay.StartNow {
		return cursorState{unsettled: "[]"}, nil
	}
	pos, err := l.startNow(ctx, tx, last)
	return cursorState{pos: pos, started: pos, topicsFrom: pos, unsettled: "[]"}, err
}
