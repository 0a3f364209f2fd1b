package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/internal/db/schedules"
)

const (
	// readSchedulesSQL has a row without a topic if there is no schedule.
	readSchedulesSQL = `SELECT now(), coalesce(c.topic, ''), c.id, coalesce(c.expression, ''), coalesce(c.time_zone, ''), coalesce(c.route, ''),
		coalesce(c.reached, now()), c.last_run FROM (SELECT) AS one LEFT JOIN {s}.cron AS c ON true ORDER BY c.topic`

	declareScheduleSQL = `INSERT INTO {s}.cron AS c (topic, id, expression, time_zone, route, reached) VALUES ($1, $2, $3, $4, $5, $6)
		ON CONFLICT (topic) DO UPDATE SET expression = $3, time_zone = $4, route = $5,
		reached = CASE WHEN (c.expression, c.time_zone) = ($3, $4) THEN c.reached ELSE greatest(c.reached, $6) END`
	withdrawScheduleSQL = `UPDATE {s}.cron SET route = '' WHERE topic = $1 AND route = ANY ($2)`
	enqueueRunSQL       = `SELECT {s}.cron_enqueue($1, $2, $3, $4)`
)

// Schedules returns the table of schedules. The result has an internal type. Applications do not need it.
func Schedules(db DB, schema Schema) schedules.Table { return scheduleTable{db, schema} }

type scheduleTable struct {
	db     DB
	schema Schema
}

func (t scheduleTable) Read(ctx context.Context) (all []schedules.Row, now time.Time, err error) {
	var row schedules.Row
	var lastRun *time.Time
	rows, _ := t.db.Query(ctx, t.schema.sql(readSchedulesSQL)) // ForEachRow returns the error
	_, err = pgx.ForEachRow(rows, []any{&now, &row.Topic, &row.ID, &row.Cron, &row.TimeZone, &row.Route, &row.Reached, &lastRun}, func() error {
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
	var batch pgx.Batch
	for _, r := range rows {
		batch.Queue(t.schema.sql(declareScheduleSQL), r.Topic, r.ID, r.Cron, r.TimeZone, r.Route, r.Reached)
	}
	return t.change(ctx, "save the schedules", &batch)
}

func (t scheduleTable) Withdraw(ctx context.Context, topics, routes []string) error {
	var batch pgx.Batch
	for _, topic := range topics {
		batch.Queue(t.schema.sql(withdrawScheduleSQL), topic, routes)
	}
	return t.change(ctx, "save that schedules were removed", &batch)
}

func (t scheduleTable) Enqueue(ctx context.Context, runs []schedules.Run) error {
	var batch pgx.Batch
	for _, run := range runs {
		batch.Queue(t.schema.sql(enqueueRunSQL), run.Topic, run.Type, run.At, run.ID)
	}
	return t.change(ctx, "enqueue the runs of schedules", &batch)
}

// change commits the batch durably, so that a crash does not repeat a run.
func (t scheduleTable) change(ctx context.Context, action string, batch *pgx.Batch) error {
	return scheduleError(action, pgtx.Run(ctx, t.db, pgtx.Write.With(durableSQL), pgtx.Patience, func(tx pgx.Tx) error {
		return tx.SendBatch(ctx, batch).Close()
	}))
}

// scheduleError wraps an error, which may be nil. A missing privilege becomes schedules.ErrDenied.
func scheduleError(action string, err error) error {
	switch {
	case err == nil:
		return nil
	case sqlState(err) == insufficientPrivilege:
		return fmt.Errorf("%s: %w: %w", action, schedules.ErrDenied, err)
	}
	return fmt.Errorf("%s: %w", action, err)
}
