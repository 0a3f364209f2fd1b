package relay_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// fencing is a broker that takes nothing of a lease once there is another one of the
// same shard.
type fencing struct {
	membroker.Publisher
	mu     sync.Mutex
	latest map[string]int
	open   int // publishers of leases that have not ended
}

type underLease struct {
	*fencing
	shard  string
	number int
	calls  atomic.Int32
}

func (f *fencing) Fence(route string, shard int) (outbox.Publisher, func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	at := fmt.Sprint(route, "/", shard)
	f.latest[at]++
	f.open++
	return &underLease{fencing: f, shard: at, number: f.latest[at]}, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.open--
	}
}

func (u *underLease) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	if u.calls.Add(1) > 1 {
		panic("two calls at a time")
	}
	defer u.calls.Add(-1)
	time.Sleep(time.Millisecond)
	u.mu.Lock()
	over := u.latest[u.shard] != u.number
	u.mu.Unlock()
	if !over {
		return u.Publisher.Publish(ctx, msgs)
	}
	results := make([]outbox.Result, len(msgs))
	for i := range results {
		results[i].Err = outbox.Fenced(errors.New("another producer has taken over"))
	}
	return results
}

// Another producer takes the place of the relay's, shard by shard: each time the relay
// gives that lease up and takes it anew, and no message spends an attempt on it.
func TestShutOutByTheBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const shards, n = 2, 1000
		store, broker := memstore.New(memstore.Options{Shards: shards}), membroker.New()
		publisher := &fencing{Publisher: membroker.Publisher{Broker: broker}, latest: map[string]int{}}
		route := orders(publisher)
		route.Retry.MaxAttempts = 1
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		time.Sleep(time.Second) // it has the shards
		const times = 5
		for i := range times {
			for shard := range shards {
				_, end := publisher.Fence("orders", shard)
				end()
			}
			for j := range n / times {
				enqueue(t, store, message(fmt.Sprint("key ", j%7), i*n/times+j+1))
			}
			time.Sleep(time.Minute)
		}
		s := r.Stats().Routes[0]
		if s.Fenced != times*shards || s.LeasesLost != times*shards || s.Sent != n || s.Failed+s.Retried+s.Unavailable+s.DuplicatesPossible != 0 || s.BreakerOpen {
			t.Errorf("stats %+v", s)
		}
		if publisher.open != shards {
			t.Errorf("%d publishers for %d shards", publisher.open, shards)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
		if publisher.open != 0 {
			t.Errorf("%d publishers have not ended", publisher.open)
		}
		wantInOrder(t, broker.Messages("orders"), n)
	})
}

// A lease's publisher has one call at a time, over all destinations, and none of them
// stands still because of that.
func TestFencedDestinations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n, topics = 1000, 5
		store, broker := memstore.New(memstore.Options{Shards: 2}), membroker.New()
		publisher := &fencing{Publisher: membroker.Publisher{Broker: broker}, latest: map[string]int{}}
		route := orders(publisher)
		route.Topics = []string{"**"}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		for i := range n {
			m := message(fmt.Sprint("key ", i%7), i)
			m.Topic = fmt.Sprint("topic-", i%topics)
			enqueue(t, store, m)
		}
		time.Sleep(2 * time.Second) // less than a renewal of the lease takes to come
		if s := r.Stats().Routes[0]; s.Sent != n || s.DestinationsKnown != topics {
			t.Errorf("stats %+v", s)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	})
}
