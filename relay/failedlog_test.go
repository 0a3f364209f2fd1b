package relay_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestTheLogSaysThatAFailedMessageBlocksItsKey(t *testing.T) {
	for _, c := range []struct {
		onFailure relay.OnFailure
		order     relay.Order
		blocks    bool
	}{{relay.Hold, relay.OrderKey, true}, {relay.Hold, relay.OrderNone, false}, {relay.Release, relay.OrderKey, false}} {
		synctest.Test(t, func(t *testing.T) {
			store, log := memstore.New(memstore.Options{}), &lines{}
			route := picky(membroker.New(), func(context.Context, int) error { return outbox.Permanent(errTest) })
			route.OnFailure, route.Order = c.onFailure, c.order
			enqueue(t, store, message("k", 1))
			_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.NewTextHandler(log, nil))})
			time.Sleep(time.Minute)
			if err := stop(); err != nil {
				t.Error(err)
			}
			failed := log.with("messages failed")
			if len(failed) != 1 {
				t.Fatalf("%+v: the log has %q", c, failed)
			}
			for _, text := range []string{"they block the later messages of their keys", "retry them to keep the order", "release or discard"} {
				if strings.Contains(failed[0], text) != c.blocks {
					t.Errorf("%+v: %q: the log has %s", c, text, failed[0])
				}
			}
		})
	}
}
