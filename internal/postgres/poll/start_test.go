package poll_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
)

// statementCounter counts the statements that are not part of a batch.
type statementCounter struct{ atomic.Int64 }

func (c *statementCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	c.Add(1)
	return ctx
}

func (*statementCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// Most of a start's time goes into statements on new connections, so their number must not grow
// unnoticed. A slow start repeats checks, so the best of some tries counts.
func TestStatementsOfAStart(t *testing.T) {
	t.Parallel()
	const shards, most = 4, 80
	plain, _ := migrated(t, postgres.Options{Shards: shards})
	if _, err := plain.Exec(t.Context(), `SELECT postrider.enqueue('t', '', n::text) FROM generate_series(1, 50) AS n`); err != nil {
		t.Fatal(err)
	}
	var statements statementCounter
	cfg := plain.Config()
	cfg.ConnConfig.Tracer = &statements
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	for range 50 {
		statements.Store(0)
		store, err := poll.New(poll.Config{Pool: pool})
		for shard := 0; err == nil && shard < shards; shard++ {
			var lease storage.Lease
			if lease, err = store.Acquire(t.Context(), storage.Claim{Route: "route", Shard: shard, Owner: "relay", TTL: time.Hour, Topics: []string{"**"}}); err == nil {
				_, err = lease.Receive(t.Context(), 1)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if statements.Load() <= most {
			return
		}
	}
	t.Errorf("%d statements until each shard has a message, want at most %d", statements.Load(), most)
}
