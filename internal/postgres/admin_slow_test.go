package postgres_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// relayPool returns a pool with the settings of a relay, on a store with 10 failed messages.
func relayPool(t *testing.T, tracer pgx.QueryTracer) *pgxpool.Pool {
	t.Helper()
	plain := open(t)
	failed(t, plain, 10)
	config := plain.Config().Copy()
	config.MaxConns, config.ConnConfig.Tracer = 1, tracer
	postgres.Watchful(config, time.Minute)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	return pool
}

func TestASlowFigureCostsARelayOnlyThatFigure(t *testing.T) {
	testsize.Slow(t)
	pool := relayPool(t, nil)
	for _, statement := range []string{
		`SELECT postrider.enqueue('orders', 'x'::bytea)`,
		`CREATE OR REPLACE FUNCTION postrider.takes_topic(patterns text[], topic text) RETURNS boolean LANGUAGE sql AS 'SELECT pg_sleep(600) IS NULL'`,
	} {
		if _, err := pool.Exec(t.Context(), statement); err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Second)
	defer cancel()
	status, err := postgres.NewAdmin(pool, "").Status(ctx, admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if n, _ := status.Route("orders").Count(outbox.StateFailed); n != 10 || !slices.Contains(status.Unknown, admin.FigureOldestPending) {
		t.Errorf("%d failed, unknown %v", n, status.Unknown)
	}

	// Any other timeout still ends the session.
	if _, err := pool.Exec(t.Context(), `SET statement_timeout = 1; SELECT pg_sleep(600)`); err == nil {
		t.Fatal("the statement did not time out")
	}
	exec(t, pool, `SELECT`)
	if n := pool.Stat().NewConnsCount(); n != 2 {
		t.Errorf("%d connections were opened, want 2", n)
	}
}

// lateContext is a context whose deadline passes when a certain statement begins.
type lateContext struct {
	context.Context
	done      chan struct{}
	statement string // a part of it
}

func (c lateContext) Done() <-chan struct{} { return c.done }

func (c lateContext) Err() error {
	select {
	case <-c.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

func (c lateContext) TraceQueryStart(ctx context.Context, _ *pgx.Conn, q pgx.TraceQueryStartData) context.Context {
	if strings.Contains(q.SQL, c.statement) {
		close(c.done)
	}
	return ctx
}

func (lateContext) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestStatusKeepsTheFiguresReadBeforeItsDeadline(t *testing.T) {
	t.Parallel()
	ctx := lateContext{context.Background(), make(chan struct{}), "e.error, e.reason, e.changed_at"}
	status, err := postgres.NewAdmin(relayPool(t, ctx), "").Status(ctx, admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if n, _ := status.Route("orders").Count(outbox.StateFailed); n != 10 || status.Knows(admin.FigureLastError) || status.Knows(admin.FigureUnrouted) {
		t.Errorf("%d failed, unknown %v", n, status.Unknown)
	}
}

// The gaps may be those of an import that has committed since. Without them, an alert on the backlog would end.
func TestGapsArePendingIfTheirCountTimesOut(t *testing.T) {
	t.Parallel()
	ctx := lateContext{context.Background(), make(chan struct{}), "AS w (route, first, last)"}
	pool := relayPool(t, ctx)
	exec(t, pool, `INSERT INTO postrider.log_0 (seq, id, topic, payload) SELECT n, gen_random_uuid(), 'orders', '' FROM generate_series(101, 150) AS n;
		SELECT setval('postrider.log_0_seq', 150);
		UPDATE postrider.cursor SET pos = 150 WHERE shard = 0;
		INSERT INTO postrider.gap VALUES ('orders', 0, 1, '{[101,151)}')`)
	status, err := postgres.NewAdmin(pool, "").Status(ctx, admin.StatusOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if pending := status.Route("orders").Pending; pending != 50 || status.Knows(admin.FigureOldestPending) {
		t.Errorf("%d pending, unknown %v", pending, status.Unknown)
	}
}
