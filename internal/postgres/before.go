package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
)

const (
	// nothingToCountSQL is true if the route has begun, or if there is no route yet.
	nothingToCountSQL = `SELECT EXISTS (SELECT FROM {s}.cursor WHERE route = $1) OR NOT EXISTS (SELECT FROM {s}.cursor)`

	// countSharedSQL counts the messages that both routes take. Matching a topic takes longer than
	// reading it, so the statement matches each topic only once. OFFSET 0 keeps the planner
	// from matching the topic of each row.
	// Routes that have read the same numbers share one scan.
	countSharedSQL = `WITH counted AS MATERIALIZED (
			SELECT started, pos, t.* FROM (SELECT DISTINCT started, pos FROM {s}.cursor WHERE shard = {shard} AND pos > started) AS c, LATERAL (
				SELECT topic, count(*) FROM (SELECT topic FROM {log} WHERE seq > c.started AND seq <= c.pos ORDER BY seq DESC LIMIT $2) AS l GROUP BY topic OFFSET 0) AS t
			WHERE {s}.takes_topic($1, t.topic))
		SELECT c.route, coalesce(sum(t.count) FILTER (WHERE t.topic IS NOT NULL AND {s}.takes_topic(c.topics, t.topic)), 0)::bigint
		FROM {s}.cursor AS c LEFT JOIN counted AS t USING (started, pos) WHERE c.shard = {shard} AND c.pos > c.started GROUP BY c.route ORDER BY c.route`
)

// Before returns the other routes that have already read messages with these topics, which the new
// route would read again. It returns nothing if route has already started reading. See
// storage.Store.
func Before(ctx context.Context, db DB, schema Schema, shards int, route string, topics []string) (all []storage.Predecessor, err error) {
	var nothing bool
	if err := db.QueryRow(ctx, schema.SQL(nothingToCountSQL), route).Scan(&nothing); err != nil || nothing {
		return nil, err
	}
	for shard := range shards {
		rows, err := db.Query(ctx, schema.LogSQL(countSharedSQL, shard), topics, storage.MostBefore)
		if err != nil {
			return nil, err
		}
		var p storage.Predecessor
		if _, err := pgx.ForEachRow(rows, []any{&p.Route, &p.Messages}, func() error { all = p.AddTo(all); return nil }); err != nil {
			return nil, err
		}
	}
	return all, nil
}
