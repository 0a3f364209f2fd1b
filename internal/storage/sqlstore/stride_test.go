package sqlstore_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqlstore"
)

// A lease reads past messages of other routes in large pages, though the relay asks
// for a few messages at its start.
func TestMessagesOfOthersAreReadInLargePages(t *testing.T) {
	store := open(t)
	const others = 2000
	if _, err := store.DB().ExecContext(t.Context(), `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i <= ?1)
		INSERT INTO postrider_log_0 (id, topic, key, type, content_type, headers, payload, created_at)
		SELECT randomblob(16), CASE WHEN i > ?1 THEN 'wanted' ELSE 'other' END, '', '', '', '{}', x'', 0 FROM n`, others); err != nil {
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
	if page := sqlstore.Page(lease, 4); page < 100 {
		t.Errorf("after %d messages of others it reads %d rows at a time", others, page)
	}
}
