package pgstore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

const (
	scheduleSQL = `SELECT {s}.schedule_bytes($1::pg_catalog.text, $2::pg_catalog.bytea, $3::pg_catalog.text, $4::pg_catalog.text,
		$5::pg_catalog.text::pg_catalog.json, $6::pg_catalog.text, $7::pg_catalog.timestamptz, $8::pg_catalog.timestamptz,
		$9::pg_catalog.text::pg_catalog.uuid, $10::pg_catalog.timestamptz)`

	// cancelSQL gives its answer as the number of rows, because an outbox.SQLTx cannot read any.
	cancelSQL = `SELECT 1 WHERE {s}.cancel($1::pg_catalog.text, $2::pg_catalog.text, $3::pg_catalog.text)`
)

var (
	_ outbox.Scheduler[pgx.Tx]       = Pgx{}
	_ outbox.Scheduler[*sql.Tx]      = SQL{}
	_ outbox.Scheduler[outbox.SQLTx] = AnySQL{}
	_ outbox.Scheduler[outbox.SQLTx] = DirectSQL{}
)

// Schedule implements outbox.Scheduler. The error wraps ErrNoSchema if a migration is missing.
func (p Pgx) Schedule(ctx context.Context, tx pgx.Tx, timer outbox.Timer) error {
	args, err := timerArgs(&timer)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, p.Schema.SQL(scheduleSQL), args...)
	return explainTimerCall(p.Schema, err)
}

// Cancel implements outbox.Scheduler. The error wraps ErrNoSchema if a migration is missing.
func (p Pgx) Cancel(ctx context.Context, tx pgx.Tx, topic, key, eventType string) (bool, error) {
	tag, err := tx.Exec(ctx, p.Schema.SQL(cancelSQL), topic, key, eventType)
	if err != nil {
		return false, explainTimerCall(p.Schema, err)
	}
	return tag.RowsAffected() > 0, nil
}

// Schedule implements outbox.Scheduler. The error wraps ErrNoSchema if a migration is missing.
func (s AnySQL) Schedule(ctx context.Context, tx outbox.SQLTx, timer outbox.Timer) error {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return err
	}
	args, err := timerArgs(&timer)
	if err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, s.Schema.SQL(scheduleSQL), args...)
	return explainOtherDatabase(explainTimerCall(s.Schema, err))
}

// Cancel implements outbox.Scheduler. The error wraps ErrNoSchema if a migration is missing.
func (s AnySQL) Cancel(ctx context.Context, tx outbox.SQLTx, topic, key, eventType string) (bool, error) {
	tx, err := sqltx.Plain(tx)
	if err != nil {
		return false, err
	}
	rows, err := sqltx.Affected(tx.ExecContext(ctx, s.Schema.SQL(cancelSQL), topic, key, eventType))
	return rows > 0, explainOtherDatabase(explainTimerCall(s.Schema, err))
}

// Schedule is like AnySQL.Schedule.
func (s SQL) Schedule(ctx context.Context, tx *sql.Tx, timer outbox.Timer) error {
	return AnySQL(s).Schedule(ctx, tx, timer)
}

// Cancel is like AnySQL.Cancel.
func (s SQL) Cancel(ctx context.Context, tx *sql.Tx, topic, key, eventType string) (bool, error) {
	return AnySQL(s).Cancel(ctx, tx, topic, key, eventType)
}

// Schedule is like AnySQL.Schedule.
func (s DirectSQL) Schedule(ctx context.Context, tx outbox.SQLTx, timer outbox.Timer) error {
	return AnySQL{s.Schema}.Schedule(ctx, tx, timer)
}

// Cancel is like AnySQL.Cancel.
func (s DirectSQL) Cancel(ctx context.Context, tx outbox.SQLTx, topic, key, eventType string) (bool, error) {
	return AnySQL{s.Schema}.Cancel(ctx, tx, topic, key, eventType)
}

// timerArgs returns the arguments of scheduleSQL.
func timerArgs(timer *outbox.Timer) ([]any, error) {
	args, err := messageArgs(timer.ID.String(), &timer.Message)
	return append(args, timeArg(timer.Latest)), err
}

// explainTimerCall adds the remedy to an error of scheduleSQL or cancelSQL.
func explainTimerCall(s Schema, err error) error {
	switch postgres.SQLState(err) {
	case "3F000", undefinedFunction: // no such schema, no such function
		return fmt.Errorf("%w (schema %s has no timers): %w", ErrNoSchema, s.Name(), err)
	case postgres.InsufficientPrivilege:
		return fmt.Errorf("%w; grant this role the writer's role of 'postrider migrate print --roles'", err)
	}
	return err
}
