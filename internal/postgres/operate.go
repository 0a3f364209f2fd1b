package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/numset"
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
	retrySQL = `UPDATE {s}.parked AS p SET
			state = CASE WHEN ` + rescheduleSQL + ` THEN 'scheduled' WHEN state IN ('scheduled', 'pending') THEN state ELSE 'retrying' END,
			due_at = CASE WHEN ` + rescheduleSQL + ` THEN not_before ELSE ` + byOperatorSQL + ` END,
			expires = CASE WHEN $5::boolean OR ` + rescheduleSQL + ` THEN expires END, attempts = 0, changed_at = clock_timestamp()
		WHERE ` + numberedSQL + ` AND state <> 'blocked' AND NOT ` + inCallSQL + ` AND NOT ` + followsCallSQL + `
		RETURNING seq, key`

	// releaseSQL also fails a message in a long retry, unless it is due: its attempt may be running.
	releaseSQL = `UPDATE {s}.parked AS p SET state = 'failed', due_at = '-infinity', changed_at = clock_timestamp()
		WHERE ` + numberedSQL + ` AND ` + holdsSQL + ` AND (state = 'failed' OR due_at > clock_timestamp())
		RETURNING seq, key`

	// discardSQL also stores the headers and the payload of a blocked message, which its row lacked
	// until now. If the message may be in the message table, but hidden from this role, the state
	// is null. The table parked refuses that.
	discardSQL = `UPDATE {s}.parked AS p SET
			state = CASE WHEN coalesce(p.payload, l.payload) IS NOT NULL OR ` + seesAllRowsSQL + ` THEN 'discarded' END,
			due_at = CASE WHEN ` + inCallSQL + ` THEN p.due_at WHEN p.closes THEN '-infinity' END, changed_at = clock_timestamp(),
			headers = CASE WHEN p.payload IS NULL THEN l.headers ELSE p.headers END, payload = coalesce(p.payload, l.payload)
		FROM (SELECT u.seq, ` + rowOfSQL + ` AS row_id FROM unnest($3::bigint[]) AS u (seq) OFFSET 0) AS o
		LEFT JOIN LATERAL (SELECT headers, payload FROM {log} WHERE seq = o.seq OFFSET 0) AS l ON true
		WHERE p.ctid = o.row_id AND p.state <> 'discarded' AND ` + errortext.ReasonSQL + ` <> 'succeeded'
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
// further ones until tx ends, so end tx soon. See admin.Changer.
func (s Schema) Operate(ctx context.Context, tx pgx.Tx, op admin.Operation) (changed []int64, err error) {
	statement, ok := operateSQL[op.Action]
	unparked := op.Action == admin.Replay || op.Action == admin.Discard && op.Route == ""
	if !ok && !unparked {
		return nil, fmt.Errorf("unknown action %q", op.Action)
	}
	if op.Route != "" {
		err = tx.QueryRow(ctx, s.SQL(lockCursorSQL), op.Route, op.Shard).Scan()
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(ctx, parkedPlansSQL); err != nil {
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

const (
	unparkedTopicsSQL = `SELECT seq, topic::text FROM {log} AS l WHERE seq = ANY ($3::bigint[])
		AND NOT EXISTS (SELECT FROM {s}.parked AS p WHERE p.route = $1 AND p.shard = $2 AND p.seq = l.seq OFFSET 0)`

	// replaySQL parks messages that were sent. The number in replay tells this replay from all others.
	replaySQL = `INSERT INTO {s}.parked (route, shard, seq, state, due_at, replay, arrival, key, id, topic, created_at, not_before, type, content_type)
		SELECT $1, $2, seq, 'pending', ` + byOperatorSQL + `, nextval($4::text::regclass), nextval($4::text::regclass)` + replayOffsetSQL + `,
			key, id, topic, created_at, not_before, type, content_type
		FROM (SELECT * FROM {log} WHERE seq = ANY ($3::bigint[]) ORDER BY seq OFFSET 0) AS l RETURNING seq`

	// sendFirstSQL parks messages that were never sent. As scheduled messages, they join their key's order.
	sendFirstSQL = `INSERT INTO {s}.parked (route, shard, seq, state, due_at, arrival, key, id, topic, created_at, not_before, expires, type, content_type)
		SELECT $1, $2, seq, 'scheduled', greatest(statement_timestamp(), not_before), nextval($4::text::regclass), key, id, topic, created_at, not_before, expires, type, content_type
		FROM (SELECT * FROM {log} WHERE seq = ANY ($3::bigint[]) ORDER BY seq OFFSET 0) AS l RETURNING seq`

	mayRetireSQL    = `SELECT has_column_privilege($1::text, 'coverage', 'UPDATE') AND has_table_privilege($1::text, 'INSERT')`
	unsentParkedSQL = `SELECT coalesce(range_agg(int8range(seq, seq, '[]')), '{}')::text FROM {s}.parked
		WHERE route = $1 AND shard = $2 AND replay = 0 AND state NOT IN ('expired', 'discarded')`
)

// operateUnparked replays messages, or discards unrouted ones. No cleaner deletes them meanwhile.
func (s Schema) operateUnparked(ctx context.Context, tx pgx.Tx, op admin.Operation) (changed []int64, err error) {
	if _, err := tx.Exec(ctx, keepUncleanedSQL, s.Name(), op.Shard); err != nil {
		return nil, err
	}
	selected, err := s.selectTopics(ctx, tx, unparkedTopicsSQL, op)
	if err != nil {
		return nil, err
	}
	if op.Action == admin.Discard {
		return coverage.Discard(ctx, s.coverage(tx), op.Shard, selected)
	}
	again, first, err := coverage.Replay(ctx, s.coverage(tx), op.Shard, op.Route, selected)
	for statement, seqs := range map[string][]int64{replaySQL: again, sendFirstSQL: first} {
		if err == nil && seqs != nil {
			rows, _ := tx.Query(ctx, s.LogSQL(statement, op.Shard), op.Route, op.Shard, seqs, s.Table("parked_arrival_seq"))
			changed, err = pgx.AppendRows(changed, rows, pgx.RowTo[int64])
		}
	}
	slices.Sort(changed)
	return changed, err
}

// selectTopics runs unparkedTopicsSQL, or a narrower statement.
func (s Schema) selectTopics(ctx context.Context, tx pgx.Tx, statement string, op admin.Operation) (coverage.Selection, error) {
	var seq int64
	var topic string
	selected := coverage.Selection{}
	rows, _ := tx.Query(ctx, s.LogSQL(statement, op.Shard), op.Route, op.Shard, op.Seqs) // the rows have the error
	_, err := pgx.ForEachRow(rows, []any{&seq, &topic}, func() error { selected[seq] = topic; return nil })
	return selected, err
}

// retire keeps the outcomes of a route whose cursors are locked. A role with the privileges of an earlier
// version cannot. The route's messages then count as unrouted, as they did in that version.
func (s Schema) retire(ctx context.Context, tx pgx.Tx, route string) error {
	var may bool
	if err := tx.QueryRow(ctx, mayRetireSQL, s.Table("retention")).Scan(&may); err != nil || !may {
		return err
	}
	return coverage.Retire(ctx, s.coverage(tx), route, func(shard int) (numset.Set, error) {
		if _, err := tx.Exec(ctx, keepUncleanedSQL, s.Name(), shard); err != nil {
			return numset.Set{}, err
		}
		var text string
		if err := tx.QueryRow(ctx, s.SQL(unsentParkedSQL), route, shard).Scan(&text); err != nil {
			return numset.Set{}, err
		}
		return parseMultirange(text)
	})
}

const (
	// drawnTopicsSQL leaves out numbers that were chosen by hand. A position must not pass the sequence.
	drawnTopicsSQL = unparkedTopicsSQL + ` AND seq <= (SELECT ` + TailColumn + ` FROM {seq})`

	parkDiscardedSQL = `INSERT INTO {s}.parked (route, shard, seq, state, key, id, topic, created_at, not_before, expires, type, content_type, headers, payload)
		SELECT $1, $2, seq, 'discarded', key, id, topic, created_at, not_before, expires, type, content_type, headers, payload
		FROM (SELECT * FROM {log} WHERE seq = ANY ($3::bigint[]) ORDER BY seq OFFSET 0) AS l`

	// settleDiscardedSQL raises seen, or the discarded rows would look like new ones with used numbers.
	settleDiscardedSQL = `UPDATE {s}.cursor SET ` + revokeSQL + `, pos = $3, unsettled = $4::text::int8multirange, seen = pg_current_xact_id()
		WHERE route = $1 AND shard = $2`
	// dropAllGapsSQL follows it, because the unsettled numbers now include the gaps.
	dropAllGapsSQL = `DELETE FROM {s}.gap WHERE route = $1 AND shard = $2`
)

// discardPending discards the pending messages that are not parked. The transaction has locked the cursor.
func (s Schema) discardPending(ctx context.Context, tx pgx.Tx, op admin.Operation) ([]int64, error) {
	selected, err := s.selectTopics(ctx, tx, drawnTopicsSQL, op)
	if err != nil {
		return nil, err
	}
	pending, progress, err := coverage.DiscardPending(ctx, s.coverage(tx), op.Shard, op.Route, selected)
	if err != nil || pending == nil {
		return nil, err
	}
	problem, err := findReused(ctx, tx, s, op.Route, op.Shard, seenHereSQL)
	if err != nil {
		return nil, err
	}
	if problem != nil { // raising seen would hide it
		return nil, fmt.Errorf("%s: repair this first, as 'postrider status' describes", problem.Text)
	}
	var batch pgx.Batch
	batch.Queue(s.LogSQL(parkDiscardedSQL, op.Shard), op.Route, op.Shard, pending)
	batch.Queue(s.SQL(settleDiscardedSQL), op.Route, op.Shard, progress.Pos, formatMultirange(progress.Unsettled))
	batch.Queue(s.SQL(dropAllGapsSQL), op.Route, op.Shard)
	return pending, pgtx.SendEach(ctx, tx, &batch)
}

const (
	// revokeSQL fences a lease. lease_until stays, so no other relay takes the shard while the old one may
	// still publish. The mark keeps the old token, unlike after a takeover.
	revokeSQL = `token = gen_random_uuid()`

	unexpiredLeaseSQL = ` FROM {s}.cursor AS c LEFT JOIN {s}.mark AS m USING (route, shard) WHERE route = $1 AND shard = $2 AND lease_until > clock_timestamp()`
	isRevokedSQL      = `EXISTS (SELECT` + unexpiredLeaseSQL + ` AND m.token = $3 AND c.token <> $3)`
	revokedUntilSQL   = `SELECT max(lease_until)` + unexpiredLeaseSQL + ` AND m.token IS DISTINCT FROM c.token`
)

var errRevoked = fmt.Errorf("%w: %w", storage.ErrFenced, contract.ErrRevoked)

// RevokedUntil returns when a lease that was revoked, for example by a discard, expires. Package
// admin uses it to wait for the relays.
func (a *Admin) RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error) {
	var end pgtype.Timestamptz
	err := a.db.QueryRow(ctx, a.schema.SQL(revokedUntilSQL), route, shard).Scan(&end)
	return end.Time, err
}
