package pgstore

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/store/internal/backlog"
)

// windowTopicsSQL counts the topics in the windows of one shard. ORDER BY makes the planner look
// each window up in the index.
const windowTopicsSQL = `SELECT w.shard, w.route, l.topic::text, count(*)
	FROM unnest($1::int[], $2::int[], $3::bigint[], $4::bigint[]) AS w (shard, route, first, last)
	CROSS JOIN LATERAL (SELECT topic FROM {log} WHERE seq >= w.first AND seq <= w.last ORDER BY seq) AS l
	WHERE w.shard = {shard} GROUP BY 1, 2, 3`

// countBacklog makes Pending of the routes count only their own messages. It takes one statement, so
// that one time limit covers it.
func countBacklog(ctx context.Context, tx pgx.Tx, schema Schema, routes []admin.RouteStatus) error {
	return backlog.Count(routes, func(windows []backlog.Window, found func(int, int, string, int64)) error {
		var shards, owners []int
		var firsts, lasts []int64
		for _, w := range windows {
			shards, owners, firsts, lasts = append(shards, w.Shard), append(owners, w.Route), append(firsts, w.First), append(lasts, w.Last)
		}
		// Shards without a window are named, too. So the connection prepares few different statements.
		var parts []string
		for shard := range slices.Max(shards) + 1 {
			parts = append(parts, schema.LogSQL(windowTopicsSQL, shard))
		}
		rows, err := tx.Query(ctx, strings.Join(parts, " UNION ALL "), shards, owners, firsts, lasts)
		if err != nil {
			return err
		}
		var shard, route int
		var topic string
		var n int64
		_, err = pgx.ForEachRow(rows, []any{&shard, &route, &topic, &n}, func() error { found(shard, route, topic, n); return nil })
		return err
	})
}
