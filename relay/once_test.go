package relay_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// runOnce makes a single run with a deadline of 20 s, and checks that it is kept.
func runOnce(t *testing.T, store relay.Store, routes ...relay.Route) (result relay.Result, took time.Duration, err error) {
	t.Helper()
	r, err := relay.New(relay.Config{Store: store, Routes: routes, Logger: quiet})
	if err != nil {
		t.Error(err)
		return result, 0, err
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	began := time.Now()
	result, err = r.RunOnce(checkingInvariants(ctx, t))
	if ctx.Err() != nil {
		t.Errorf("the run took %v, and its deadline has passed", time.Since(began))
	}
	return result, time.Since(began), err
}

// answering is a route whose publisher first asks before.
func answering(broker *membroker.Broker, before func(context.Context, outbox.Message) error) relay.Route {
	return orders(&membroker.Publisher{Broker: broker, Before: before})
}

func taking(d time.Duration) func(context.Context, outbox.Message) error {
	return func(ctx context.Context, _ outbox.Message) error {
		select {
		case <-time.After(d):
			return nil
		case <-ctx.Done():
			return outbox.TimedOut(ctx.Err())
		}
	}
}

func TestOnceSendsWhatIsDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		refused := false
		route := answering(broker, func(_ context.Context, m outbox.Message) error {
			if string(m.Payload) == "1" && !refused {
				refused = true
				return errors.New("not yet")
			}
			return nil
		})
		route.Retry = relay.RetryPolicy{Initial: time.Minute, Jitter: -1}
		if got, took, err := runOnce(t, store, route); err != nil || got.More || !got.NextDue.IsZero() || took != 0 {
			t.Fatalf("with nothing to do: %+v after %v, %v", got, took, err)
		}
		open := store.Begin()
		if err := outbox.NewWriter(store).Enqueue(t.Context(), open, message("open", 602)); err != nil {
			t.Fatal(err)
		}
		numbers(t, store, 600, "a", "b")
		later := message("c", 601)
		later.NotBefore = time.Now().Add(time.Hour)
		enqueue(t, store, later)

		got, took, err := runOnce(t, store, route)
		if err != nil || got.Sent != 300 || got.More || took > time.Second || time.Until(got.NextDue).Round(time.Second) != time.Minute {
			t.Fatalf("first run: %+v after %v, %v", got, took, err)
		}
		if got, _, _ := runOnce(t, store, route); got.Sent != 0 {
			t.Fatalf("before the backoff is over: %+v", got)
		}
		time.Sleep(time.Until(got.NextDue))
		if got, _, err = runOnce(t, store, route); err != nil || got.Sent != 300 || got.More || !got.NextDue.Equal(later.NotBefore) {
			t.Fatalf("the retry and its key: %+v, %v", got, err)
		}
		time.Sleep(time.Until(got.NextDue))
		if err := open.Commit(); err != nil {
			t.Fatal(err)
		}
		if got, _, err = runOnce(t, store, route); err != nil || got.Sent != 2 || got.More || !got.NextDue.IsZero() {
			t.Fatalf("the delayed and the late message: %+v, %v", got, err)
		}
		wantInOrder(t, broker.Messages("orders"), 602)
	})
}

// Each message that is sent causes a new one, and delayed ones become due faster than they can be sent.
func TestOnceEndsUnderASteadyStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		for i := range 3000 {
			enqueue(t, store, outbox.Message{Topic: "orders", Key: "a", NotBefore: time.Now().Add(time.Minute + time.Duration(i+1)*10*time.Millisecond)})
		}
		route := answering(broker, func(context.Context, outbox.Message) error {
			enqueue(t, store, message("a", 0))
			time.Sleep(20 * time.Millisecond)
			return nil
		})
		began := time.Now()
		runOnce(t, store, route)
		time.Sleep(time.Minute - time.Since(began))
		numbers(t, store, 10, "a")
		if got, took, err := runOnce(t, store, route); err != nil || got.Sent != 10 || !got.More || took > time.Second {
			t.Fatalf("%+v after %v, %v", got, took, err)
		}
	})
}

