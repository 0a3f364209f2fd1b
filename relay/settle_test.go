package relay_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// slowStore takes its time for every row that a settle writes.
type slowStore struct {
	relay.Store
	row time.Duration
}

func (s *slowStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	if err != nil {
		return nil, err
	}
	return &slowLease{lease, s.row}, nil
}

type slowLease struct {
	storage.Lease
	row time.Duration
}

func (l *slowLease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	var takes time.Duration
	for i := range outcomes {
		if o := &outcomes[i]; o.Delivery.Parked || o.Parks() {
			takes += l.row
		}
	}
	if !backoff.Pause(ctx, takes) {
		return ctx.Err()
	}
	return l.Lease.Settle(ctx, outcomes)
}

// A long line that has to wait behind a refused message is parked in parts, each
// of which renews the lease, however long all of it takes.
func TestLongLineIsParkedInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		faults := script{errors: map[string][]error{"1": times(1, outbox.Retryable(errTest))}}
		const n = 8000
		numbers(t, store, n, "k")
		r, stop := start(t, relay.Config{
			Store: &slowStore{store, 5 * time.Millisecond}, Lease: 10 * time.Second,
			Routes: []relay.Route{orders(&membroker.Publisher{Broker: broker, Before: faults.before})},
		})
		time.Sleep(5 * time.Minute)
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		wantInOrder(t, broker.Messages("orders"), n)
		if s := r.Stats().Routes[0]; s.LeasesLost > 0 || s.Blocked < n/2 {
			t.Errorf("stats %+v", s)
		}
	})
}
