package relay_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Five times as many messages come as the rate allows, so the oldest one is always about to expire.
func TestOverloadedRouteKeepsRateAndExpiry(t *testing.T) {
	for _, rate := range []int{1, 50} {
		synctest.Test(t, func(t *testing.T) {
			store, broker := memstore.New(memstore.Options{}), membroker.New()
			route := answering(broker, func(_ context.Context, m outbox.Message) error {
				if late := time.Since(m.Expires); late >= 0 {
					t.Errorf("a call starts %v after the expiry", late)
				}
				return nil
			})
			route.Rate = float64(rate)
			_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
			const seconds = 20
			for i := range 5 * rate * seconds {
				m := message("", i)
				m.Expires = time.Now().Add(2 * time.Second)
				enqueue(t, store, m)
				time.Sleep(time.Second / time.Duration(5*rate))
			}
			if err := stop(); err != nil {
				t.Fatal(err)
			}
			if sent := len(broker.Messages("orders")); sent < rate*(seconds-2) || sent > rate*(seconds+1) {
				t.Errorf("sent %d messages in %d s at rate %d", sent, seconds, rate)
			}
		})
	}
}

func TestTotalRateHoldsWhileRelaysComeAndGo(t *testing.T) {
	for _, total := range []int{1, 10, 100} {
		synctest.Test(t, func(t *testing.T) {
			const seconds = 20
			store, broker := memstore.New(memstore.Options{Shards: 8}), membroker.New()
			for i := range 10 * total * seconds {
				enqueue(t, store, message(fmt.Sprint(i), i))
			}
			route := answering(broker, nil)
			route.TotalRate = float64(total)
			var stops []func() error
			for _, relays := range []int{1, 3, 2, 1} {
				before := len(broker.Messages("orders"))
				for len(stops) < relays {
					_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
					stops = append(stops, stop)
				}
				for ; len(stops) > relays; stops = stops[1:] {
					if err := stops[0](); err != nil {
						t.Error(err)
					}
				}
				time.Sleep(seconds * time.Second)
				if sent := len(broker.Messages("orders")) - before; sent < total*(seconds-2)-relays || sent > total*seconds+total/5+relays {
					t.Errorf("%d relays sent %d messages in %d s at a total rate of %d", relays, sent, seconds, total)
				}
			}
			if err := stops[0](); err != nil {
				t.Error(err)
			}
		})
	}
}

// One key is on one shard, but may use the share of all shards that its relay holds.
func TestLowerOfBothRatesApplies(t *testing.T) {
	for _, rates := range [][2]float64{{5, 50}, {50, 5}} {
		synctest.Test(t, func(t *testing.T) {
			store, broker := memstore.New(memstore.Options{Shards: 8}), membroker.New()
			numbers(t, store, 100, "k")
			route := answering(broker, nil)
			route.Rate, route.TotalRate = rates[0], rates[1]
			_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
			defer stop()
			time.Sleep(10 * time.Second)
			if sent := len(broker.Messages("orders")); sent < 48 || sent > 51 {
				t.Errorf("sent %d messages in 10 s with the rates %v", sent, rates)
			}
		})
	}
}

// Each destination's first message after the outage is a probe, which does not wait for the rate.
func TestProbesThatSucceedCountAgainstTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate, destinations, seconds = 10, 50, 20
		store, broker, recovery := memstore.New(memstore.Options{Shards: 1}), membroker.New(), time.Now().Add(time.Minute)
		for i := range 20 * destinations {
			enqueue(t, store, outbox.Message{Topic: fmt.Sprint("topic", i%destinations)})
		}
		var sent atomic.Int64
		publisher := &membroker.Publisher{Broker: broker, Before: func(context.Context, outbox.Message) error {
			if time.Now().Before(recovery) {
				return outbox.Unavailable(errTest)
			}
			sent.Add(1)
			return nil
		}}
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{{Name: "all", Topics: []string{"**"}, Rate: rate, Publisher: publisher}}})
		time.Sleep(time.Until(recovery) + seconds*time.Second)
		if n := sent.Load(); n > rate*(seconds+1) || n < rate*seconds/2 {
			t.Errorf("sent %d messages in %d s at rate %d", n, seconds, rate)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}
