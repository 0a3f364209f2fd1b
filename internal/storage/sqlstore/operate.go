package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/stored"
)

const (
	// In the statements for one message, ?1 is the route, ?2 the shard and ?3 the number.
	oneParkedSQL = ` WHERE route = ?1 AND shard = ?2 AND seq = ?3`
	parkedKeySQL = `SELECT key FROM postrider_parked AS p` + oneParkedSQL
	notErasedSQL = ` AND coalesce(content_type, '') <> '` + stored.ErasedContentType + `'`
	// sameMessageSQL is false if the number belongs to a message with another id than ?4. The operator
	// may have found the message before a failover.
	sameMessageSQL = ` AND (?4 IS NULL OR ?4 = coalesce(id, (SELECT id FROM {log} WHERE seq = ?3), ?4))`
	// rescheduleSQL is true for a message that a retry schedules again. ?4 is KeepNotBefore, and ?5 KeepExpires.
	rescheduleSQL = `?4 AND state = 'discarded' AND replay = 0 AND NOT closes AND not_before > {now}`
)

// actions has two statements for each action. find returns the key that the action affects, if it
// accepts the message. change does the action.
var actions = map[admin.Action]struct{ find, change string }{
	// If the message stands in its key's way, it keeps its place there. If its key has gone on
	// without it, the message goes out late. The state is set last, because MySQL assigns from left to right.
	admin.Retry: {parkedKeySQL + ` AND state <> 'blocked' AND NOT ` + inCallSQL + ` AND NOT ` + followsCallSQL + notErasedSQL,
		`UPDATE postrider_parked SET due = CASE WHEN ` + rescheduleSQL + ` THEN not_before ELSE ` + retriedDueSQL + ` END,
		expires = CASE WHEN ?5 OR ` + rescheduleSQL + ` THEN expires END, attempts = 0, changed_at = {now},
		state = CASE WHEN ` + rescheduleSQL + ` THEN 'scheduled' WHEN state IN ('scheduled', 'pending') THEN state ELSE 'retrying' END` + oneParkedSQL},
	// A message in a long retry fails, unless it is due: its attempt may be running.
	admin.Release: {parkedKeySQL + ` AND closes AND ` + holdsSQL + ` AND (state = 'failed' OR due > {now})`,
		`UPDATE postrider_parked SET state = 'failed', due = 0, changed_at = {now}` + oneParkedSQL},
	admin.Discard: {parkedKeySQL + ` AND state <> 'discarded' AND ` + errortext.ReasonSQL + ` <> 'succeeded'`,
		`UPDATE postrider_parked SET state = 'discarded', due = CASE WHEN ` + keepsLeaseSQL + ` THEN due WHEN closes THEN 0 END, changed_at = {now}` + oneParkedSQL},
}

// operate does what an operator asks for. See admin.Changer.
func operate(ctx context.Context, tx *transaction, op admin.Operation) (changed []int64, err error) {
	if op.Action == admin.Replay || op.Action == admin.Discard && op.Route == "" {
		return operateUnparked(ctx, tx, op)
	}
	action, ok := actions[op.Action]
	if !ok {
		return nil, fmt.Errorf("unknown action %q", op.Action)
	}
	if err := tx.lock(ctx, lockCursorSQL, op.Route, op.Shard); err != nil {
		return nil, err
	}
	each := tx.batch()
	find, keys := logSQL(`SELECT (`+action.find+sameMessageSQL+`)`, op.Shard), make([]sql.NullString, len(op.Seqs))
	for i, seq := range op.Seqs {
		var id any
		if i < len(op.IDs) {
			id = op.IDs[i][:]
		}
		each.scan(ctx, &keys[i], find, op.Route, op.Shard, seq, id)
	}
	if err := each.flush(ctx); err != nil {
		return nil, err
	}
	change, fillCopy := logSQL(action.change, op.Shard), logSQL(fillCopySQL, op.Shard)
	var touched []string
	for i, seq := range op.Seqs {
		if !keys[i].Valid {
			continue
		}
		each.exec(ctx, change, op.Route, op.Shard, seq, op.KeepNotBefore, op.KeepExpires)
		if op.Action == admin.Discard {
			each.exec(ctx, fillCopy, op.Route, op.Shard, seq)
		}
		changed, touched = append(changed, seq), append(touched, keys[i].String)
	}
	if err := orderKeys(ctx, each, op.Route, op.Shard, touched, nil); err != nil {
		return nil, err
	}
	if op.Action != admin.Discard || len(changed) == len(op.Seqs) {
		return changed, nil
	}
	pending, err := discardPending(ctx, tx, op)
	return slices.Sorted(slices.Values(append(changed, pending...))), err
}

const (
	unparkedTopicsSQL = `SELECT seq, id, topic FROM {log} AS l {index PRIMARY} WHERE seq {in ?3}` + notErasedSQL + `
	AND NOT EXISTS (SELECT 1 FROM postrider_parked AS p {index PRIMARY} WHERE p.route = ?1 AND p.shard = ?2 AND p.seq = l.seq)`

	// nextReplaySQL makes a number for a replay that no other replay has. A failover may set the
	// counter back, but not the clock.
	nextReplaySQL = `INSERT INTO postrider_meta (name, value) VALUES ('replays', {sqlite}1{mysql}{now}{end})
	{upsert name} value = {sqlite}value + 1{mysql}greatest(value + 1, {now}){end}`

	parkCopySQL = `INSERT INTO postrider_parked (route, shard, seq, key, attempts, error, reason, changed_at,
		id, topic, type, payload, content_type, headers, not_before, created_at, state, due, replay, expires)
	SELECT ?1, ?2, seq, key, 0, '', '', {now}, id, topic, type, payload, content_type, headers, not_before, created_at, `
	replaySQL = parkCopySQL + `'pending', ` + replayedDueSQL + `, (SELECT value FROM postrider_meta WHERE name = 'replays'), NULL FROM {log} WHERE seq = ?3`
	// sendFirstSQL parks a message that was never sent. As a scheduled message, it joins its key's order.
	sendFirstSQL = parkCopySQL + `'scheduled', {greatest}({now}, coalesce(not_before, 0)), 0, expires FROM {log} WHERE seq = ?3`

	unsentParkedSQL = `SELECT seq FROM postrider_parked WHERE route = ? AND shard = ? AND replay = 0 AND state NOT IN ('expired', 'discarded') ORDER BY seq`
)

