package relay_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// watchedStore knows whether anything still refers to its last lease.
type watchedStore struct {
	relay.Store
	last atomic.Pointer[weak.Pointer[slowLease]]
}

func (s *watchedStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	if err != nil {
		return nil, err
	}
	watched := &slowLease{Lease: lease}
	s.last.Store(new(weak.Make(watched)))
	return watched, nil
}

// The worker of a lease has its waiting messages, which no longer count against the limits.
func TestReleasedShardKeepsNothingInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		memory := memstore.New(memstore.Options{Shards: 1})
		numbers(t, memory, 10, "a", "b")
		store := &watchedStore{Store: memory}
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(membroker.New(), func(context.Context, int) error {
			return outbox.Unavailable(errAway)
		})}})
		defer stop()
		time.Sleep(time.Second)
		memory.SetPaused("orders", true)
		time.Sleep(time.Minute)
		runtime.GC()
		if store.last.Load().Value() != nil {
			t.Error("the relay still refers to the lease")
		}
	})
}
