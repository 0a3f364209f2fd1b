package relay_test

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// receiverTime is how long the receiver of a neighbourhood takes.
const receiverTime = 20 * time.Millisecond

// neighbourhood is a route with quiet traffic beside a noisy neighbour, in fake time.
type neighbourhood struct {
	*testing.T
	store  *memstore.Store
	broker *membroker.Broker
	config relay.Config
	route  *relay.Route
	relay  *relay.Relay
	stop   func() error

	noisy    func(context.Context, outbox.Message) error // answers the neighbour; may be nil
	latency  time.Duration                               // of the receiver
	enqueued int
	calls    atomic.Int64
	arrivals sync.Map // the latency of each quiet message, by number
}

func withNeighbour(t *testing.T, name string, test func(*neighbourhood)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			n := &neighbourhood{T: t, latency: receiverTime, store: memstore.New(memstore.Options{Shards: 2}), broker: membroker.New()}
			route := orders(likeWebhook{&membroker.Publisher{Broker: n.broker, Queue: "orders", Before: n.receive}})
			n.config = relay.Config{Store: n.store, Logger: quiet, Routes: []relay.Route{route}, Limits: relay.Limits{InFlightMessages: 400}}
			n.route, n.stop = &n.config.Routes[0], func() error { return nil }
			defer func() { _ = n.stop() }() // calls may hang
			test(n)
		})
	})
}

func (n *neighbourhood) receive(ctx context.Context, m outbox.Message) error {
	n.calls.Add(1)
	time.Sleep(n.latency)
	if m.Type == "quiet" {
		n.arrivals.Store(string(m.Payload), time.Since(m.CreatedAt))
	} else if n.noisy != nil {
		return n.noisy(ctx, m)
	}
	return nil
}

func (n *neighbourhood) start() {
	r, stop := start(n, n.config)
	n.relay, n.stop = r, sync.OnceValue(stop)
}

func (n *neighbourhood) stats() relay.RouteStats { return n.relay.Stats().Routes[0] }

// report returns the report of the running relay.
func (n *neighbourhood) report() (report storage.Report) {
	texts, err := n.store.Reports(n.Context())
	for _, text := range texts {
		err = json.Unmarshal(text, &report)
	}
	if err != nil || len(texts) != 1 {
		n.Fatalf("%s: %v", texts, err)
	}
	return report
}

// burst enqueues messages in one transaction. Each has its own key, unless a change sets one.
func (n *neighbourhood) burst(count int, changes ...func(*outbox.Message)) {
	msgs := make([]outbox.Message, count)
	for i := range msgs {
		n.enqueued++
		msgs[i] = message(fmt.Sprint("k", n.enqueued), n.enqueued)
		for _, change := range changes {
			change(&msgs[i])
		}
	}
	enqueue(n, n.store, msgs...)
}

func ofKey(key string) func(*outbox.Message) { return func(m *outbox.Message) { m.Key = key } }
func isQuiet(m *outbox.Message)              { m.Type = "quiet" }
func inASecond(m *outbox.Message)            { m.NotBefore = time.Now().Add(time.Second) }

// wantQuietWithin sends quiet traffic for two seconds, and checks the latency of each message.
func (n *neighbourhood) wantQuietWithin(limit time.Duration, changes ...func(*outbox.Message)) {
	n.Helper()
	first := n.enqueued + 1
	for range 40 {
		n.burst(1, append(changes, isQuiet)...)
		time.Sleep(53 * time.Millisecond)
	}
	time.Sleep(limit)
	for i := first; i <= n.enqueued; i++ {
		if took, ok := n.arrivals.Load(strconv.Itoa(i)); !ok || took.(time.Duration) > limit {
			n.Fatalf("quiet message %d took %v, want at most %v; %+v", i-first, took, limit, n.stats())
		}
	}
	if s := n.stats(); s.InFlight > s.Limits.InFlightMessages || s.InFlightBytes > s.Limits.InFlightBytes {
		n.Errorf("too much is in flight: %+v", s)
	}
}

// wantAllAfter checks that each message has arrived once, in the order of its key.
func (n *neighbourhood) wantAllAfter(wait time.Duration) {
	n.Helper()
	time.Sleep(wait)
	got := n.broker.Messages("orders")
	if len(got) != n.enqueued {
		n.Fatalf("%d of %d messages have arrived; %+v", len(got), n.enqueued, n.stats())
	}
	wantInOrder(n, got, n.enqueued)
}

func (n *neighbourhood) wantParking(want bool) {
	n.Helper()
	if s := n.stats(); (s.Pending+s.Blocked > 0) != want {
		n.Errorf("%d messages were parked, want some: %t", s.Pending+s.Blocked, want)
	}
}