func TestOnceWaitsForNoPausedRouteOrBlockedKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		held := answering(broker, func(context.Context, outbox.Message) error { return outbox.Permanent(errors.New("no")) })
		held.OnFailure = relay.Hold
		paused := answering(broker, nil)
		paused.Name = "paused"
		runOnce(t, store, held, paused)
		if _, err := admin.New(memstore.NewAdmin(store)).Pause(t.Context(), "paused", "", ""); err != nil {
			t.Fatal(err)
		}
		numbers(t, store, 5, "a")
		for _, failed := range []uint64{1, 0} {
			got, took, err := runOnce(t, store, held, paused)
			if err != nil || got.Failed != failed || got.Sent != 0 || got.More || strings.Join(got.Paused, "") != "paused" || took > time.Second {
				t.Fatalf("%+v after %v, %v", got, took, err)
			}
		}
	})
}

func TestOnceOverlaps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		route := answering(broker, taking(100*time.Millisecond))
		numbers(t, store, 1000, "a", "b", "c")
		var sent, busy atomic.Uint64
		var runs sync.WaitGroup
		for range 10 {
			runs.Go(func() {
				got, _, err := runOnce(t, store, route)
				if err != nil || got.ShardsBusy > 0 && !got.More {
					t.Errorf("%+v, %v", got, err)
				}
				sent.Add(got.Sent)
				busy.Add(uint64(got.ShardsBusy))
			})
			time.Sleep(10 * time.Second)
		}
		runs.Wait()
		wantInOrder(t, broker.Messages("orders"), 1000)
		if sent.Load() != 1000 || busy.Load() == 0 {
			t.Errorf("the runs count %d messages and %d busy shards", sent.Load(), busy.Load())
		}
	})
}

func TestOnceBesideOtherRelays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		shards, _ := store.Shards(t.Context())
		route := answering(broker, nil)
		slow := answering(membroker.New(), taking(time.Second))
		slow.Name = "slow"
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		numbers(t, store, 5, "a")
		time.Sleep(time.Second)
		if got, _, err := runOnce(t, store, route, slow); err != nil || got.ShardsBusy != shards || !got.More || got.Sent != 5 {
			t.Errorf("beside a relay: %+v, %v", got, err)
		}
		if n := r.Stats().Routes[0].HandedOver; n > 0 {
			t.Errorf("the relay has given %d shards up", n)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}

		for shard := range shards {
			if _, err := store.Acquire(t.Context(), storage.Claim{Route: "orders", Shard: shard, Owner: "killed", TTL: time.Minute, Topics: route.Topics}); err != nil {
				t.Fatal(err)
			}
		}
		enqueue(t, store, message("a", 6))
		if got, took, err := runOnce(t, store, route); err != nil || got.ShardsBusy != shards || !got.More || took != 0 {
			t.Errorf("after a crash: %+v after %v, %v", got, took, err)
		}
		time.Sleep(time.Minute)
		if got, _, err := runOnce(t, store, route); err != nil || got.More {
			t.Errorf("after the leases have ended: %+v, %v", got, err)
		}
		wantInOrder(t, broker.Messages("orders"), 6)
	})
}

// An outage fails nothing, and each run gives its leases back in time.
func TestOnceInAnOutage(t *testing.T) {
	never := make(chan struct{})
	for name, outage := range map[string]func(context.Context, outbox.Message) error{
		"unreachable": func(context.Context, outbox.Message) error { return outbox.Unavailable(errors.New("refused")) },
		"502":         func(context.Context, outbox.Message) error { return outbox.Ambiguous(errors.New("502")) },
		"frozen":      taking(time.Hour),
		"deaf": func(context.Context, outbox.Message) error {
			<-never
			return outbox.Unavailable(errors.New("late"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				never = make(chan struct{})
				defer close(never)
				store, broker := memstore.New(memstore.Options{}), membroker.New()
				route := answering(broker, outage)
				route.Retry.MaxAttempts = 1
				numbers(t, store, 6, "a", "b", "c")
				for range 5 {
					if got, _, err := runOnce(t, store, route); err == nil || got.Failed > 0 || got.ShardsBusy > 0 || !got.More && got.NextDue.IsZero() {
						t.Fatalf("%+v, %v", got, err)
					}
					time.Sleep(5 * time.Second)
				}
				if got, _, err := runOnce(t, store, answering(broker, nil)); err != nil || got.More {
					t.Fatalf("after the outage: %+v, %v", got, err)
				}
				wantInOrder(t, broker.Messages("orders"), 6)
			})
		})
	}
}

