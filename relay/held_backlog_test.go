package relay_test

import (
	"context"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// The backlog is as large as the relay's memory, and shares the only shard and the only call with another key.
func TestBacklogBehindAFailedMessageDelaysNoOtherKey(t *testing.T) {
	testsize.Slow(t)
	const behind, call = 10_000, 10 * time.Millisecond
	for action, first := range map[admin.Action]int{admin.Retry: 1, admin.Discard: 2} {
		t.Run(string(action), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
				faults := script{errors: map[string][]error{"1": times(1, outbox.Permanent(errTest))}}
				publisher := &membroker.Publisher{Broker: broker, Before: faults.before}
				route := orders(publisherFunc(func(ctx context.Context, msgs []outbox.Message) []outbox.Result {
					time.Sleep(call)
					return publisher.Publish(ctx, msgs)
				}))
				route.Concurrency = 1
				numbers(t, store, 1+behind, "held")
				enqueue(t, store, message("other", 0))
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
				defer stop()

				want := []string{"0"}
				for _, wait := range []time.Duration{time.Second, time.Minute} {
					time.Sleep(wait)
					if got := payloads(broker.Messages("orders")); !slices.Equal(got, want) {
						t.Fatalf("after %v, %d messages have arrived, want only that of the other key", wait, len(got))
					}
				}

				operate(t, store, action, "1")
				time.Sleep(2 * behind * call)
				for n := first; n <= 1+behind; n++ {
					want = append(want, strconv.Itoa(n))
				}
				if got := payloads(broker.Messages("orders")); !slices.Equal(got, want) {
					t.Errorf("%d messages have arrived, want %d in order", len(got), len(want))
				}
			})
		})
	}
}
