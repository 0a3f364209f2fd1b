package relay_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Status reads a limited number of messages, and printed ones pile up.
func TestPrintedMessagesHideNoUnroutedOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		metrics := slices.Repeat([]outbox.Message{{Topic: "metrics"}}, 50)
		tx := store.Begin()
		if err := outbox.NewWriter(store).Enqueue(t.Context(), tx, slices.Concat(metrics, []outbox.Message{{Topic: "typo"}}, metrics)...); err != nil {
			t.Fatal(err)
		}
		if err := tx.Commit(); err != nil {
			t.Fatal(err)
		}
		for _, route := range []relay.Route{
			{Name: "sender", Topics: []string{"mail"}},
			{Name: "printer", Topics: []string{"metrics"}, To: "stdout:"},
		} {
			route.Publisher = &membroker.Publisher{Broker: membroker.New()}
			r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{route}, Logger: quiet})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := r.RunOnce(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		status, err := memstore.NewAdmin(store).Status(t.Context(), admin.StatusOptions{CountUpTo: 10, LookBack: 10})
		if err != nil {
			t.Fatal(err)
		}
		if len(status.Unrouted) != 1 || status.Unrouted[0].Topic != "typo" || status.Unrouted[0].AtLeast {
			t.Errorf("unrouted: %+v, want exactly the message with the topic typo", status.Unrouted)
		}
	})
}
