package poll

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
)

// While other routes read the shard, a lease joins their queue only if a parked message is due.
func TestAnIdleLeaseDoesNotQueueToRead(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	pool, err := pgxpool.New(t.Context(), pgtemplate.Migrated(t, postgres.Options{Shards: 1}))
	must(err)
	defer pool.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err = pool.Exec(ctx, `SELECT postrider.enqueue('t', '')`)
	must(err)
	store, err := New(Config{Pool: pool})
	must(err)
	acquired, err := store.Acquire(ctx, storage.Claim{Route: "route", Owner: "a", TTL: time.Hour, Topics: []string{"**"}})
	must(err)
	l := acquired.(*lease)
	got, err := l.Receive(ctx, 1)
	must(err)
	must(l.Settle(ctx, []storage.Outcome{{Delivery: got[0], State: outbox.StateRetrying, Attempts: 1, RetryAfter: time.Hour}}))
	must(l.readParked(ctx, 1))

	for range readsAtOnce {
		must(l.reader.takePlace(ctx))
	}
	must(l.readParked(ctx, 1))

	_, err = pool.Exec(ctx, `UPDATE postrider.parked SET due_at = now()`)
	must(err)
	l.reader.leavePlace()
	must(l.readParked(ctx, 1))
	if len(l.ready) != 1 {
		t.Errorf("%d messages are ready, want the one that is due", len(l.ready))
	}
}
