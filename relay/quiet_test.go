package relay_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// countingStore counts the relay's periodic calls.
type countingStore struct {
	*memstore.Store
	looks, cleans, sourceChecks atomic.Int64
	maxPollInterval             atomic.Int64
}

func (s *countingStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	s.maxPollInterval.Store(int64(contract.MaxPollInterval(ctx)))
	return s.Store.Acquire(ctx, claim)
}

func (s *countingStore) Look(ctx context.Context, self storage.Member, ttl time.Duration) (storage.Roster, error) {
	s.looks.Add(1)
	return s.Store.Look(ctx, self, ttl)
}

func (s *countingStore) Clean(context.Context, relay.Retention) (storage.Cleaned, error) {
	s.cleans.Add(1)
	return storage.Cleaned{}, nil
}

func (s *countingStore) BrokenSources(context.Context) (map[string]string, error) {
	s.sourceChecks.Add(1)
	return nil, nil
}

// runCounted runs a relay on a new countingStore until the test ends.
func runCounted(t *testing.T, config relay.Config) *countingStore {
	store := &countingStore{Store: memstore.New(memstore.Options{Shards: 1})}
	config.Store, config.Routes, config.Logger = store, []relay.Route{orders(acceptAll{})}, quiet
	r, err := relay.New(config)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- r.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return store
}

func TestPeriodicWorkIsRareInASilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := runCounted(t, relay.Config{})
		check := func(when, what string, calls *atomic.Int64, least, most int64) {
			t.Helper()
			if n := calls.Swap(0); n < least || n > most {
				t.Errorf("%s: %d %s in ten minutes, want %d to %d", when, n, what, least, most)
			}
		}
		time.Sleep(time.Minute)
		if store.cleans.Load() != 1 {
			t.Error("a relay that runs for a minute does not clean up")
		}
		time.Sleep(9*time.Minute + time.Second)
		check("in a silence", "looks at the roster", &store.looks, 570, 660)
		check("in a silence", "cleanups", &store.cleans, 2, 2)
		check("in a silence", "checks of the sources", &store.sourceChecks, 9, 11)

		trickleInto(t, store.Store, 10*time.Minute)
		check("with messages", "looks at the roster", &store.looks, 1140, 1260)
		check("with messages", "cleanups", &store.cleans, 16, 25)
		check("with messages", "checks of the sources", &store.sourceChecks, 39, 41)
	})
}

// A message is deleted at most a tenth of its retention late, however short that is.
func TestCleanupSlowsDownWithTheSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := runCounted(t, relay.Config{Retention: relay.Retention{Sent: time.Minute}})
		time.Sleep(time.Minute)
		store.cleans.Store(0)
		time.Sleep(8 * time.Second)
		if n := store.cleans.Load(); n < 1 || n > 2 {
			t.Errorf("%d cleanups in the 8 s after the retention has passed, want 1 or 2", n)
		}
	})
}

func TestTheStoreLearnsTheMaxPollInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := runCounted(t, relay.Config{MaxPollInterval: 40 * time.Millisecond})
		time.Sleep(time.Second)
		if got := time.Duration(store.maxPollInterval.Load()); got != 40*time.Millisecond {
			t.Errorf("the store got %v", got)
		}
	})
}

func TestMaxPollIntervalOutOfRange(t *testing.T) {
	for _, limit := range []time.Duration{-time.Second, 250, 2 * time.Second} {
		_, err := relay.New(relay.Config{Store: memstore.New(memstore.Options{}), Routes: []relay.Route{orders(acceptAll{})}, MaxPollInterval: limit})
		if err == nil || !strings.Contains(err.Error(), "between 1ms and 1s") {
			t.Errorf("%v: got %v", limit, err)
		}
	}
}

// trickleInto enqueues a message every ten seconds, for the given time.
func trickleInto(t *testing.T, store *memstore.Store, length time.Duration) {
	t.Helper()
	for range length / (10 * time.Second) {
		tx := store.Begin()
		err := outbox.NewWriter(store).Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Payload: []byte("{}")})
		if err = errors.Join(err, tx.Commit()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
	}
}
