package relay_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// subscribingStore calls before ahead of each transaction that changes subscriptions. An error fails it.
type subscribingStore struct {
	*memstore.Store
	before func(context.Context) error
}

func (s subscribingStore) Coverage() coverage.Tables {
	return subscribingTables{s.Store.Coverage(), s.before}
}

type subscribingTables struct {
	coverage.Tables
	before func(context.Context) error
}

func (t subscribingTables) Write(ctx context.Context, fn func(coverage.Writer) error) error {
	if err := t.before(ctx); err != nil {
		return err
	}
	return t.Tables.Write(ctx, fn)
}

// startOnTopics starts a relay of the route orders.
func startOnTopics(t *testing.T, store relay.Store, broker *membroker.Broker, topics ...string) *relay.Relay {
	route := relay.Route{Name: "orders", Topics: topics, Publisher: &membroker.Publisher{Broker: broker}}
	r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
	t.Cleanup(func() { _ = stop() })
	return r
}

func awaitBegun(t *testing.T, r *relay.Relay) {
	t.Helper()
	for range 600 {
		time.Sleep(100 * time.Millisecond)
		if s := r.Stats().Routes[0]; s.Begun {
			if s.Unfit != "" {
				t.Errorf("the route has begun, but is unfit: %s", s.Unfit)
			}
			return
		}
	}
	t.Fatalf("the route has not begun after a minute: %+v", r.Stats().Routes[0])
}

// On a slow link, subscribing on all shards takes longer than a lease.
func TestNewTopicIsNotSkippedOnceTheRouteHasBegun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shards, messages = 16, 100
		store, broker := memstore.New(memstore.Options{Shards: shards}), membroker.New()
		old, stopOld := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(&membroker.Publisher{Broker: broker})}})
		awaitBegun(t, old)
		slow := subscribingStore{store, func(ctx context.Context) error {
			backoff.Pause(ctx, 3*defaults.Lease/shards)
			return ctx.Err()
		}}
		awaitBegun(t, startOnTopics(t, slow, broker, "orders", "refunds"))
		cursors, err := coverage.ReadCursors(t.Context(), store.Coverage(), coverage.AllShards, nil)
		if err != nil || len(cursors) != shards {
			t.Fatalf("%d cursors: %v", len(cursors), err)
		}
		for _, c := range cursors {
			if !slices.Contains(c.Wanted(), "refunds") {
				t.Errorf("shard %d has only the topics %v", c.Shard, c.Wanted())
			}
		}
		for i := range messages {
			enqueue(t, store, outbox.Message{Topic: "refunds", Key: fmt.Sprint(i)})
		}
		time.Sleep(defaults.Lease)
		if err := stopOld(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(defaults.Lease)
		if got := len(broker.Messages("refunds")); got != messages {
			t.Errorf("%d of %d messages of the new topic arrived", got, messages)
		}
	})
}

func TestRelayThatCannotSubscribeSendsAndSaysWhyItIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{Shards: 4}), membroker.New()
		awaitBegun(t, startOnTopics(t, store, broker, "orders"))
		var repaired atomic.Bool
		failing := subscribingStore{store, func(context.Context) error {
			if repaired.Load() {
				return nil
			}
			return errAway
		}}
		r := startOnTopics(t, failing, broker, "orders", "refunds")
		time.Sleep(defaults.Lease)
		for i := range 40 {
			enqueue(t, store, message(fmt.Sprint(i), i))
		}
		time.Sleep(time.Second)
		s := r.Stats().Routes[0]
		if s.Sent == 0 {
			t.Error("the relay sends nothing")
		}
		if s.Begun || !strings.Contains(s.Unfit, "topics") || !strings.Contains(s.Unfit, errAway.Error()) {
			t.Errorf("Begun is %t, and Unfit is %q", s.Begun, s.Unfit)
		}
		repaired.Store(true)
		awaitBegun(t, r)
	})
}

// Only a change of topics needs a write.
func TestRouteBeginsIfThereIsNothingToSubscribe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		awaitBegun(t, startOnTopics(t, store, broker, "orders"))
		awaitBegun(t, startOnTopics(t, subscribingStore{store, func(context.Context) error { return errAway }}, broker, "orders"))
	})
}

// storeWithoutPredecessors fails the last request that a relay makes before it asks for leases.
type storeWithoutPredecessors struct{ *memstore.Store }

func (storeWithoutPredecessors) Before(context.Context, string, []string) ([]storage.Predecessor, error) {
	return nil, errAway
}

// A relay without a share asks for no lease, so only the roster shows that the store works again.
func TestSpareKeepsItsTopicsAfterAFailedRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
		route := orders(&membroker.Publisher{Broker: broker})
		first, stopFirst := start(t, relay.Config{Store: store, Owner: "a", Routes: []relay.Route{route}})
		defer func() { _ = stopFirst() }()
		awaitBegun(t, first)
		route.Topics = []string{"orders", "refunds"}
		spare, stopSpare := start(t, relay.Config{Store: storeWithoutPredecessors{store}, Owner: "b", Routes: []relay.Route{route}})
		defer func() { _ = stopSpare() }()
		time.Sleep(time.Second)
		if spare.Stats().Routes[0].Quota != 0 {
			t.Fatal("the second relay is no spare")
		}
		awaitBegun(t, spare)
		time.Sleep(2 * coverage.GraceLeases * defaults.Lease)
		cursors, err := coverage.ReadCursors(t.Context(), store.Coverage(), coverage.AllShards, nil)
		if err != nil {
			t.Fatal(err)
		}
		if topics := cursors[0].Wanted(); !slices.Contains(topics, "refunds") {
			t.Errorf("the route has only the topics %v", topics)
		}
	})
}
