package dashboard

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestDroppedMessagesAreShownByFate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		enqueue := func(n int) {
			tx := store.Begin()
			if err := outbox.NewWriter(store).Enqueue(t.Context(), tx, slices.Repeat([]outbox.Message{{Topic: "sms"}}, n)...); err != nil {
				t.Fatal(err)
			}
			if err := tx.Commit(); err != nil {
				t.Fatal(err)
			}
		}
		serve := func(name, topic string) {
			route := relay.Route{Name: name, Topics: []string{topic}, Publisher: &membroker.Publisher{Broker: membroker.New()}}
			r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}, Logger: slog.New(slog.DiscardHandler)})
			if err != nil {
				t.Fatal(err)
			}
			pastGrace, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			defer cancel()
			if err := r.Run(pastGrace); err != nil {
				t.Fatal(err)
			}
		}
		serve("notify", "sms")
		enqueue(2)
		serve("texts", "push")
		enqueue(3)
		serve("texts", "sms")
		serve("notify", "mail")

		d := start(t, Config{Store: memstore.NewAdmin(store)})
		shows(t, d, "GET /", "never sent: 2, sent by route texts: 3", "--state failed --dropped sent", "--route texts --state skipped,unrouted --dropped unsent")
		shows(t, d, "GET /failures", "no route has sent it", "another route has sent it", "dropped=unsent", "dropped=sent")
		shows(t, d, "GET /messages?state=failed&dropped=unsent", `name="dropped" value="unsent" checked`)
	})
}
