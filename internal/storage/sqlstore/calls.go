package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

const (
	// inCallSQL is true while a call holds a lease on the row.
	inCallSQL = `(coalesce(due, 0) > {now} AND ` + errortext.IsLeftCallSQL + `)`
	// followsCallSQL is true while the row p, once blocked, is in the batch of a call that holds a lease on an earlier row.
	followsCallSQL = `(` + errortext.IsLeftCallSQL + ` AND EXISTS (SELECT 1 FROM postrider_parked {index by_key}
		WHERE route = p.route AND shard = p.shard AND key = p.key AND {closing} AND ` + errortext.SameCallSQL + ` AND coalesce(due, 0) > {now}))`
	// keepsLeaseSQL is true if a discard must keep that lease. SQLite's table allows it only on a row that closes a key.
	keepsLeaseSQL = `({sqlite}closes AND {mysql}{end}` + inCallSQL + `)`
)

// In these statements, ?1 is the route, ?2 the shard, ?3 the number or numbers, and ?4 the token.
const (
	lockForCallsSQL = `SELECT coalesce(on_failure, '') = 'hold' FROM postrider_cursor WHERE route = ?1 AND shard = ?2` + forUpdate
	runningRowsSQL  = `SELECT p.seq, p.state, p.closes, coalesce(p.due, 0) > {now} FROM {numbers ?3} AS j
	{then} postrider_parked AS p {index PRIMARY} ON p.route = ?1 AND p.shard = ?2 AND p.seq = j.value AND ` + errortext.TokenSQL + ` = ?4`

	renewCallsSQL = `UPDATE postrider_parked {index PRIMARY} SET due = {now} + ?5
	WHERE route = ?1 AND shard = ?2 AND seq {in ?3} AND ` + errortext.TokenSQL + ` = ?4 AND coalesce(due, 0) > {now}`
	// followerEndedSQL has the parameters of parkAgainSQL.
	followerEndedSQL = `UPDATE postrider_parked SET error = ?7, reason = ?10, waits_for = ?11, call_token = ?12, call_crashes = ?13, give_up_error = ?14` + oneParkedSQL
	// callSucceededSQL keeps the state if the table allows it, so no relay sends a discarded message.
	callSucceededSQL = `UPDATE postrider_parked SET ` + errortext.SetSucceededSQL + `, changed_at = {now},
	{sqlite}state = CASE WHEN state = 'discarded' AND NOT closes THEN 'pending' ELSE state END,{mysql}{end}
	due = CASE state WHEN 'blocked' THEN due ELSE 0 END` + oneParkedSQL
	// discardedCallEndedSQL stores no error, because that might quote an erased message.
	discardedCallEndedSQL = `UPDATE postrider_parked SET ` + errortext.SetNoneSQL + `, due = 0` + oneParkedSQL
	// callFailedSQL tells the holder of a failure, as an operator's release does.
	callFailedSQL = `UPDATE postrider_parked SET due = 0` + oneParkedSQL
)

// runningRow is a parked row that has the token of a handover.
type runningRow struct {
	seq    int64
	state  outbox.State
	closes bool
	leased bool
}

// RenewCalls implements storage.Lease.
func (l *lease) RenewCalls(ctx context.Context, token string, seqs []int64) (held []int64, err error) {
	var rows []runningRow
	err = l.changeCalls(ctx, func(ctx context.Context, tx *transaction, _ bool) error {
		_, err := tx.ExecContext(ctx, renewCallsSQL, l.claim.Route, l.claim.Shard, numbers(seqs), token, leaseMicros(l.claim.TTL))
		if err == nil {
			rows, err = collect(ctx, tx, scanRunningRow, runningRowsSQL, l.claim.Route, l.claim.Shard, jsonList(seqs), token)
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

func scanRunningRow(scan func(...any) error, row *runningRow) error {
	return scan(&row.seq, &row.state, &row.closes, &row.leased)
}

// EndCalls implements storage.Lease.
func (l *lease) EndCalls(ctx context.Context, token string, outcomes []storage.Outcome) error {
	var seqs []int64
	bySeq := map[int64]*storage.Outcome{}
	for i := range outcomes {
		seqs = append(seqs, outcomes[i].Delivery.Seq)
		bySeq[seqs[i]] = &outcomes[i]
	}
	err := l.changeCalls(ctx, func(ctx context.Context, tx *transaction, hold bool) error {
		rows, err := collect(ctx, tx, scanRunningRow, runningRowsSQL, l.claim.Route, l.claim.Shard, jsonList(seqs), token)
		if err != nil {
			return err
		}
		each := tx.batch()
		for _, row := range rows {
			l.endCall(row, bySeq[row.seq], hold, func(statement string, more ...any) {
				each.exec(ctx, statement, append([]any{l.claim.Route, l.claim.Shard, row.seq}, more...)...)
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
func (l *lease) endCall(row runningRow, o *storage.Outcome, hold bool, exec func(statement string, more ...any)) {
	switch {
	case o.State == outbox.StateSent:
		exec(callSucceededSQL)
	case row.state == outbox.StateBlocked:
		exec(followerEndedSQL, outcomeArguments(o, row.closes)...)
	case !row.leased:
	case row.state == outbox.StatePending:
		exec(parkAgainSQL, outcomeArguments(o, row.closes)...)
		exec(l.queries.fillCopy)
		if o.State == outbox.StateFailed && row.closes && !o.Closes(hold) {
			exec(callFailedSQL)
		}
	case o.Wait.Reason != waits.CutOff:
		exec(discardedCallEndedSQL)
	}
}

// changeCalls runs change in a transaction that has locked the cursor, unless the route is gone. hold is Claim.Hold of the
// shard's last lease. Any origin will do, because no other message has the calls' token.
func (l *lease) changeCalls(ctx context.Context, change func(ctx context.Context, tx *transaction, hold bool) error) error {
	return l.store.write(ctx, AnyOrigin, false, func(ctx context.Context, tx *transaction) error {
		hold, err := collect(ctx, tx, scanValue[bool], lockForCallsSQL, l.claim.Route, l.claim.Shard)
		if err != nil || len(hold) == 0 {
			return err
		}
		return change(ctx, tx, hold[0])
	})
}
