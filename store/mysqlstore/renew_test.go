package mysqlstore_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
)

// A lease hides the failure of a shared renewal by settling alone. That also rewrites the column unsettled.
func TestSharedRenewalSkipsALockedCursorWithTheRelaysRole(t *testing.T) {
	eachShop(t, func(s *shop) {
		s.must(s.grantRoles(1))
		store := openStore(s, s.as("relay").config)
		acquire := func(route string) storage.Lease {
			lease, err := store.Acquire(s.ctx, storage.Claim{Route: route, Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
			s.must(err)
			return lease
		}
		locked, free := acquire("locked"), acquire("free")
		s.run(s.db, "UPDATE postrider_cursor SET unsettled = '[ ]', expires = 1")
		tx := s.begin()
		defer tx.Rollback()
		s.run(tx, "UPDATE postrider_cursor SET expires = 0 WHERE route = 'locked' AND shard = 0")

		var waiting sync.WaitGroup
		defer waiting.Wait()
		ctx, cancel := context.WithCancel(s.ctx)
		defer cancel()
		waiting.Go(func() { _ = locked.Settle(ctx, nil) })
		s.must(free.Settle(s.ctx, nil))
		s.has("SELECT unsettled FROM postrider_cursor WHERE route = 'free' AND expires > 1", "[ ]")
	})
}
