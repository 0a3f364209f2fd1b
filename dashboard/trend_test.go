package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// slowBroker takes 10 messages a second.
type slowBroker struct{}

func (slowBroker) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	time.Sleep(time.Duration(len(msgs)) * 100 * time.Millisecond)
	return make([]outbox.Result, len(msgs))
}

func TestCatchingUpIsNotAsRedAsFallingBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		enqueue := func(n int) {
			tx := store.Begin()
			if err := errors.Join(outbox.NewWriter(store).Enqueue(t.Context(), tx, slices.Repeat([]outbox.Message{{Topic: "orders", Key: "k"}}, n)...), tx.Commit()); err != nil {
				t.Fatal(err)
			}
		}
		enqueue(3000)
		r, err := relay.New(relay.Config{Store: store, Logger: slog.New(slog.DiscardHandler), Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: slowBroker{}}}})
		if err != nil {
			t.Fatal(err)
		}
		untilEnd(t, r.Run)
		d := start(t, Config{Store: memstore.NewAdmin(store)})
		time.Sleep(100 * time.Second) // no page is open, so the trend comes from the looks of Run
		shows(t, d, "GET /", `class="verdict warn"`, `class="badge warn">late<`, "shrinks by 10 a second", "done in about 3m")
		shows(t, d, "GET /routes", ">catching up<", "shrinks by 10 a second")
		shows(t, d, "GET /api/v1/status", `"seconds_left"`, `"catching_up"`)
		for range 25 {
			enqueue(30)
			time.Sleep(time.Second)
			ask(d, "GET /")
		}
		shows(t, d, "GET /", `class="verdict bad"`, `class="badge bad">error<`, "grows by 20 a second")
		if page := ask(d, "GET /").Body.String(); strings.Contains(page, "Done in") {
			t.Errorf("a backlog that grows has no end: %s", page)
		}
	})
}
