package relay_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestAFailedMessageBlocksItsKeyOnlyWithOrderAndHold(t *testing.T) {
	for _, c := range []struct {
		order     relay.Order
		onFailure relay.OnFailure
		holds     bool
	}{
		{relay.OrderKey, relay.Hold, true},
		{relay.OrderKey, relay.Release, false},
		{relay.OrderNone, relay.Hold, false},
	} {
		t.Run(fmt.Sprint(c.order, ", ", c.onFailure), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := memstore.New(memstore.Options{})
				route := picky(membroker.New(), func(context.Context, int) error { return outbox.Permanent(errAway) })
				route.Order, route.OnFailure = c.order, c.onFailure
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
				defer func() { _ = stop() }()
				numbers(t, store, 1, "k")
				time.Sleep(5 * time.Second)
				page, err := admin.New(memstore.NewAdmin(store)).List(t.Context(), admin.Query{})
				if err != nil || len(page.Messages) != 1 || page.Messages[0].State != outbox.StateFailed || page.Messages[0].Holds != c.holds {
					t.Errorf("%+v, %v", page.Messages, err)
				}

				enqueue(t, store, message("k", 2))
				time.Sleep(5 * time.Second)
				want := "1 failed, 2 failed"
				if c.holds {
					want = "1 failed, 2 blocked"
				}
				if got := parkedAs(store); got != want {
					t.Errorf("parked %q, want %q", got, want)
				}
			})
		})
	}
}