// The run is shorter than the time that the publisher allows for connecting.
func TestOnceSaysThatItCouldNotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		route := answering(membroker.New(), func(ctx context.Context, _ outbox.Message) error {
			<-ctx.Done()
			return outbox.Unsent(outbox.Unavailable(errors.New("still connecting")))
		})
		numbers(t, store, 2, "a")
		r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}, Logger: quiet})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if got, err := r.RunOnce(ctx); err == nil || !strings.Contains(err.Error(), "unavailable: still connecting") || !got.More {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

// A message that is always refused fails in the end, although each run sees it only for a moment.
func TestOnceFailsAMessageThatIsAlwaysRefused(t *testing.T) {
	for name, refusal := range map[string]error{"500": errors.New("500"), "502": outbox.Ambiguous(errors.New("502"))} {
		for _, others := range []time.Duration{0, 2 * time.Second} {
			t.Run(name+"/"+others.String(), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					store, broker := memstore.New(memstore.Options{}), membroker.New()
					route := answering(broker, func(ctx context.Context, m outbox.Message) error {
						if m.Key == "bad" {
							return refusal
						}
						return taking(others)(ctx, m)
					})
					route.Retry = relay.RetryPolicy{MaxAttempts: 3, Initial: 30 * time.Second}
					enqueue(t, store, message("bad", 0))
					for run := 1; ; run++ {
						enqueue(t, store, message("good", run))
						got, _, _ := runOnce(t, store, route)
						if got.Sent != 1 || got.Failed > 0 && run < 3 || got.Failed == 0 && run == 5 {
							t.Fatalf("run %d: %+v", run, got)
						}
						if got.Failed > 0 {
							return
						}
						time.Sleep(5 * time.Minute)
					}
				})
			})
		}
	}
}

// byKey sends each key to its own destination.
type byKey struct{ outbox.Publisher }

func (p byKey) Unwrap() outbox.Publisher { return p.Publisher }

func (byKey) Destination(m *outbox.Message) string { return m.Key[:1] }

// Messages that were due are parked while their destination is unavailable. The run still sends them.
func TestOnceSendsWhatItHasParkedToMakeRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker, back := memstore.New(memstore.Options{}), membroker.New(), time.Now().Add(3*time.Second)
		route := orders(byKey{&membroker.Publisher{Broker: broker, Before: func(_ context.Context, m outbox.Message) error {
			if m.Key[0] == 'a' && time.Now().Before(back) {
				return outbox.Unavailable(errors.New("refused"))
			}
			return nil
		}}})
		numbers(t, store, 600, "a1", "a2", "a3", "a4", "a5", "b")
		r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}, Logger: quiet, Limits: relay.Limits{InFlightMessages: 50}})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := r.RunOnce(t.Context()); err != nil || got.More || r.Stats().Routes[0].Pending == 0 {
			t.Errorf("%+v, %v, %+v", got, err, r.Stats())
		}
		wantInOrder(t, broker.Messages("orders"), 600)
	})
}

// sweptStore has old messages for three calls of Clean.
type sweptStore struct {
	*memstore.Store
	calls int
}

func (s *sweptStore) Clean(context.Context, relay.Retention) (storage.Cleaned, error) {
	if s.calls++; s.calls > 3 {
		return storage.Cleaned{}, nil
	}
	return storage.Cleaned{Log: 10, More: true}, nil
}

func TestOnceCleansEvenIfTheTimeRunsOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, messages := range []int{0, 100} {
			store := &sweptStore{Store: memstore.New(memstore.Options{})}
			numbers(t, store.Store, messages, "a")
			if got, _, err := runOnce(t, store, answering(membroker.New(), taking(time.Second))); err != nil || got.Deleted != 30 || got.More != (messages > 0) {
				t.Errorf("with %d messages: %+v, %v", messages, got, err)
			}
		}
	})
}
