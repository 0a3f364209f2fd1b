package poll_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/conformance"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func migrated(t *testing.T, options postgres.Options) (*pgxpool.Pool, *poll.Store) {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), pgtemplate.Migrated(t, options))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	store, err := poll.New(poll.Config{Pool: pool})
	if err != nil {
		t.Fatal(err)
	}
	return pool, store
}

// A single lease that an operator ends notices it while nothing happens, however
// many others there are.
func TestALeaseOfManyEnds(t *testing.T) {
	testsize.Slow(t)
	pool, store := migrated(t, postgres.Options{Shards: 1})
	const leases, ended = 150, 140
	errs := make([]chan error, leases)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	for i := range errs {
		lease, err := store.Acquire(ctx, storage.Claim{Route: fmt.Sprint("route-", i), Owner: "relay", TTL: time.Hour, Topics: []string{"**"}})
		if err != nil {
			t.Fatal(err)
		}
		errs[i] = make(chan error, 1)
		go func() {
			_, err := lease.Receive(ctx, 1)
			errs[i] <- err
		}()
	}
	if _, err := pool.Exec(ctx, "DELETE FROM postrider.mark WHERE route = $1", fmt.Sprint("route-", ended)); err != nil {
		t.Fatal(err)
	}
	select {
	case err := <-errs[ended]:
		if err == nil || ctx.Err() != nil {
			t.Errorf("ended with %v", err)
		}
	case <-time.After(maxWait):
		t.Error("the lease goes on")
	}
	stop()
	for i, err := range errs {
		if i != ended {
			if err := <-err; !errors.Is(err, context.Canceled) {
				t.Errorf("lease %d ended with %v", i, err)
			}
		}
	}
}

// Every route of a relay is served, however many there are.
func TestManyRoutes(t *testing.T) {
	pool, store := migrated(t, postgres.Options{})
	conformance.ManyRoutes(t, store, testsize.Pick(25, defaults.MaxRoutes), 5*time.Minute, func() {
		err := pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
			return outbox.NewWriter(pgstore.Pgx{}).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders"})
		})
		if err != nil {
			t.Fatal(err)
		}
	})
}
