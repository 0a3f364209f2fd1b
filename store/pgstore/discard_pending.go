package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/db/pgtx"
)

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
	batch.Queue(s.sql(settleDiscardedSQL), op.Route, op.Shard, progress.Pos, formatMultirange(progress.Unsettled))
	batch.Queue(s.sql(dropAllGapsSQL), op.Route, op.Shard)
	return pending, pgtx.SendEach(ctx, tx, &batch)
}
