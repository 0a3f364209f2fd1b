package poll_test

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/testkit/timertest"
	"github.com/postrider/postrider/store/pgstore"
)

// timerStore returns the parts of a store that do not depend on the application's driver.
func timerStore[Tx any](t *testing.T, o testOutbox) timertest.Store[Tx] {
	pool, schema := o.pool, o.schema
	store, err := poll.New(poll.Config{Pool: pool, Schema: schema})
	if err != nil {
		t.Fatal(err)
	}
	return timertest.Store[Tx]{
		Relay: store,
		Admin: postgres.NewAdmin(pool, schema),
		Age: func(d time.Duration) error {
			_, err := pool.Exec(t.Context(), `UPDATE `+schema.Table("timer")+` SET created_at = created_at - $1::interval`, d)
			return err
		},
	}
}

func TestTimersWithPgx(t *testing.T) {
	t.Parallel()
	timertest.Run(t, timertest.Options{}, func(t *testing.T) timertest.Store[pgx.Tx] {
		ctx := context.WithoutCancel(t.Context())
		o := clonedOutbox(t, 3)
		s := timerStore[pgx.Tx](t, o)
		s.Inserter = pgstore.Pgx{Schema: o.schema}
		s.Begin = func() (pgx.Tx, error) { return o.pool.Begin(ctx) }
		s.Commit = func(tx pgx.Tx) error { return tx.Commit(ctx) }
		s.Rollback = func(tx pgx.Tx) error { return tx.Rollback(ctx) }
		return s
	})
}

func TestTimersWithSQL(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	timertest.Run(t, timertest.Options{}, func(t *testing.T) timertest.Store[*sql.Tx] {
		o := clonedOutbox(t, 3)
		db := stdlib.OpenDBFromPool(o.pool)
		t.Cleanup(func() { _ = db.Close() })
		s := timerStore[*sql.Tx](t, o)
		s.Inserter = pgstore.SQL{Schema: o.schema}
		s.Begin, s.Commit, s.Rollback = db.Begin, (*sql.Tx).Commit, (*sql.Tx).Rollback
		return s
	})
}
