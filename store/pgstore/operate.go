package pgstore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/pgtx"
)

const (
	// lockCursorSQL locks the cursor's row. A settle updates that row first, so a settle and an
	// operator wait for each other. They never lock rows in two different orders.
	lockCursorSQL = `SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 FOR NO KEY UPDATE`

	// sameMessagesSQL returns those numbers that still belong to the messages with these ids. The
	// operator may have found the messages on the old primary of a failover.
	sameMessagesSQL = `SELECT ARRAY(SELECT o.seq FROM unnest($3::bigint[], $4::text[]::uuid[]) AS o (seq, id)
		WHERE o.id = coalesce((SELECT id FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq = o.seq), (SELECT id FROM {log} WHERE seq = o.seq)) ORDER BY o.seq)`

	// rescheduleSQL is true for a message that a retry schedules again. $4 is KeepNotBefore, and $5 KeepExpires.
	rescheduleSQL = `$4::boolean AND state = 'discarded' AND replay = 0 AND NOT closes AND not_before > statement_timestamp()`

	// retrySQL makes the other messages due at once. A message that stands in its key's way keeps its place
	// there. If its key has gone on without it, the message goes out late.
	retrySQL = `UPDATE {s}.parked SET
			state = CASE WHEN ` + rescheduleSQL + ` THEN 'scheduled' WHEN state IN ('scheduled', 'pending') THEN state ELSE 'retrying' END,
			due_at = CASE WHEN ` + rescheduleSQL + ` THEN not_before ELSE ` + byOperatorSQL + ` END,
			expires = CASE WHEN $5::boolean OR ` + rescheduleSQL + ` THEN expires END, attempts = 0, changed_at = clock_timestamp()
		WHERE route = $1 AND shard = $2 AND seq = ANY ($3::bigint[]) AND state <> 'blocked'
		RETURNING seq, key`

	releaseSQL = `UPDATE {s}.parked SET due_at = '-infinity', changed_at = clock_timestamp()
		WHERE route = $1 AND shard = $2 AND seq = ANY ($3::bigint[]) AND state = 'failed' AND closes AND due_at IS NULL
		RETURNING seq, key`

	// discardSQL also stores the headers and the payload of a blocked message, which its row lacked
	// until now. If the message may be in the message table, but hidden from this role, the state
	// is null. The table parked refuses that.
	discardSQL = `UPDATE {s}.parked AS p SET
			state = CASE WHEN coalesce(p.payload, l.payload) IS NOT NULL OR ` + seesAllRowsSQL + ` THEN 'discarded' END, due_at = CASE WHEN p.closes THEN '-infinity'::timestamptz END, changed_at = clock_timestamp(),
			headers = CASE WHEN p.payload IS NULL THEN l.headers ELSE p.headers END, payload = coalesce(p.payload, l.payload)
		FROM unnest($3::bigint[]) AS o (seq)
		LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE seq = o.seq OFFSET 0) AS l ON true
		WHERE p.route = $1 AND p.shard = $2 AND p.seq = o.seq AND p.state <> 'discarded'
		RETURNING p.seq, p.key`
)

// operateSQL has the statement of each action on parked messages.
var operateSQL = map[admin.Action]string{
	admin.Retry:   retrySQL,
	admin.Release: releaseSQL,
	admin.Discard: discardSQL,
}

// Operate applies an operator's action in the transaction tx, and returns the sequence numbers of
// the messages that it changed. It waits for a running [Cursor.Settle] on the shard, and blocks
// further ones until tx ends, so end tx soon. See admin.Operate. Applications do not need it.
func (s Schema) Operate(ctx context.Context, tx pgx.Tx, op admin.Operation) (changed []int64, err error) {
	statement, ok := operateSQL[op.Action]
	unparked := op.Action == admin.Replay || op.Action == admin.Discard && op.Route == ""
	if !ok && !unparked {
		return nil, fmt.Errorf("unknown action %q", op.Action)
	}
	if op.Route != "" {
		err = tx.QueryRow(ctx, s.sql(lockCursorSQL), op.Route, op.Shard).Scan()
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if op.IDs != nil {
		var same []int64
		if err := tx.QueryRow(ctx, s.LogSQL(sameMessagesSQL, op.Shard), op.Route, op.Shard, op.Seqs, uuid.UUIDs(op.IDs).Strings()).Scan(&same); err != nil {
			return nil, err
		}
		op.Seqs = same
	}
	if unparked {
		return s.operateUnparked(ctx, tx, op)
	}
	changed, err = s.operateParked(ctx, tx, statement, op)
	if err != nil || op.Action != admin.Discard || len(changed) == len(op.Seqs) {
		return changed, err
	}
	pending, err := s.discardPending(ctx, tx, op)
	return slices.Sorted(slices.Values(append(changed, pending...))), err
}

// operateParked runs a statement of operateSQL, and reorders the keys that it has touched.
func (s Schema) operateParked(ctx context.Context, tx pgx.Tx, statement string, op admin.Operation) (changed []int64, err error) {
	args := []any{op.Route, op.Shard, op.Seqs}
	if op.Action == admin.Retry {
		args = append(args, op.KeepNotBefore, op.KeepExpires)
	}
	rows, err := tx.Query(ctx, s.LogSQL(statement, op.Shard), args...)
	if err != nil {
		return nil, err
	}
	var (
		seq  int64
		key  string
		keys []string
		seen = map[string]bool{"": true}
	)
	_, err = pgx.ForEachRow(rows, []any{&seq, &key}, func() error {
		changed = append(changed, seq)
		if !seen[key] {
			seen[key] = true
			keys = append(keys, key)
		}
		return nil
	})
	if err != nil || keys == nil {
		return changed, err
	}
	var batch pgx.Batch
	s.queueKeyOrder(&batch, op.Route, op.Shard, keys)
	return changed, pgtx.SendEach(ctx, tx, &batch)
}
