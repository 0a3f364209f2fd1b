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
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// unrecorded is an inbox that needs no table.
type unrecorded[Tx any] struct{ inbox.Store[Tx] }

func (unrecorded[Tx]) Record(context.Context, Tx, string, uuid.UUID) (bool, error) { return true, nil }

// runHandler runs fn as a route's handler. It repeats a connect that a busy machine has made too slow.
func runHandler[Tx any](t *testing.T, store inbox.Store[Tx], fn func(context.Context, Tx) error) (err error) {
	began := false
	p := inbox.New(unrecorded[Tx]{store}, "billing", inbox.Options{}).Publisher(func(ctx context.Context, tx Tx, _ outbox.Message) error {
		began = true
		return fn(ctx, tx)
	})
	for try := 0; try < 50 && !began; try++ {
		err = p.Publish(t.Context(), []outbox.Message{{ID: uuid.New(), Topic: "orders"}})[0].Err
	}
	return err
}

func wantSilent(t *testing.T, err error) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), "has not answered") && !pgconn.Timeout(err) {
		t.Errorf("got %v, want an error about a silent server", err)
	}
}

func TestWatchfulDoesNotLimitHandlers(t *testing.T) {
	t.Parallel()
	const slow = "SELECT pg_sleep(0.8)"
	for name, handle := range map[string]func(*testing.T, *pgxpool.Pool) error{
		"pgx": func(t *testing.T, pool *pgxpool.Pool) error {
			return runHandler(t, pgstore.Inbox{DB: pool}, func(ctx context.Context, tx pgx.Tx) error {
				_, err := tx.Exec(ctx, slow)
				return err
			})
		},
		"sql": func(t *testing.T, pool *pgxpool.Pool) error {
			db := stdlib.OpenDBFromPool(pool)
			defer db.Close()
			return runHandler(t, pgstore.SQLInbox{DB: db}, func(ctx context.Context, tx *sql.Tx) error {
				_, err := tx.ExecContext(ctx, slow)
				return err
			})
		},
		"lock not available": func(t *testing.T, pool *pgxpool.Pool) error {
			return runHandler(t, pgstore.Inbox{DB: pool}, func(ctx context.Context, tx pgx.Tx) error {
				_, _ = tx.Exec(ctx, "SAVEPOINT s; DO 'BEGIN RAISE lock_not_available; END'")
				_, err := tx.Exec(ctx, "ROLLBACK TO s")
				return err
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			pool, _ := watched(t, 400*time.Millisecond)
			if err := handle(t, pool); err != nil {
				t.Fatal(err)
			}
			_, err := pool.Exec(t.Context(), "SELECT pg_sleep($1)", 60) // the connection's next user has the limit again
			wantSilent(t, err)
		})
	}
}

func TestWatchfulFreesAHandlerFromADeadServer(t *testing.T) {
	t.Parallel()
	pool, deafen := watched(t, 400*time.Millisecond)
	err := runHandler(t, pgstore.Inbox{DB: pool}, func(ctx context.Context, tx pgx.Tx) error {
		deafen()
		noticed := make(chan error)
		go func() { // the relay gets no answer either
			_, err := pool.Exec(t.Context(), "SELECT pg_sleep($1)", 60)
			noticed <- err
		}()
		_, err := tx.Exec(ctx, "SELECT 1")
		wantSilent(t, <-noticed)
		return err
	})
	if e, ok := errors.AsType[*outbox.Error](err); !ok || e.Class != outbox.ClassUnavailable {
		t.Errorf("got %v, want an error that spends no attempt", err)
	}
}
