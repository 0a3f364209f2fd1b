package pgstore

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/store/internal/backlog"
)

// windowTopicsSQL counts the topics in the windows of one shard. ORDER BY makes the planner look
// each window up in the index.
const windowTopicsSQL = `SELECT w.shard, w.route, l.topic::text, count(*), min(l.created_at) FILTER (WHERE isfinite(l.created_at))
	FROM unnest($1::int[], $2::int[], $3::bigint[], $4::bigint[]) AS w (shard, route, first, last)
	CROSS JOIN LATERAL (SELECT topic, created_at FROM {log} WHERE seq >= w.first AND seq <= w.last ORDER BY seq) AS l
	WHERE w.shard = {shard} GROUP BY 1, 2, 3`

// unsettledSQL returns the numbers that routes have read past without an outcome. Those of a
// transaction that stays open move from the cursor to the table gap.
const unsettledSQL = `SELECT route, shard, ((unsettled + coalesce(g.numbers, '{}')) * int8multirange(int8range(1, least(pos, $2) + 1)))::text
	FROM {s}.cursor LEFT JOIN (SELECT route, shard, range_agg(r) AS numbers FROM {s}.gap, unnest(numbers) AS r GROUP BY route, shard) AS g USING (route, shard)
	WHERE route = ANY ($1) AND (NOT isempty(unsettled) OR g.numbers IS NOT NULL) ORDER BY shard`

// countUnsettled adds the gaps to Unsettled of the routes' shards. Of these numbers, it makes Pending
// and OldestPending cover exactly the committed messages of the route's topics.
func countUnsettled(ctx context.Context, tx pgx.Tx, schema Schema, routes []admin.RouteStatus) error {
	names, index := make([]string, len(routes)), map[string]int{}
	for i := range routes {
		names[i], index[routes[i].Name] = routes[i].Name, i
	}
	rows, err := tx.Query(ctx, schema.sql(unsettledSQL), names, int64(maxNumber))
	if err != nil {
		return err
	}
	unsettled := map[int][]backlog.Window{}
	var name, text string
	var shard int
	if _, err := pgx.ForEachRow(rows, []any{&name, &shard, &text}, func() error {
		numbers, err := parseMultirange(text)
		i := index[name]
		at := slices.IndexFunc(routes[i].Shards, func(s admin.ShardStatus) bool { return s.Shard == shard })
		if err != nil || at < 0 { // outside a snapshot, the cursor may be new
			return err
		}
		s := &routes[i].Shards[at]
		routes[i].Pending += numbers.Len() - s.Unsettled
		s.Unsettled = numbers.Len()
		for _, r := range numbers.Ranges() {
			unsettled[i] = append(unsettled[i], backlog.Window{Shard: shard, First: r.First, Last: r.Last})
		}
		return nil
	}); err != nil {
		return err
	}
	return backlog.CountUnsettled(routes, unsettled, windowReader(ctx, tx, schema))
}

// countBacklog makes Pending of the routes count only their own unread messages.
func countBacklog(ctx context.Context, tx pgx.Tx, schema Schema, routes []admin.RouteStatus) error {
	return backlog.Count(routes, func(windows []backlog.Window, found func(int, int, string, int64)) error {
		return windowReader(ctx, tx, schema)(windows, func(shard, route int, topic string, n int64, _ time.Time) { found(shard, route, topic, n) })
	})
}

// windowReader reads all windows in one statement, so that one time limit covers it.
func windowReader(ctx context.Context, tx pgx.Tx, schema Schema) backlog.AgeReader {
	return func(windows []backlog.Window, found func(int, int, string, int64, time.Time)) error {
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
		var oldest *time.Time
		_, err = pgx.ForEachRow(rows, []any{&shard, &route, &topic, &n, &oldest}, func() error {
			found(shard, route, topic, n, valueOrZero(oldest))
			return nil
		})
		return err
	}
}
