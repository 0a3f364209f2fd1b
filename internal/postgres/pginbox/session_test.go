package pginbox_test

import (
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pginbox"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAnIdleSessionOfTheCallIsEnded(t *testing.T) {
	ctx := t.Context()
	pool, err := pgxpool.New(ctx, pgtemplate.Migrated(t, postgres.Options{Shards: 1}))
	check(t, err)
	defer pool.Close()
	skipped, locked := uuid.New(), uuid.New()
	now := time.Now()
	endIfBegun := func(from, to time.Duration) {
		pginbox.EndLeftSession(pool, "postrider", "billing", []uuid.UUID{skipped, locked}, now.Add(from), now.Add(to))
	}
	tx, err := pool.Begin(ctx)
	check(t, err)
	defer tx.Rollback(ctx) //nolint:errcheck // its session is ended
	_, err = tx.Exec(ctx, "SELECT pg_advisory_xact_lock(hashtextextended($1, 0))", pginbox.LockName("postrider", "billing", locked))
	check(t, err)

	endIfBegun(-2*time.Hour, -time.Hour)
	endIfBegun(time.Hour, 2*time.Hour)
	_, err = tx.Exec(ctx, "SELECT 1")
	check(t, err)

	endIfBegun(-time.Hour, time.Hour)
	if _, err = tx.Exec(ctx, "SELECT 1"); err == nil {
		t.Error("the session has not ended")
	}
}
