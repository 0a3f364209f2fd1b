package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/schedules"
)

const (
	// readSchedulesSQL has a row without a topic if there is no schedule.
	readSchedulesSQL = `SELECT now(), coalesce(c.topic, ''), c.id, coalesce(c.expression, ''), coalesce(c.time_zone, ''), coalesce(c.route, ''),
		coalesce(c.reached, now()), c.last_run, coalesce(c.last_local, ''), current_database()::text
		FROM (SELECT) AS one LEFT JOIN {s}.cron AS c ON true ORDER BY c.topic`

	declareSchedulesSQL = `INSERT INTO {s}.cron AS c (topic, id, expression, time_zone, route, reached)
		SELECT * FROM unnest($1::text[], $2::uuid[], $3::text[], $4::text[], $5::text[], $6::timestamptz[])
		ON CONFLICT (topic) DO UPDATE SET expression = excluded.expression, time_zone = excluded.time_zone, route = excluded.route,
		reached = CASE WHEN (c.expression, c.time_zone) = (excluded.expression, excluded.time_zone) AND c.route <> '' THEN c.reached
			ELSE greatest(c.reached, excluded.reached) END`

	// withdrawSchedulesSQL locks the rows in the same order as the other statements.
	withdrawSchedulesSQL = `UPDATE {s}.cron SET route = '' WHERE topic IN (
		SELECT topic FROM {s}.cron WHERE topic = ANY ($1::text[]) AND route = ANY ($2::text[]) ORDER BY topic FOR UPDATE)`

	// enqueueRunsSQL locks the rows in that order too.
	enqueueRunsSQL = `WITH due AS (
			SELECT run.* FROM unnest($1::text[], $2::text[], $3::timestamptz[], $4::uuid[], $5::text[], $6::text[])
				AS run (topic, type, run_at, id, local, follows)
			JOIN {s}.cron AS c ON c.topic = run.topic COLLATE "C" AND c.reached < run.run_at AND coalesce(c.last_local, '') = run.follows
			ORDER BY c.topic FOR UPDATE OF c
		), won AS (UPDATE {s}.cron AS c SET last_local = due.local FROM due WHERE c.topic = due.topic COLLATE "C" RETURNING due.*)
		SELECT {s}.cron_enqueue(topic, type, run_at, id) FROM won`
)

// Schedules returns the table of schedules. The result has an internal type.
func Schedules(db DB, schema Schema) schedules.Table { return scheduleTable{db, schema} }

type scheduleTable struct {
	db     DB
	schema Schema
}

func (t scheduleTable) Read(ctx context.Context) (all []schedules.Row, now time.Time, err error) {
	var row schedules.Row
	var lastRun *time.Time
	rows, _ := t.db.Query(ctx, t.schema.SQL(readSchedulesSQL)) // ForEachRow returns the error
	columns := []any{&now, &row.Topic, &row.ID, &row.Cron, &row.TimeZone, &row.Route, &row.Reached, &lastRun, &row.LastLocal, &row.Database}
	_, err = pgx.ForEachRow(rows, columns, func() error {
		row.Database += "." + t.schema.Name() // a schema can be a copy too
		row.LastRun = time.Time{}
		if lastRun != nil {
			row.LastRun = *lastRun
		}
		if row.Topic != "" {
			all = append(all, row)
		}
		return nil
	})
	return all, now, scheduleError("read the schedules", err)
}

func (t scheduleTable) Declare(ctx context.Context, rows []schedules.Row) error {
	var topics, ids, expressions, zones, routes []string
	var reached []time.Time
	for _, r := range rows {
		topics, ids, routes = append(topics, r.Topic), append(ids, r.ID.String()), append(routes, r.Route)
		expressions, zones, reached = append(expressions, r.Cron), append(zones, r.TimeZone), append(reached, r.Reached)
	}
	return t.change(ctx, "save the schedules", declareSchedulesSQL, topics, ids, expressions, zones, routes, reached)
}

func (t scheduleTable) Withdraw(ctx context.Context, topics, routes []string) error {
	return t.change(ctx, "save that schedules were removed", withdrawSchedulesSQL, topics, routes)
}

func (t scheduleTable) Enqueue(ctx context.Context, runs []schedules.Run) error {
	var topics, types, ids, locals, follows []string
	var times []time.Time
	for _, run := range runs {
		topics, types, ids = append(topics, run.Topic), append(types, run.Type), append(ids, run.ID.String())
		times, locals, follows = append(times, run.At), append(locals, run.Local), append(follows, run.Follows)
	}
	return t.change(ctx, "enqueue the runs of schedules", enqueueRunsSQL, topics, types, times, ids, locals, follows)
}

// change commits a statement durably, so that a crash does not repeat a run.
//
// The server has no limit for a client that stops within a request, and its row locks would stop the schedules of all
// relays. A simple query begins only when it has arrived as a whole. pgx quotes its arguments only with
// standard_conforming_strings, which ownNamesSQL sets.
func (t scheduleTable) change(ctx context.Context, action, sql string, args ...any) error {
	return scheduleError(action, pgtx.Run(ctx, t.db, pgtx.Write.With(durableSQL).With(ownNamesSQL), pgtx.Patience, func(tx pgx.Tx) error {
		if err := refuseSubscriber(ctx, tx, t.schema, "cron"); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, t.schema.SQL(sql), append([]any{pgx.QueryExecModeSimpleProtocol}, args...)...)
		return err
	}))
}

// scheduleError wraps an error, which may be nil. A missing privilege becomes schedules.ErrDenied.
func scheduleError(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case SQLState(err) == InsufficientPrivilege:
		return fmt.Errorf("%s: %w: %w", action, schedules.ErrDenied, err)
	}
	return fmt.Errorf("%s: %w", action, err)
}
