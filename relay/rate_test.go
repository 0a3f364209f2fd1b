package relay_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/broker/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/memstore"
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
