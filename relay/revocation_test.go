package relay_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// handlerLog is an outbox.CallLimiter that records how each call has ended.
type handlerLog struct {
	handle func(ctx context.Context, m *outbox.Message) error

	mu    sync.Mutex
	calls []string
}

func (*handlerLog) CallLimits(concurrency int) (int, time.Duration) { return concurrency, 0 }

func (h *handlerLog) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	err := h.handle(ctx, &msgs[0])
	h.mu.Lock()
	defer h.mu.Unlock()
	h.calls = append(h.calls, fmt.Sprintf("%s %t", msgs[0].Payload, err == nil))
	return []outbox.Result{{Err: err}}
}

func (h *handlerLog) want(t *testing.T, calls ...string) {
	t.Helper()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.calls, calls) {
		t.Errorf("the calls are %q, want %q", h.calls, calls)
	}
}

func workFor(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func discardSeq(t *testing.T, store *memstore.Store, seq int64) {
	t.Helper()
	request := admin.Request{Action: admin.Discard, Filter: admin.Filter{Places: []admin.Place{{Seq: seq}}}}
	if result, err := admin.New(memstore.NewAdmin(store)).Act(t.Context(), request); err != nil || result.Changed != 1 {
		t.Errorf("discard %d: %+v, %v", seq, result, err)
	}
}

func TestDiscardLeavesOtherHandlersRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		takes := map[string]time.Duration{"1": time.Minute, "3": 2 * time.Minute, "4": time.Hour}
		h := &handlerLog{handle: func(ctx context.Context, m *outbox.Message) error {
			if err := workFor(ctx, takes[string(m.Payload)]); err != nil || m.Key != "fails" {
				return err
			}
			return outbox.Permanent(errTest)
		}}
		for i, key := range []string{"slow", "slow", "fails", "hangs", "hangs", "hangs"} {
			enqueue(t, store, message(key, i+1))
		}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(h)}})
		time.Sleep(time.Second)
		discardSeq(t, store, 5)
		enqueue(t, store, message("new", 7))
		time.Sleep(time.Second)
		h.want(t, "7 true")
		discardSeq(t, store, 4)
		time.Sleep(3 * time.Minute)
		h.want(t, "7 true", "4 false", "6 true", "1 true", "2 true", "3 false")
		if lost := r.Stats().Routes[0].LeasesLost; lost != 0 || len(store.Parked("orders")) != 3 {
			t.Errorf("%d leases were lost; parked: %s", lost, parkedAs(store))
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestStopWaitsForTheCallsOfARevokedLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		h := &handlerLog{handle: func(ctx context.Context, _ *outbox.Message) error { return workFor(ctx, 30*time.Second) }}
		numbers(t, store, 2, "k")
		for run := range 2 {
			_, stop := start(t, relay.Config{Store: store, Drain: time.Minute, Routes: []relay.Route{orders(h)}})
			if time.Sleep(time.Second); run == 0 {
				discardSeq(t, store, 2)
				synctest.Wait()
			}
			if err := stop(); err != nil {
				t.Error(err)
			}
			h.want(t, "1 true")
		}
	})
}

func TestDiscardDuringAStopLeavesHandlersRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		h := &handlerLog{handle: func(ctx context.Context, _ *outbox.Message) error { return workFor(ctx, 40*time.Second) }}
		numbers(t, store, 4, "k")
		time.AfterFunc(2*time.Second, func() { discardSeq(t, store, 2); discardSeq(t, store, 3) })
		for _, want := range [][]string{{"1 true"}, {"1 true", "4 true"}} {
			_, stop := start(t, relay.Config{Store: store, Drain: time.Minute, Routes: []relay.Route{orders(h)}})
			time.Sleep(time.Second)
			if err := stop(); err != nil {
				t.Error(err)
			}
			h.want(t, want...)
		}
	})
}

func TestRevokedLeaseIsReplacedAfterUploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const upload = 4 * time.Second
		store, began := memstore.New(memstore.Options{Shards: 1}), time.Now()
		h := &handlerLog{handle: func(ctx context.Context, _ *outbox.Message) error {
			ctx, cancel := contract.StepContext(ctx)
			defer cancel()
			return workFor(ctx, upload)
		}}
		numbers(t, store, 1, "k")
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(h)}})
		time.Sleep(time.Second)
		if discardSeq(t, store, 1); time.Since(began) < upload {
			t.Error("the operator has not waited for the upload")
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestDiscardedMessageThatArrivesDuringAStopIsNotUnsettled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		h := &handlerLog{handle: func(context.Context, *outbox.Message) error {
			time.Sleep(3 * time.Second)
			return nil
		}}
		numbers(t, store, 1, "k")
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(h)}})
		time.Sleep(time.Second)
		discardSeq(t, store, 1)
		if err := stop(); err != nil {
			t.Error(err)
		}
		h.want(t, "1 true")
	})
}

func TestMessageThatArrivesDuringItsDiscardIsSent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		h := &handlerLog{handle: func(ctx context.Context, _ *outbox.Message) error { return workFor(ctx, 1100*time.Millisecond) }}
		numbers(t, store, 1, "k")
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(h)}})
		time.Sleep(time.Second)
		discardSeq(t, store, 1)
		time.Sleep(2 * time.Second)
		h.want(t, "1 true")
		if err := stop(); err != nil || len(store.Parked("orders")) > 0 {
			t.Errorf("%v; parked: %s", err, parkedAs(store))
		}
	})
}
