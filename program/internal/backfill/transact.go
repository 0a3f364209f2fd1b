package backfill

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// settingsSQL makes the text of a key the same in every session. It also keeps each page on the
// primary key's index whatever the statistics say, and fails rather than miss rows that a policy hides.
const settingsSQL = `SET LOCAL search_path = pg_catalog, pg_temp; SET LOCAL row_security = off;
	SET LOCAL DateStyle = 'ISO, YMD'; SET LOCAL IntervalStyle = postgres; SET LOCAL TimeZone = 'UTC';
	SET LOCAL extra_float_digits = 3; SET LOCAL bytea_output = hex; SET LOCAL lc_monetary = 'C';
	SET LOCAL enable_sort = off; SET LOCAL enable_incremental_sort = off;
	SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off; SET LOCAL jit = off`

// lockWaitSQL ends each wait for a lock long before an application's transaction looks for a
// deadlock. The holder of a row may itself wait for our lock on the table, as TRUNCATE does.
const lockWaitSQL = `SELECT set_config('lock_timeout',
	greatest(1, least(100, date_part('epoch', current_setting('deadlock_timeout')::interval) * 1000 / 10))::int::text, true)`

// PostgreSQL documentation, "Error Codes".
const (
	lockNotAvailable     = "55P03"
	deadlockDetected     = "40P01"
	serializationFailure = "40001" // a row has moved to another partition
	queryCanceled        = "57014"
)

const (
	firstPause, longestPause = 5 * time.Millisecond, time.Second
	// quietWait is how long a wait lasts before it is reported.
	quietWait = time.Second
)

// transact runs work in a transaction. After a conflict with another transaction it runs it again.
func (t *Table) transact(ctx context.Context, work func(pgx.Tx) error) error {
	mode := pgtx.Write.With(settingsSQL).With(lockWaitSQL)
	began, wasCanceled := time.Now(), false
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		err := pgtx.Run(ctx, t.db, mode, pgtx.Patience, work)
		failure, ok := errors.AsType[*pgconn.PgError](err)
		if !ok {
			return err
		}
		switch failure.Code {
		case lockNotAvailable, deadlockDetected, serializationFailure:
		case queryCanceled: // also a lock timeout that fires just as the lock is granted
			if wasCanceled {
				return err
			}
		default:
			return err
		}
		wasCanceled = failure.Code == queryCanceled
		if time.Since(began) > quietWait {
			what := "the outbox tables"
			if wait, ok := errors.AsType[*waitError](err); ok {
				what = wait.what
			}
			t.waiting(what)
		}
		if !backoff.Pause(ctx, pause) {
			return ctx.Err()
		}
	}
}

// waitError is the error of a statement that can wait for a lock.
type waitError struct {
	error
	what string
}

func (w *waitError) Unwrap() error { return w.error }

func waitingFor(what string, err error) error {
	if err == nil {
		return nil
	}
	return &waitError{err, what}
}
