package simulation

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

// oldSnapshot is a long report or a dump. Until it ends, the database keeps the rows that are deleted meanwhile.
// Only PostgreSQL and MySQL have one.
type oldSnapshot struct{ For time.Duration }

func (s oldSnapshot) run(w *world) {
	if w.db.snapshot == nil {
		return
	}
	from := w.now()
	end, err := w.db.snapshot()
	if !w.ok("take a snapshot", err) {
		return
	}
	w.locked(func() { w.snapshots = append(w.snapshots, span{from, w.now() + w.scale(s.For)}) })
	w.sleep(s.For)
	w.ok("end a snapshot", end())
}

// deadTimersSQL leaves the rows of an hour in which a busy application has scheduled and cancelled timers.
const deadTimersSQL = `
SELECT postrider.schedule('a', '{}'::text, n::text, 'dead', now() - random() * interval '1 hour') FROM generate_series(1, 2000) AS n;
DELETE FROM postrider.timer WHERE type = 'dead'`

func postgresSnapshot(ctx context.Context, app *pgxpool.Pool) (end func() error, err error) {
	tx, err := app.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	if err != nil {
		return nil, err
	}
	end = func() error { return tx.Rollback(ctx) }
	if _, err = tx.Exec(ctx, "SELECT 1"); err == nil {
		_, err = app.Exec(ctx, deadTimersSQL)
	}
	if err != nil {
		return nil, errors.Join(err, end())
	}
	return end, nil
}

func mysqlSnapshot(ctx context.Context, app *sql.DB) (end func() error, err error) {
	tx, err := app.BeginTx(ctx, &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true})
	if err != nil {
		return nil, err
	}
	var rows int
	if err := tx.QueryRowContext(ctx, "SELECT count(*) FROM postrider_meta").Scan(&rows); err != nil {
		return nil, errors.Join(err, tx.Rollback())
	}
	return tx.Rollback, nil
}
