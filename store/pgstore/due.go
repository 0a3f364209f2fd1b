package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// dueSoonSQL jumps through the index, and reads only the first row of each route and shard. ORDER BY
// and LIMIT make sure of that, whatever number of rows the planner expects. Routes without such rows cost nothing.
const dueSoonSQL = `WITH RECURSIVE earliest AS (
		(SELECT route, shard, due_at FROM {s}.parked WHERE due_at IS NOT NULL ORDER BY route, shard, due_at LIMIT 1)
		UNION ALL SELECT next.* FROM earliest AS e CROSS JOIN LATERAL (SELECT route, shard, due_at FROM {s}.parked
			WHERE due_at IS NOT NULL AND (route, shard) > (e.route, e.shard) ORDER BY route, shard, due_at LIMIT 1) AS next)
	SELECT route, shard FROM earliest WHERE due_at <= statement_timestamp() + $1::bigint * interval '1 microsecond'`

// RouteShard names one shard of one route. Applications do not need it.
type RouteShard struct {
	Route string
	Shard int
}

// DueSoon reports, for each of the given shards, whether parked messages are due, or will be due
// within the given time. The server's clock decides. One statement reads one row of each shard.
// Applications do not need it.
func DueSoon(ctx context.Context, db Querier, schema Schema, of []RouteShard, within time.Duration) ([]bool, error) {
	rows, err := db.Query(ctx, schema.sql(dueSoonSQL), within.Microseconds())
	if err != nil {
		return nil, fmt.Errorf("find parked messages that are due: %w", err)
	}
	found := map[RouteShard]bool{}
	var at RouteShard
	if _, err := pgx.ForEachRow(rows, []any{&at.Route, &at.Shard}, func() error { found[at] = true; return nil }); err != nil {
		return nil, fmt.Errorf("find parked messages that are due: %w", err)
	}
	due := make([]bool, len(of))
	for i, at := range of {
		due[i] = found[at]
	}
	return due, nil
}
