package mysqlstore_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// A route that came back with more topics during the deletion would read some of a key's messages, and miss the next.
func TestARouteReturnsOnlyAfterCleanupHasPassedIt(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		store := openStore(s, s.as("relay").config)
		acquire := func(route string) storage.Lease {
			lease, err := store.Acquire(s.ctx, storage.Claim{Route: route, Owner: "test", TTL: time.Hour, Topics: []string{route}})
			s.must(err)
			return lease
		}
		s.must(acquire("reports").Close(s.ctx))
		s.must(s.commit(outbox.Message{Topic: "orders", Payload: []byte("1")}))
		orders := acquire("orders")
		got, err := orders.Receive(s.ctx, 1)
		s.must(err)
		s.must(orders.Settle(s.ctx, []storage.Outcome{{Delivery: got[0], State: outbox.StateSent, Attempts: 1}}))

		tx := s.begin()
		defer tx.Rollback()
		s.run(tx, "SELECT seq FROM postrider_log_0 FOR UPDATE")
		cleaned := s.start(func() error {
			_, err := store.Clean(s.ctx, storage.Retention{Sent: time.Nanosecond, Failed: storage.Keep})
			return err
		})
		s.untilBlocked(1)
		if s.try(s.db, "SELECT 1 FROM postrider_cursor WHERE route = 'reports' AND shard = 0 FOR UPDATE NOWAIT") == nil {
			t.Error("the absent route's cursor is not locked")
		}
		s.must(tx.Rollback())
		s.must(<-cleaned)
		s.has("SELECT count(*) FROM postrider_log_0", "0")
	})
}
