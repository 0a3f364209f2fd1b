package sqlstore

import (
	"context"
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/internal/numset"
)

const (
	unparkedTopicsSQL = `SELECT seq, id, topic FROM {log} AS l WHERE seq {in ?3}` + notErasedSQL + `
	AND NOT EXISTS (SELECT 1 FROM postrider_parked AS p {index PRIMARY} WHERE p.route = ?1 AND p.shard = ?2 AND p.seq = l.seq)`

	// nextReplaySQL makes a number for a replay that no other replay has. A failover may set the
	// counter back, but not the clock.
	nextReplaySQL = `INSERT INTO postrider_meta (name, value) VALUES ('replays', {sqlite}1{mysql}{now}{end})
	{upsert name} value = {sqlite}value + 1{mysql}greatest(value + 1, {now}){end}`

	parkCopySQL = `INSERT INTO postrider_parked (route, shard, seq, key, attempts, error, changed_at,
		id, topic, type, payload, content_type, headers, not_before, created_at, state, due, replay, expires)
	SELECT ?1, ?2, seq, key, 0, '', {now}, id, topic, type, payload, content_type, headers, not_before, created_at, `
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
