package relay_test

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// writeCounter counts the parked rows that leases write.
type writeCounter struct {
	relay.Store
	rows atomic.Int64
}

type countedLease struct {
	storage.Lease
	rows *atomic.Int64
}

func (s *writeCounter) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	if err != nil {
		return nil, err
	}
	return countedLease{lease, &s.rows}, nil
}

func (l countedLease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	l.rows.Add(int64(len(outcomes)))
	return l.Lease.Settle(ctx, outcomes)
}

func (l countedLease) Recall(ctx context.Context, seqs []int64) error {
	l.rows.Add(int64(len(seqs)))
	return l.Lease.Recall(ctx, seqs)
}

// enqueueRefunds enqueues n messages of the type "refunded", each with its own key.
func enqueueRefunds(t *testing.T, store *memstore.Store, n int) {
	msgs := make([]outbox.Message, n)
	for i := range msgs {
		msgs[i] = message(strconv.Itoa(i), i)
		msgs[i].Type = "refunded"
	}
	enqueue(t, store, msgs...)
}

func storeWithRefunds(t *testing.T, n int) *memstore.Store {
	store := memstore.New(memstore.Options{Shards: 1})
	enqueueRefunds(t, store, n)
	return store
}

func withoutRefunds() *eventHandler {
	return &eventHandler{events: &contract.Events{Taken: []contract.Event{{Topic: "orders"}}}}
}

// withUnknownTasks says only in a call that it has no function, as Django's worker does.
func withUnknownTasks() *eventHandler {
	return &eventHandler{handle: outbox.Snooze(10*time.Second, fmt.Errorf("%w this task", contract.ErrNoFunction))}
}

func (h *eventHandler) config(store relay.Store) relay.Config {
	route := relay.Route{Name: "charge", Topics: []string{"orders"}, Publisher: h, Retry: relay.RetryPolicy{MaxAttempts: 1000}}
	return relay.Config{Store: store, Routes: []relay.Route{route}, Logger: quiet}
}

func (h *eventHandler) calls() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.handled)
}

func TestTheCostOfWaitingDoesNotGrowWithTheBacklog(t *testing.T) {
	const watched = 3 * time.Minute
	// Each starts relays that leave the messages waiting.
	for name, configs := range map[string]func(relay.Store) []relay.Config{
		"for a function": func(store relay.Store) []relay.Config { return []relay.Config{withoutRefunds().config(store)} },
		"for a task":     func(store relay.Store) []relay.Config { return []relay.Config{withUnknownTasks().config(store)} },
		"for a relay with the topic": func(store relay.Store) []relay.Config {
			older := orders(&eventHandler{})
			older.Topics = []string{"users"}
			return []relay.Config{{Store: store, Routes: []relay.Route{older}}, {Store: store, Routes: []relay.Route{orders(&eventHandler{})}}}
		},
	} {
		for _, n := range []int{400, 1600} {
			t.Run(fmt.Sprint(name, "/", n), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					inner := memstore.New(memstore.Options{Shards: 1})
					store := &writeCounter{Store: inner}
					for _, config := range configs(store) {
						_, stop := start(t, config)
						defer stop()
						time.Sleep(15 * time.Second)
					}
					enqueueRefunds(t, inner, n)
					time.Sleep(5 * time.Second)
					store.rows.Store(0)
					time.Sleep(watched)
					if rows, waiting := store.rows.Load(), len(inner.Parked(configs(store)[0].Routes[0].Name)); rows > int64(watched.Seconds())+10 || waiting != n {
						t.Errorf("%d rows were written in %v while %d messages waited, want about one a second", rows, watched, waiting)
					}
				})
			})
		}
	}
}

func TestARestartWithoutTheFunctionRewritesNoBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &writeCounter{Store: storeWithRefunds(t, 1000)}
		for i := range 4 {
			runFor(t, withoutRefunds().config(store), 10*time.Second)
			if i == 0 {
				store.rows.Store(0)
			}
		}
		if rows := store.rows.Load(); rows > 200 {
			t.Errorf("three restarts in 30 s have written %d rows for 1,000 messages", rows)
		}
	})
}

func TestAWorkerWithTheFunctionTakesTheBacklogAtOnce(t *testing.T) {
	const n = 1100 // more than a page
	for _, c := range []struct {
		name   string
		old    *eventHandler
		waited time.Duration
		once   bool
	}{
		{name: "snoozed", old: withoutRefunds(), waited: time.Second},
		{name: "after attempts", old: withoutRefunds(), waited: 80 * time.Minute},
		{name: "tasks", old: withUnknownTasks(), waited: time.Second},
		{name: "a single run", old: withoutRefunds(), waited: time.Second, once: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := storeWithRefunds(t, n)
				enqueue(t, store, message("7", n))
				runFor(t, c.old.config(store), c.waited)
				updated := &eventHandler{}
				if !c.once {
					runFor(t, updated.config(store), 2*time.Second)
				} else if r, err := relay.New(updated.config(store)); err != nil {
					t.Fatal(err)
				} else if result, err := r.RunOnce(t.Context()); err != nil || result.More {
					t.Errorf("got %+v, %v", result, err)
				}
				if left := len(store.Parked("charge")); updated.calls() != n+1 || left > 0 {
					t.Errorf("%d of %d messages were handled, and %d still wait", updated.calls(), n+1, left)
				}
			})
		})
	}
}

