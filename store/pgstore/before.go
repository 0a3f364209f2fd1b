package pgstore

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/adopted"
	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/relay"
)

const (
	begunSQL = `SELECT EXISTS (SELECT FROM {s}.cursor WHERE route = $1)`
	// nothingToCountSQL is also true if there is no route yet.
	nothingToCountSQL = begunSQL + ` OR NOT EXISTS (SELECT FROM {s}.cursor)`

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

	// lockCursorsSQL waits for a relay that is taking a shard at this moment.
	lockCursorsSQL = `SELECT CASE WHEN lease_until > clock_timestamp() THEN owner ELSE '' END FROM {s}.cursor WHERE route = $1 ORDER BY shard FOR UPDATE`
	isPausedSQL    = `SELECT EXISTS (SELECT FROM {s}.route WHERE name = $1 AND paused_at IS NOT NULL)`
)

// moveRouteSQL gives everything of one route to another. The new tokens fence relays that still
// use the old name.
var moveRouteSQL = []string{
	`DELETE FROM {s}.mark WHERE route = $1 AND route <> $2`, // left by cursors that were deleted by hand
	`UPDATE {s}.parked SET route = $1 WHERE route = $2`, `UPDATE {s}.gap SET route = $1 WHERE route = $2`, `UPDATE {s}.mark SET route = $1 WHERE route = $2`,
	`UPDATE {s}.cursor SET route = $1, token = gen_random_uuid() WHERE route = $2`,
}

// Before returns the other routes that have already read messages with these topics, which the new
// route would read again. It returns nothing if route has already started reading. See
// relay.Store. Applications do not need it.
func Before(ctx context.Context, db DB, schema Schema, shards int, route string, topics []string) (all []relay.Predecessor, err error) {
	var nothing bool
	if err := db.QueryRow(ctx, schema.sql(nothingToCountSQL), route).Scan(&nothing); err != nil || nothing {
		return nil, err
	}
	for shard := range shards {
		rows, err := db.Query(ctx, schema.LogSQL(countSharedSQL, shard), topics, relay.MostBefore)
		if err != nil {
			return nil, err
		}
		var p relay.Predecessor
		if _, err := pgx.ForEachRow(rows, []any{&p.Route, &p.Messages}, func() error { all = p.AddTo(all); return nil }); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Continue moves all stored state of the old route, from, to the new one, route. moved is false if
// the new route has already started reading, or if the old one does not exist. The error wraps
// relay.ErrHeld while the old route is paused or a relay serves it. See relay.Store.
// Applications do not need it.
func Continue(ctx context.Context, db DB, schema Schema, route, from string) (moved bool, err error) {
	err = schema.takeOver(ctx, db, RouteShard{Route: from, Shard: allShards}, pgtx.Patience, func(tx pgx.Tx) error {
		if err := pgtx.FitLeases(ctx, tx, schema.Table("cursor")); err != nil {
			return err
		}
		moved, err = continueRoute(ctx, tx, schema, route, from)
		return err
	})
	if err != nil {
		return false, fmt.Errorf("route %s continues %s: %w", route, from, err)
	}
	return moved, nil
}

func continueRoute(ctx context.Context, tx pgx.Tx, schema Schema, route, from string) (bool, error) {
	var yes bool
	if err := tx.QueryRow(ctx, schema.sql(begunSQL), route).Scan(&yes); err != nil || yes {
		return false, err
	}
	rows, err := tx.Query(ctx, schema.sql(lockCursorsSQL), from)
	if err != nil {
		return false, err
	}
	owners, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil || len(owners) == 0 {
		return false, err
	}
	table, err := adopted.OfRoute(ctx, tx, schema.Name(), from)
	if err != nil {
		return false, err
	}
	if table != nil { // its record has the route's name, and a relay may not change the record
		return false, fmt.Errorf("it sends the rows of the adopted table %s, so it must keep its name", table.Source)
	}
	var owner string
	if err := tx.QueryRow(ctx, schema.sql(servedBySQL), from).Scan(&owner); err != nil && !errors.Is(err, pgx.ErrNoRows) {
		return false, err
	}
	for _, o := range append(owners, owner) {
		if o != "" {
			return false, fmt.Errorf("relay %s still serves it: %w", o, relay.ErrHeld)
		}
	}
	if err := tx.QueryRow(ctx, schema.sql(isPausedSQL), from).Scan(&yes); err != nil {
		return false, err
	}
	if yes {
		return false, fmt.Errorf("it is paused: %w", relay.ErrHeld)
	}
	for _, statement := range moveRouteSQL {
		if _, err := tx.Exec(ctx, schema.sql(statement), route, from); err != nil {
			return false, err
		}
	}
	return true, nil
}