// operateUnparked replays messages, or discards unrouted ones.
func operateUnparked(ctx context.Context, tx *transaction, op admin.Operation) ([]int64, error) {
	if err := tx.lock(ctx, lockCursorSQL, op.Route, op.Shard); err != nil {
		return nil, err
	}
	selected, err := selectUnparked(ctx, tx, op)
	if err != nil {
		return nil, err
	}
	if op.Action == admin.Discard {
		return coverage.Discard(ctx, tx.coverage(), op.Shard, selected)
	}
	again, first, err := coverage.Replay(ctx, tx.coverage(), op.Shard, op.Route, selected)
	if err != nil {
		return nil, err
	}
	each := tx.batch()
	if again != nil {
		each.exec(ctx, nextReplaySQL)
	}
	for statement, seqs := range map[string][]int64{logSQL(replaySQL, op.Shard): again, logSQL(sendFirstSQL, op.Shard): first} {
		for _, seq := range seqs {
			each.exec(ctx, statement, op.Route, op.Shard, seq)
		}
	}
	return slices.Sorted(slices.Values(append(again, first...))), each.flush(ctx)
}

// selectUnparked returns those messages of the operation that exist, and are neither parked nor erased.
func selectUnparked(ctx context.Context, tx *transaction, op admin.Operation) (coverage.Selection, error) {
	selected := coverage.Selection{}
	err := sqltx.EachRow(ctx, tx, logSQL(unparkedTopicsSQL, op.Shard), []any{op.Route, op.Shard, numbers(op.Seqs)}, func(scan func(...any) error) error {
		var seq int64
		var id []byte
		var topic string
		err := scan(&seq, &id, &topic)
		if i, _ := slices.BinarySearch(op.Seqs, seq); i >= len(op.IDs) || slices.Equal(op.IDs[i][:], id) { // see sameMessageSQL
			selected[seq] = topic
		}
		return err
	})
	return selected, err
}

// retire keeps the outcomes of a route whose cursors are locked.
func retire(ctx context.Context, tx *transaction, route string) error {
	return coverage.Retire(ctx, tx.coverage(), route, func(shard int) (unsent numset.Set, err error) {
		seqs, err := collect(ctx, tx, scanValue[int64], unsentParkedSQL, route, shard)
		for _, seq := range seqs {
			unsent.Add(seq, seq)
		}
		return unsent, err
	})
}

const (
	parkDiscardedSQL   = parkCopySQL + `'discarded', NULL, 0, expires FROM {log} {index PRIMARY} WHERE seq {in ?3} ORDER BY seq`
	settleDiscardedSQL = `UPDATE postrider_cursor SET pos = ?3, unsettled = ?4 WHERE route = ?1 AND shard = ?2`
)

// discardPending discards the pending messages that are not parked. The transaction has locked the cursor.
func discardPending(ctx context.Context, tx *transaction, op admin.Operation) ([]int64, error) {
	selected, err := selectUnparked(ctx, tx, op)
	if err != nil {
		return nil, err
	}
	pending, progress, err := coverage.DiscardPending(ctx, tx.coverage(), op.Shard, op.Route, selected)
	if err != nil || pending == nil {
		return nil, err
	}
	each := tx.batch()
	each.exec(ctx, logSQL(parkDiscardedSQL, op.Shard), op.Route, op.Shard, numbers(pending))
	each.exec(ctx, settleDiscardedSQL, op.Route, op.Shard, progress.Pos, encodeNumbers(progress.Unsettled))
	each.exec(ctx, revokeSQL, op.Route, op.Shard)
	return pending, each.flush(ctx)
}

const (
	// revokeSQL fences a lease. It leaves expires, so no other relay takes the shard while the old one may
	// still publish. A takeover would clear outdated, or change the owner.
	revokeSQL = `UPDATE postrider_cursor SET token = token + 1, outdated = 1 WHERE route = ? AND shard = ?`

	revokedUntilSQL = `SELECT expires FROM postrider_cursor WHERE route = ?1 AND shard = ?2 AND outdated AND expires > {now}`
	isRevokedSQL    = `SELECT EXISTS (` + revokedUntilSQL + ` AND owner = ?3 AND token > ?4)`
)

// whyFenced returns storage.ErrFenced, together with contract.ErrRevoked if that is the reason.
func (l *lease) whyFenced(ctx context.Context, q querier) error {
	var revoked bool
	if err := q.QueryRowContext(ctx, isRevokedSQL, l.claim.Route, l.claim.Shard, l.claim.Owner, l.token).Scan(&revoked); err != nil || !revoked {
		return storage.ErrFenced
	}
	return fmt.Errorf("%w: %w", storage.ErrFenced, contract.ErrRevoked)
}

// RevokedUntil lets package admin wait for the relays after a discard. It is not for other programs.
func (a *Admin) RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error) {
	ends, err := collect(ctx, a.db, scanValue[int64], revokedUntilSQL, route, shard)
	if err != nil || len(ends) == 0 {
		return time.Time{}, err
	}
	return time.UnixMicro(ends[0]), nil
}
