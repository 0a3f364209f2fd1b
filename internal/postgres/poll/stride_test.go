package poll_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
)

// A lease reads past messages of other routes in large pages, though the relay asks
// for a few messages at its start.
func TestMessagesOfOthersAreReadInLargePages(t *testing.T) {
	t.Parallel()
	pool, err := pgxpool.New(t.Context(), pgtemplate.Migrated(t, postgres.Options{Shards: 1}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(pool.Close)
	const others = 10_000
	if _, err := pool.Exec(t.Context(), `SELECT count(postrider.enqueue('other', '')) FROM generate_series(1, $1)`, others); err != nil {
		t.Fatal(err)
	}
	if _, err := pool.Exec(t.Context(), `SELECT postrider.enqueue('wanted', '')`); err != nil {
		t.Fatal(err)
	}
	db := &countingPool{Pool: pool}
	store, err := poll.New(poll.Config{Pool: db, PageSize: 1000})
	if err != nil {
		t.Fatal(err)
	}
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "relay", TTL: time.Hour, Topics: []string{"wanted"}})
	if err != nil {
		t.Fatal(err)
	}
	got, err := lease.Receive(t.Context(), 4)
	if err != nil || len(got) != 1 || got[0].Seq != others+1 {
		t.Fatalf("received %+v, %v", got, err)
	}
	if pages := db.pages.Load(); pages > 20 {
		t.Errorf("%d messages of others took %d pages", others, pages)
	}
}
