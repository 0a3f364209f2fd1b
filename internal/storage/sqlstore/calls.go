package sqlstore

import (
	"context"
	"strings"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

const (
	isLeftCallSQL = ` LIKE '` + stored.LeftCall + `%'`
	// inCallSQL is true while a call holds a lease on the row.
	inCallSQL = `(error` + isLeftCallSQL + ` AND coalesce(due, 0) > {now})`
	// followsCallSQL is true while the row p, once blocked, is in the batch of a call that holds a lease on an earlier row.
	followsCallSQL = `(p.error` + isLeftCallSQL + ` AND EXISTS (SELECT 1 FROM postrider_parked {index by_key}
		WHERE route = p.route AND shard = p.shard AND key = p.key AND {closing} AND error = p.error AND coalesce(due, 0) > {now}))`
	// keepsLeaseSQL is true if a discard must keep that lease. SQLite's table allows it only on a row that closes a key.
	keepsLeaseSQL = `({sqlite}closes AND {mysql}{end}` + inCallSQL + `)`
	// callTextSQL is the Error of a parked delivery.
	callTextSQL = `CASE WHEN p.error` + isLeftCallSQL + ` OR p.error LIKE '` + stored.UnleasedCall + `%'
		OR p.error LIKE '` + stored.GivingUp + `%' THEN p.error ELSE '' END`
)

// In these statements, ?1 is the route, ?2 the shard, ?3 the number or numbers, and ?4 the marker.
const (
	withMarkerSQL = ` postrider_parked AS p {index PRIMARY} ON p.shard = ?2 AND p.seq = j.value AND p.error = ?4`

	// callRouteSQL finds the route, which an older relay may have moved to a new name.
	callRouteSQL = `SELECT c.route FROM postrider_cursor AS c {then} {numbers ?3} AS j {then}` + withMarkerSQL + ` AND p.route = c.route
	WHERE c.shard = ?2 LIMIT 1`
	lockForCallsSQL = `SELECT coalesce(on_failure, '') = 'hold' FROM postrider_cursor WHERE route = ?1 AND shard = ?2` + forUpdate
	markedRowsSQL   = `SELECT p.seq, p.state, p.closes, coalesce(p.due, 0) > {now} FROM {numbers ?3} AS j {then}` + withMarkerSQL + ` AND p.route = ?1`

	renewCallsSQL = `UPDATE postrider_parked {index PRIMARY} SET due = {now} + ?5
	WHERE route = ?1 AND shard = ?2 AND seq {in ?3} AND error = ?4 AND coalesce(due, 0) > {now}`
	followerEndedSQL = `UPDATE postrider_parked SET error = ?4` + oneParkedSQL
	// callSucceededSQL keeps the state if the table allows it, so no relay sends a discarded message.
	callSucceededSQL = `UPDATE postrider_parked SET error = '` + stored.CallSucceeded + `', changed_at = {now},
	{sqlite}state = CASE WHEN state = 'discarded' AND NOT closes THEN 'pending' ELSE state END,{mysql}{end}
	due = CASE state WHEN 'blocked' THEN due ELSE 0 END` + oneParkedSQL
	// discardedCallEndedSQL stores no error, because that might quote an erased message.
	discardedCallEndedSQL = `UPDATE postrider_parked SET error = '', due = 0` + oneParkedSQL
	// callFailedSQL tells the holder of a failure, as an operator's release does.
	callFailedSQL = `UPDATE postrider_parked SET due = 0` + oneParkedSQL
)

// markedRow is a parked row that has the marker of a handover.
type markedRow struct {
	seq    int64
	state  outbox.State
	closes bool
	leased bool
}

// RenewCalls implements storage.Lease.
func (l *lease) RenewCalls(ctx context.Context, marker string, seqs []int64) (held []int64, err error) {
	var rows []markedRow
	err = l.changeCalls(ctx, marker, seqs, func(ctx context.Context, tx *transaction, route string, _ bool) error {
		_, err := tx.ExecContext(ctx, renewCallsSQL, route, l.claim.Shard, numbers(seqs), marker, leaseMicros(l.claim.TTL))
		if err == nil {
			rows, err = collect(ctx, tx, scanMarkedRow, markedRowsSQL, route, l.claim.Shard, jsonList(seqs), marker)
		}
		return err
	})
	if err != nil {
		return nil, l.store.dialect.errorf("renew the leases of running calls in shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	for _, row := range rows {
		if row.state == outbox.StateBlocked || (row.state == outbox.StatePending && row.leased) {
			held = append(held, row.seq)
		}
	}
	return held, nil
}

// ServerChanged implements storage.Lease.
func (l *lease) ServerChanged(ctx context.Context) (bool, error) {
	origin, err := l.store.engine.Origin(ctx)
	return err == nil && origin != l.origin, err
}

func scanMarkedRow(scan func(...any) error, row *markedRow) error {
	return scan(&row.seq, &row.state, &row.closes, &row.leased)
}

// EndCalls implements storage.Lease.
func (l *lease) EndCalls(ctx context.Context, marker string, outcomes []storage.Outcome) error {
	var seqs []int64
	bySeq := map[int64]*storage.Outcome{}
	for i := range outcomes {
		seqs = append(seqs, outcomes[i].Delivery.Seq)
		bySeq[seqs[i]] = &outcomes[i]
	}
	err := l.changeCalls(ctx, marker, seqs, func(ctx context.Context, tx *transaction, route string, hold bool) error {
		rows, err := collect(ctx, tx, scanMarkedRow, markedRowsSQL, route, l.claim.Shard, jsonList(seqs), marker)
		if err != nil {
			return err
		}
		each := tx.batch()
		for _, row := range rows {
			l.endCall(row, bySeq[row.seq], hold, func(statement string, more ...any) {
				each.exec(ctx, statement, append([]any{route, l.claim.Shard, row.seq}, more...)...)
			})
		}
		return each.flush(ctx)
	})
	if err != nil {
		return l.store.dialect.errorf("record the results of calls in shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	return nil
}

// endCall records one outcome. exec queues a statement for the row, with its parameters from ?4 on.
func (l *lease) endCall(row markedRow, o *storage.Outcome, hold bool, exec func(statement string, more ...any)) {
	text := strings.ToValidUTF8(o.Error, "\uFFFD")
	switch {
	case o.State == outbox.StateSent:
		exec(callSucceededSQL)
	case row.state == outbox.StateBlocked:
		exec(followerEndedSQL, text)
	case !row.leased:
	case row.state == outbox.StatePending:
		exec(parkAgainSQL, o.State, o.RetryAfter.Microseconds(), o.Attempts, text, row.closes, o.Class)
		exec(l.queries.fillCopy)
		if o.State == outbox.StateFailed && row.closes && !o.Closes(hold) {
			exec(callFailedSQL)
		}
	case o.Error != stored.CallCutOff:
		exec(discardedCallEndedSQL)
	}
}

// callChange changes marked rows of a route whose cursor is locked. hold is Claim.Hold of the shard's last lease.
type callChange func(ctx context.Context, tx *transaction, route string, hold bool) error

// changeCalls runs change in a transaction, unless no row has the marker. Any origin will do, because no other
// message has the marker.
func (l *lease) changeCalls(ctx context.Context, marker string, seqs []int64, change callChange) error {
	routes, err := collect(ctx, l.store.reads, scanValue[string], callRouteSQL, l.claim.Route, l.claim.Shard, jsonList(seqs), marker)
	if err != nil || len(routes) == 0 {
		return err
	}
	return l.store.write(ctx, AnyOrigin, false, func(ctx context.Context, tx *transaction) error {
		var hold bool
		if err := tx.QueryRowContext(ctx, lockForCallsSQL, routes[0], l.claim.Shard).Scan(&hold); err != nil {
			return err
		}
		return change(ctx, tx, routes[0], hold)
	})
}
