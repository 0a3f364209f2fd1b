package relay_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

// hangingCleaner stops the relay in its first call, and returns only when that call is cancelled.
type hangingCleaner struct {
	*memstore.Store
	stop func()
}

func (s hangingCleaner) Clean(ctx context.Context, _ relay.Retention) (storage.Cleaned, error) {
	s.stop()
	<-ctx.Done()
	return storage.Cleaned{}, ctx.Err()
}

func TestAStopWaitsOnlyBrieflyForACleanup(t *testing.T) {
	for drain, longest := range map[time.Duration]time.Duration{time.Minute: 2 * time.Second, time.Second: time.Second} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var stopped time.Time
			store := hangingCleaner{memstore.New(memstore.Options{Shards: 1}), func() {
				stopped = time.Now()
				cancel()
			}}
			r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{orders(publisherFunc(nil))}, Drain: drain, Logger: quiet})
			if err != nil {
				t.Fatal(err)
			}
			if err := r.Run(ctx); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(stopped); took > longest {
				t.Errorf("with a drain of %v the stop took %v, want at most %v", drain, took, longest)
			}
			if failures := r.Stats().Clean.Failures; failures > 0 {
				t.Errorf("the stop counts as %d failures", failures)
			}
		})
	}
}
