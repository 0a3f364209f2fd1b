package sqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/stored"
)

const (
	// readSchedulesSQL has a row without a topic if there is no schedule.
	readSchedulesSQL = `SELECT {now}, coalesce(c.topic, ''), c.id, coalesce(c.expression, ''), coalesce(c.time_zone, ''), coalesce(c.route, ''),
	c.reached, c.last_run, coalesce(c.last_local, ''), {sqlite}(SELECT file FROM pragma_database_list WHERE name = 'main'){mysql}database(){end}
	FROM (SELECT 1) AS one LEFT JOIN postrider_cron AS c ON true ORDER BY c.topic`

	declareScheduleSQL = `INSERT INTO postrider_cron (topic, id, expression, time_zone, route, reached) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
	{upsert topic} reached = CASE WHEN expression = ?3 AND time_zone = ?4 AND route <> '' THEN reached ELSE {greatest}(reached, ?6) END,
	expression = ?3, time_zone = ?4, route = ?5`
	withdrawScheduleSQL = `UPDATE postrider_cron SET route = '' WHERE topic = ?1 AND route IN (SELECT j.value FROM {texts ?2} AS j)`
	withdrawRouteSQL    = `UPDATE postrider_cron SET route = '' WHERE route = ?`

	reachTimeSQL = `UPDATE postrider_cron SET reached = ?2, last_run = ?2, last_local = ?3
	WHERE topic = ?1 AND reached < ?2 AND coalesce(last_local, '') = ?4`
	enqueueRunSQL = `INSERT INTO {sqlite}{log} (key{mysql}postrider_outbox (message_key{end}, topic, type, id, content_type, payload, headers)
	VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)`
)

// Schedules implements storage.Store.
func (s *Store) Schedules() schedules.Table { return scheduleTable{s} }

// scheduleTable implements schedules.Table.
type scheduleTable struct{ store *Store }

func (t scheduleTable) Read(ctx context.Context) ([]schedules.Row, time.Time, error) {
	all, now, err := t.store.reads.readSchedules(ctx)
	return all, now, t.wrap("read the schedules", err)
}

// readSchedules is also for Admin, which has no Store.
func (p pool) readSchedules(ctx context.Context) (all []schedules.Row, now time.Time, err error) {
	all, err = collect(ctx, p, func(scan func(...any) error, row *schedules.Row) error {
		var id []byte
		var at, reached, lastRun sql.NullInt64
		err := scan(&at, &row.Topic, &id, &row.Cron, &row.TimeZone, &row.Route, &reached, &lastRun, &row.LastLocal, &row.Database)
		copy(row.ID[:], id)
		now, row.Reached, row.LastRun = fromMicros(at), fromMicros(reached), fromMicros(lastRun)
		return err
	}, readSchedulesSQL)
	if err != nil || all[0].Topic == "" {
		return nil, now, err
	}
	return all, now, nil
}

func (t scheduleTable) Declare(ctx context.Context, rows []schedules.Row) error {
	return t.change(ctx, "save the schedules", func(ctx context.Context, tx *transaction) error {
		each := tx.batch()
		for _, r := range rows {
			each.exec(ctx, declareScheduleSQL, r.Topic, r.ID[:], r.Cron, r.TimeZone, r.Route, r.Reached.UnixMicro())
		}
		return each.flush(ctx)
	})
}

func (t scheduleTable) Withdraw(ctx context.Context, topics, routes []string) error {
	return t.change(ctx, "save that schedules were removed", func(ctx context.Context, tx *transaction) error {
		each := tx.batch()
		for _, topic := range topics {
			each.exec(ctx, withdrawScheduleSQL, topic, jsonList(routes))
		}
		return each.flush(ctx)
	})
}

func (t scheduleTable) Enqueue(ctx context.Context, runs []schedules.Run) error {
	defer t.store.silence.Break()
	return t.change(ctx, "enqueue the runs of schedules", func(ctx context.Context, tx *transaction) error {
		if _, err := t.store.engine.CheckTables(ctx, tx.tx); err != nil {
			return err
		}
		for _, run := range runs {
			if err := t.enqueue(ctx, tx, run); err != nil {
				return err
			}
		}
		return nil
	})
}

// enqueue inserts the run's message, unless another relay has been first.
func (t scheduleTable) enqueue(ctx context.Context, tx *transaction, run schedules.Run) error {
	result, err := tx.ExecContext(ctx, reachTimeSQL, run.Topic, run.At.UnixMicro(), run.Local, run.Follows)
	if err != nil {
		return err
	}
	if won, err := result.RowsAffected(); err != nil || won == 0 {
		return err
	}
	m := run.Message()
	headers, _ := json.Marshal(m.Headers) // strings cannot fail
	insert := logSQL(enqueueRunSQL, stored.Shard(m.Key, t.store.shards))
	_, err = tx.ExecContext(ctx, insert, m.Key, m.Topic, m.Type, m.ID[:], m.ContentType, m.Payload, string(headers))
	return err
}

// change commits durably, so that a crash does not repeat a run.
func (t scheduleTable) change(ctx context.Context, action string, do func(context.Context, *transaction) error) error {
	return t.wrap(action, t.store.write(ctx, AnyOrigin, true, do))
}

// wrap wraps an error, which may be nil. A missing privilege becomes schedules.ErrDenied.
func (t scheduleTable) wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	if t.store.engine.Denied(err) {
		err = fmt.Errorf("%w: %w", schedules.ErrDenied, err)
	}
	return t.store.dialect.errorf("%s: %w", action, err)
}
