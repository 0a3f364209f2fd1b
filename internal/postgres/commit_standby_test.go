package postgres_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// standbyFixture is a server whose synchronous standby is away. Only the commits of waitingPool wait for it.
type standbyFixture struct {
	url      string
	observer *pgxpool.Pool
}

func newStandbyFixture(t *testing.T) standbyFixture {
	url := pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local").URL("postgres")
	f := standbyFixture{url, mustAnswer[*pgxpool.Pool](t)(pgxpool.New(t.Context(), url))}
	t.Cleanup(f.observer.Close)
	mustAnswer[bool](t)(postgres.MigrateInbox(t.Context(), f.observer, postgres.Options{}))
	return f
}

// waitingPool has one connection, whose session has the name of the test.
func (f standbyFixture) waitingPool(t *testing.T) (*pgxpool.Pool, *pgx.Conn) {
	config := mustAnswer[*pgxpool.Config](t)(pgxpool.ParseConfig(f.url + "&pool_max_conns=1&synchronous_commit=on"))
	config.ConnConfig.RuntimeParams["application_name"] = sessionName(t)
	pool := mustAnswer[*pgxpool.Pool](t)(pgxpool.NewWithConfig(t.Context(), config))
	t.Cleanup(pool.Close)
	conn := mustAnswer[*pgxpool.Conn](t)(pool.Acquire(t.Context()))
	defer conn.Release()
	return pool, conn.Conn()
}

func sessionName(t *testing.T) string {
	_, name, _ := strings.Cut(t.Name(), "/")
	return name
}

// sessionsThatWait counts the test's sessions with this wait event.
func (f standbyFixture) sessionsThatWait(t *testing.T, event string) (n int) {
	t.Helper()
	const countSQL = `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event = $2`
	if err := f.observer.QueryRow(t.Context(), countSQL, sessionName(t), event).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func (f standbyFixture) await(t *testing.T, event string, sessions int) {
	t.Helper()
	for end := time.Now().Add(time.Minute); f.sessionsThatWait(t, event) != sessions; <-time.After(5 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("the number of sessions in %s does not become %d", event, sessions)
		}
	}
}

// committers run a statement in each kind of transaction that we commit.
var committers = map[string]func(t *testing.T, ctx context.Context, pool *pgxpool.Pool, statement string) error{
	"own": func(_ *testing.T, ctx context.Context, pool *pgxpool.Pool, statement string) error {
		return pgtx.Run(ctx, pool, pgtx.Write, pgtx.Patience, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, statement)
			return err
		})
	},
	"handler": func(_ *testing.T, ctx context.Context, pool *pgxpool.Pool, statement string) error {
		return inbox.Once(pgstore.Inbox{DB: pool}, "billing", func(ctx context.Context, tx pgx.Tx, _ outbox.Message) error {
			_, err := tx.Exec(ctx, statement)
			return err
		})(ctx, outbox.Message{ID: uuid.New()})
	},
	"database/sql": func(t *testing.T, ctx context.Context, pool *pgxpool.Pool, statement string) error {
		db := stdlib.OpenDBFromPool(pool)
		t.Cleanup(func() { _ = db.Close() })
		return inbox.Once(pgstore.SQLInbox{DB: db}, "billing", func(ctx context.Context, tx *sql.Tx, _ outbox.Message) error {
			_, err := tx.ExecContext(ctx, statement)
			return err
		})(ctx, outbox.Message{ID: uuid.New()})
	},
}

func TestACommitThatWaitsForAStandbyIsNotCancelled(t *testing.T) {
	t.Parallel()
	f := newStandbyFixture(t)
	const writeSQL = `INSERT INTO postrider.inbox (consumer, id) VALUES ('effect', gen_random_uuid())`

	for name, commit := range committers {
		for _, cause := range []string{"context", "socket"} {
			t.Run(name+", "+cause, func(t *testing.T) {
				pool, conn := f.waitingPool(t)
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				result := make(chan error, 1)
				go func() { result <- commit(t, ctx, pool, writeSQL) }()
				f.await(t, "SyncRep", 1)
				if cause == "context" {
					cancel()
				} else {
					_ = conn.PgConn().Conn().Close() // as Watchful does
				}
				if err := <-result; err == nil {
					t.Error("the commit reports success")
				}
				<-conn.PgConn().CleanupDone() // the server has taken any cancel request
				if f.sessionsThatWait(t, "SyncRep") != 1 {
					t.Error("the commit no longer waits for the standby")
				}
			})
		}

		t.Run(name+", a later statement can be cancelled", func(t *testing.T) {
			pool, _ := f.waitingPool(t)
			if err := commit(t, t.Context(), pool, writeSQL+`; SET LOCAL synchronous_commit = local`); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			result := make(chan error, 1)
			go func() { result <- commit(t, ctx, pool, `SELECT pg_sleep(3600)`) }()
			f.await(t, "PgSleep", 1)
			cancel()
			<-result
			f.await(t, "PgSleep", 0)
		})
	}

	t.Run("the record of a handler without a transaction", func(t *testing.T) {
		pool, conn := f.waitingPool(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		ids, result := []uuid.UUID{uuid.New(), uuid.New()}, make(chan error, 1)
		go func() { result <- pgstore.Inbox{DB: pool}.RecordAll(ctx, "mail", ids) }()
		f.await(t, "SyncRep", 1)
		cancel()
		if err := <-result; err == nil {
			t.Error("the record reports success")
		}
		<-conn.PgConn().CleanupDone()
		for _, id := range ids {
			known, err := sideeffect.NewRecords(pgstore.Inbox{DB: f.observer}).Known(t.Context(), "mail", id)
			if !errors.Is(err, contract.ErrRecordHeld) {
				t.Fatalf("the record no longer waits for the standby: %t, %v", known, err)
			}
			if id == ids[0] && !strings.Contains(err.Error(), "synchronous standby") {
				t.Errorf("the error does not name the cause: %v", err)
			}
		}
	})

	t.Run("bookkeeping leaves no session behind", func(t *testing.T) {
		pool, _ := f.waitingPool(t)
		ctx, cancel := context.WithCancel(t.Context())
		result := make(chan error, 1)
		go func() {
			result <- pgtx.Run(ctx, pool, pgtx.Bookkeeping.With(writeSQL), pgtx.Patience, func(pgx.Tx) error { return nil })
		}()
		f.await(t, "SyncRep", 1)
		cancel()
		<-result
		f.await(t, "SyncRep", 0)
	})

	t.Run("nobody is told to end it", func(t *testing.T) {
		pool, _ := f.waitingPool(t)
		ctx, cancel := context.WithCancel(contract.WithNoWait(t.Context()))
		id := uuid.New()
		record := func(store pgstore.Inbox) error {
			return store.InTx(ctx, func(tx pgx.Tx) error {
				_, err := store.Record(ctx, tx, "billing", id)
				return err
			})
		}
		result := make(chan error, 1)
		go func() { result <- record(pgstore.Inbox{DB: pool}) }()
		f.await(t, "SyncRep", 1)
		err := record(pgstore.Inbox{DB: f.observer})
		if err == nil || !strings.Contains(err.Error(), "synchronous standby") || strings.Contains(err.Error(), "pg_terminate_backend") {
			t.Errorf("another attempt: %v", err)
		}
		cancel()
		<-result
	})
}
