package relay_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// lateAnswerStore commits a lease at once, and answers later. As with a database driver, a caller whose
// context ends before that gets only an error.
type lateAnswerStore struct {
	*memstore.Store
	delay time.Duration
}

func (s lateAnswerStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	if !backoff.Pause(ctx, s.delay) {
		return nil, ctx.Err()
	}
	return lease, err
}

func TestStopReleasesALeaseThatIsBeingTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		_, stop := start(t, relay.Config{Store: lateAnswerStore{store, time.Second}, Routes: []relay.Route{orders(publisherFunc(nil))}})
		synctest.Wait()
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		lease, err := store.Acquire(t.Context(), storage.Claim{Route: "orders", Owner: "next", TTL: time.Minute, Topics: []string{"orders"}})
		if err != nil {
			t.Fatalf("the next relay gets no lease: %v", err)
		}
		if crashes := lease.Deaths(); crashes != 0 {
			t.Errorf("the next relay counts %d crashes", crashes)
		}
	})
}

func TestStopWarnsOfALeaseRequestWithoutAnAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const drain = 10 * time.Second
		var log strings.Builder
		_, stop := start(t, relay.Config{
			Store: lateAnswerStore{memstore.New(memstore.Options{Shards: 1}), time.Hour}, Routes: []relay.Route{orders(publisherFunc(nil))},
			Drain: drain, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		})
		synctest.Wait()
		began := time.Now()
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(began); took > drain {
			t.Errorf("the stop took %v", took)
		}
		if !strings.Contains(log.String(), "cannot release the lease") {
			t.Errorf("the log does not say that a lease may stay:\n%s", log.String())
		}
	})
}
