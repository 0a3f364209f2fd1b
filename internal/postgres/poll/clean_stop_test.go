package poll_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/relay"
)

// stoppingPool stops the relay when the server has committed the deletion of the last message, and
// its answer is still on the way.
type stoppingPool struct {
	*pgxpool.Pool
	stop func()
}

func (p stoppingPool) BeginTx(ctx context.Context, opts pgx.TxOptions) (pgx.Tx, error) {
	tx, err := p.Pool.BeginTx(ctx, opts)
	return &stoppingTx{Tx: tx, pool: p}, err
}

type stoppingTx struct {
	pgx.Tx
	pool    stoppingPool
	deletes bool
}

func (tx *stoppingTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	tx.deletes = tx.deletes || strings.Contains(sql, "gone AS (DELETE FROM")
	return tx.Tx.QueryRow(ctx, sql, args...)
}

func (tx *stoppingTx) Commit(ctx context.Context) error {
	if err := tx.Tx.Commit(ctx); err != nil || !tx.deletes {
		return err
	}
	var empty bool
	if err := tx.pool.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM postrider.log_0)`).Scan(&empty); err != nil {
		return err
	}
	if empty {
		tx.pool.stop()
	}
	return ctx.Err() // pgx does not wait for an answer once the context has ended
}

func TestAStopDuringTheCommitOfACleanupKeepsItsCount(t *testing.T) {
	t.Parallel()
	const messages = 7
	w := newWorld(t)
	for range messages {
		w.enqueue(w.pool, "", "old")
	}
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	store, err := poll.New(poll.Config{Pool: stoppingPool{w.pool, stop}})
	if err != nil {
		t.Fatal(err)
	}
	r, err := relay.New(relay.Config{
		Store:     store,
		Routes:    []relay.Route{{Name: "r", Topics: []string{"**"}, Publisher: &membroker.Publisher{Broker: membroker.New()}}},
		Retention: storage.Retention{Sent: time.Nanosecond},
		Logger:    slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Run(ctx); err != nil {
		t.Fatal(err)
	}
	if ctx.Err() != context.Canceled {
		t.Fatal("the messages were not deleted")
	}
	if deleted := r.Stats().Clean.Log; deleted != messages {
		t.Errorf("the relay counts %d deleted messages, want %d", deleted, messages)
	}
}
