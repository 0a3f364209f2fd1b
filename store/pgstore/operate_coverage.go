package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/numset"
)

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
		if err := tx.QueryRow(ctx, s.sql(unsentParkedSQL), route, shard).Scan(&text); err != nil {
			return numset.Set{}, err
		}
		return parseMultirange(text)
	})
}
