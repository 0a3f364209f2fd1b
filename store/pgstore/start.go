package pgstore

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/relay"
)

const (
	startNowSQL = `UPDATE {s}.cursor SET pos = $4, started = $4, topics_from = $4, unsettled = $5::text::int8multirange,
			seen = pg_snapshot_xmax(pg_current_snapshot())
		WHERE route = $1 AND shard = $2 AND token = $3 RETURNING ctid::text`

	// missingSQL lists the numbers up to $1 that may still appear, as ranges. Up to the position of
	// the route that has read furthest, these are the numbers without an outcome on that route that
	// have no row. So the statement looks through the message table only from that position on.
	missingSQL = `WITH other AS MATERIALIZED (
			SELECT route, least(pos, $1) AS pos, unsettled FROM {s}.cursor WHERE shard = $2 AND route <> $3 ORDER BY pos DESC LIMIT 1),
		waiting AS MATERIALIZED (
			SELECT range_agg(numbers * int8range(NULL, $1, '(]')) AS numbers FROM (
				SELECT unnest(unsettled) FROM other UNION ALL
				SELECT unnest(numbers) FROM {s}.gap WHERE shard = $2 AND route = (SELECT route FROM other)) AS w (numbers)),
		there AS MATERIALIZED (
			SELECT range_agg(int8range(l.seq, l.seq, '[]')) AS numbers FROM waiting AS w CROSS JOIN LATERAL unnest(w.numbers) AS r
			CROSS JOIN LATERAL (SELECT seq FROM {log} WHERE seq >= lower(r) AND seq < upper(r) ORDER BY seq) AS l),
		known AS (SELECT greatest(coalesce((SELECT pos FROM other), 0),
			coalesce((SELECT low FROM {s}.retention WHERE shard = $2 AND low <= $1), 0)) AS upto)
		SELECT lower(r), upper(r) - 1 FROM waiting AS w CROSS JOIN there AS t
			CROSS JOIN LATERAL unnest(w.numbers - coalesce(t.numbers, '{}')) AS r
		UNION ALL SELECT before + 1, seq - 1 FROM (
			SELECT seq, lag(seq, 1, upto) OVER (ORDER BY seq) AS before FROM known
			CROSS JOIN LATERAL (SELECT seq FROM {log} WHERE seq > upto AND seq <= $1 UNION ALL SELECT $1 + 1) AS numbers) AS steps
		WHERE seq > before + 1`
)

// begin sets the position of new cursors, unless they begin with the oldest message.
func (t taker) begin(ctx context.Context, tx pgx.Tx, created map[string]*Cursor, wanted map[string]*request) error {
	if len(created) == 0 {
		return nil
	}
	var marked []string
	if err := tx.QueryRow(ctx, t.schema.sql(markedSQL), slices.Collect(maps.Keys(created)), t.shard).Scan(&marked); err != nil {
		return err
	}
	var fresh []*Cursor
	for route, c := range created {
		if !slices.Contains(marked, route) {
			c.fresh, fresh = true, append(fresh, c)
		} else if err := c.resumeDeleted(ctx, tx, wanted[route].earlier); err != nil {
			return err
		}
	}
	if fresh == nil || t.start != relay.StartNow {
		return nil
	}
	return t.startNow(ctx, tx, fresh)
}

// startNow puts new cursors after everything that has committed. Some numbers were given out but
// have not committed. They stay unsettled, because they may commit later.
func (t taker) startNow(ctx context.Context, tx pgx.Tx, cursors []*Cursor) error {
	tails, err := Tails(ctx, tx, t.schema, []int{t.shard})
	if err != nil {
		return err
	}
	pos := tails[t.shard]
	rows, err := tx.Query(ctx, t.schema.LogSQL(missingSQL, t.shard), pos, t.shard, cursors[0].claim.Route)
	if err != nil {
		return err
	}
	var missing numset.Set
	var first, last int64
	if _, err := pgx.ForEachRow(rows, []any{&first, &last}, func() error { missing.Add(first, last); return nil }); err != nil {
		return err
	}
	var batch pgx.Batch
	for _, c := range cursors {
		c.Pos, c.Unsettled, c.lastState.started, c.lastState.topicsFrom = pos, missing.Clone(), pos, pos
		batch.Queue(t.schema.sql(startNowSQL), c.claim.Route, t.shard, c.token, pos, formatMultirange(missing)).
			QueryRow(func(row pgx.Row) error { return row.Scan(&c.ctid) })
	}
	return tx.SendBatch(ctx, &batch).Close()
}
