package poll_test

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
)

// Cleanup has read the topics of a route that nobody serves. Before it deletes, a relay brings the route back with more.
func TestCleanupSparesARouteThatReturnsMeanwhile(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	store, err := poll.New(poll.Config{Pool: w.pool})
	must(t, err)
	acquire := func(topics ...string) storage.Lease {
		lease, err := store.Acquire(t.Context(), storage.Claim{Route: "reports", Owner: "worker", TTL: time.Minute, Topics: topics})
		must(t, err)
		return lease
	}
	must(t, acquire("reports").Close(t.Context()))
	w.enqueue(w.pool, "k", "sent by the other")
	w.drain(w.acquire(), []string{"sent by the other"})

	var back storage.Lease
	db := rewriting{w.pool, func(sql string) string {
		if back == nil && strings.Contains(sql, "gone AS (DELETE FROM") {
			back = acquire("reports", "t")
		}
		return sql
	}}
	_, err = postgres.NewCleaner(db, "", 1).Clean(t.Context(), storage.Retention{Sent: time.Nanosecond, Failed: storage.Keep})
	must(t, err)
	w.drain(back, []string{"sent by the other"})
}
