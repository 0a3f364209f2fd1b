package pgdb

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
)

func TestAHandlerWhoseCommitWaitsForAStandbyIsNotTerminated(t *testing.T) {
	t.Parallel()
	must := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	pool, err := pgxpool.New(ctx, pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local").URL("postgres"))
	must(pool, err)
	defer pool.Close()
	defer cancel()
	must(pgstore.MigrateInbox(ctx, pool, pgstore.Options{}))

	id := uuid.New()
	tx, err := pool.Begin(ctx)
	must(tx, err)
	must(pgstore.Inbox{DB: pool}.Record(contract.WithNoWait(ctx), tx, "billing", id))
	must(tx.Exec(ctx, `SET LOCAL synchronous_commit = on`))
	go func() { _ = tx.Commit(ctx) }()
	for waits := false; !waits; <-time.After(5 * time.Millisecond) {
		must(nil, pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'SyncRep')`).Scan(&waits))
	}

	if terminated, err := (&DB{Pool: pool}).TerminateHandler(ctx, "billing", id, 0); terminated || err != nil {
		t.Errorf("terminated: %v, %v", terminated, err)
	}
}