// The worker is killed after it has recalled the messages, and one without the function has the shard in between.
func TestACrashAfterTheRecallStrandsNoMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 300
		store := storeWithRefunds(t, n)
		runFor(t, withoutRefunds().config(store), time.Second)

		dying := &faultyStore{Store: store}
		config := (&eventHandler{}).config(dying)
		config.Routes[0].Rate = 1
		_, stop := start(t, config)
		time.Sleep(2 * time.Second)
		dying.die()
		_ = stop() // the store is gone
		if len(store.Parked("charge")) == n {
			t.Fatal("no message was handled before the crash")
		}

		runFor(t, withoutRefunds().config(store), time.Minute)
		runFor(t, (&eventHandler{}).config(store), 2*time.Second)
		if left := len(store.Parked("charge")); left > 0 {
			t.Errorf("%d messages still wait", left)
		}
	})
}

func TestAMessageFarBackInTheBacklogExpiresOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithRefunds(t, 500)
		brief := message("k", 1)
		brief.Type, brief.Expires = "refunded", time.Now().Add(30*time.Second)
		enqueue(t, store, brief, message("k", 2))
		h := withoutRefunds()
		_, stop := start(t, h.config(store))
		defer stop()
		time.Sleep(29 * time.Second)
		before := h.calls()
		time.Sleep(2 * time.Second)
		if after := h.calls(); before != 0 || after != 1 {
			t.Errorf("the next message of its key had %d calls before the expiry, and %d after it", before, after)
		}
	})
}

// slowly makes each call of a handler take a time that depends on its message.
type slowly struct {
	*eventHandler
	takes func(outbox.Message) time.Duration
}

func (s slowly) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	time.Sleep(s.takes(msgs[0]))
	return s.eventHandler.Publish(ctx, msgs)
}

func TestNewMessagesDoNotWaitForARecalledBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithRefunds(t, 1000)
		runFor(t, withoutRefunds().config(store), time.Second)
		var isHandled atomic.Bool
		config := (&eventHandler{}).config(store)
		config.Routes[0].Publisher = slowly{&eventHandler{}, func(m outbox.Message) time.Duration {
			isHandled.CompareAndSwap(false, m.Key == "new")
			return 3 * time.Second
		}}
		_, stop := start(t, config)
		defer stop()
		time.Sleep(10 * time.Second)
		enqueue(t, store, message("new", 1))
		if time.Sleep(10 * time.Second); !isHandled.Load() {
			t.Error("the new message still waits")
		}
	})
}

func TestACallThatOutlastsTheHandoverMissesNoRecall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := storeWithRefunds(t, 300)
		old := withUnknownTasks().config(store)
		old.Routes[0].Publisher = slowly{withUnknownTasks(), func(m outbox.Message) time.Duration {
			if m.Key == "slow" {
				return 8 * time.Second
			}
			return 0
		}}
		_, stopOld := start(t, old)
		time.Sleep(2 * time.Second)
		enqueue(t, store, message("slow", 1))
		_, stop := start(t, (&eventHandler{}).config(store))
		defer stop()
		time.Sleep(2 * time.Second)
		_ = stopOld()
		time.Sleep(20 * time.Second)
		if left := len(store.Parked("charge")); left > 0 {
			t.Errorf("%d messages still wait", left)
		}
	})
}

func TestAMessageThatWaitsForItsTopicExpiresOnTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
		for _, topic := range []string{"users", "orders"} {
			route := relay.Route{Name: "all", Topics: []string{topic}, Publisher: &membroker.Publisher{Broker: broker}}
			config := relay.Config{Store: store, Routes: []relay.Route{route}}
			_, stop := start(t, config)
			defer stop()
			time.Sleep(15 * time.Second)
		}
		enqueueRefunds(t, store, 300)
		brief, next := message("k", 1), message("k", 2)
		brief.Expires, next.Topic = time.Now().Add(30*time.Second), "users"
		enqueue(t, store, brief, next)
		if time.Sleep(70 * time.Second); len(broker.Messages("users")) != 1 {
			t.Error("the key's next message was not sent")
		}
	})
}

func runFor(t *testing.T, config relay.Config, d time.Duration) {
	_, stop := start(t, config)
	time.Sleep(d)
	if err := stop(); err != nil {
		t.Error(err)
	}
}
