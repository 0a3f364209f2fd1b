package relay_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestAFailedMessageBlocksNoKeyWithoutOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		route := picky(membroker.New(), func(context.Context, int) error { return outbox.Permanent(errAway) })
		route.Order, route.OnFailure = relay.OrderNone, relay.Hold
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		defer func() { _ = stop() }()
		numbers(t, store, 1, "k")
		time.Sleep(5 * time.Second)
		page, err := admin.New(memstore.NewAdmin(store)).List(t.Context(), admin.Query{})
		if err != nil || len(page.Messages) != 1 || page.Messages[0].State != outbox.StateFailed || page.Messages[0].Holds {
			t.Errorf("%+v, %v", page.Messages, err)
		}
	})
}
