package postgres_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// It does not wait for a transaction that has enqueued, and that transaction goes on.
func TestAllowLargePayloadsBesideATransaction(t *testing.T) {
	testsize.Slow(t)
	if err := postgres.AllowLargePayloads(t.Context(), open(t), ""); !errors.Is(err, postgres.ErrNoSchema) {
		t.Errorf("without tables: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	const enqueue = `SELECT postrider.enqueue_text('t', repeat('x', $1))`
	pool := migrated(t, postgres.Options{})
	tx, err := pool.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	for range 2 {
		_, err := tx.Exec(ctx, enqueue, 1)
		if err := errors.Join(err, postgres.AllowLargePayloads(ctx, pool, "")); err != nil {
			t.Fatal(err)
		}
	}
	if err := tx.Commit(ctx); err != nil {
		t.Fatal(err)
	}
	exec(t, pool, enqueue, outbox.MaxPayload+1)
	if _, err := pool.Exec(ctx, enqueue, outbox.MaxLargePayload+1); err == nil || !strings.Contains(err.Error(), "at most 67108864 bytes") {
		t.Errorf("above the new limit: %v", err)
	}
}

func TestAllowLargePayloadsKeepsItsValidation(t *testing.T) {
	t.Parallel()
	pool := migrated(t, postgres.Options{})
	wantError(t, postgres.AllowLargePayloads(t.Context(), pool, ""), "")
	exec(t, beginForTest(t, pool), message("k", "open")) // it would keep a second validation from succeeding
	wantError(t, postgres.AllowLargePayloads(t.Context(), pool, ""), "")
	if got := textOf(t, pool, `SELECT count(*)::text FROM pg_constraint WHERE contypid <> 0 AND NOT convalidated`); got != "0" {
		t.Errorf("%s checks of domains are not validated", got)
	}
}
