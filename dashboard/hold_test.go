package dashboard

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// failedOrder is a running relay and its dashboard. Message 0/1 has failed, and "paid" follows it in its key.
type failedOrder struct {
	*testing.T
	d     *Dashboard
	store *memstore.Store

	mu   sync.Mutex
	sent []string
}

func withFailedOrder(t *testing.T, onFailure relay.OnFailure, test func(*failedOrder)) {
	synctest.Test(t, func(t *testing.T) {
		f := &failedOrder{T: t, store: memstore.New(memstore.Options{Shards: 1})}
		route := relay.Route{Name: "r", Topics: []string{"orders"}, Publisher: f, OnFailure: onFailure, Retry: relay.RetryPolicy{MaxAttempts: 1}}
		r, err := relay.New(relay.Config{Store: f.store, Routes: []relay.Route{route}, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		untilEnd(t, r.Run)
		f.enqueue("wrong", "paid")
		f.d = start(t, Config{Store: memstore.NewAdmin(f.store)})
		test(f)
	})
}

func (f *failedOrder) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		if m.Type == "wrong" {
			results[i].Err = outbox.Retryable(errors.New("no postcode"))
		} else {
			f.sent = append(f.sent, m.Type)
		}
	}
	return results
}

func (f *failedOrder) enqueue(types ...string) {
	for _, eventType := range types {
		enqueueAll(f.T, f.store, outbox.Message{Topic: "orders", Key: "k", Type: eventType})
	}
	time.Sleep(time.Minute)
}

func (f *failedOrder) discard(filter string) {
	page := ask(f.d, "POST /actions?"+filter+" action=discard").Header().Get("Location")[1:]
	ask(f.d, "POST "+page+" step=start")
	time.Sleep(time.Minute)
}

func (f *failedOrder) wantSent(want ...string) {
	f.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.sent, want) {
		f.Errorf("sent %q, want %q", f.sent, want)
	}
}

func TestAdviceForAMessageThatHoldsItsKeyKeepsTheOrder(t *testing.T) {
	withFailedOrder(t, relay.Hold, func(f *failedOrder) {
		lacks(f.T, f.d, "GET /message?id=0/1", "discard it and enqueue a corrected one")
		shows(f.T, f.d, "GET /message?id=0/1", "those are sent first",
			"first discard the later unsent messages of its key, then the message itself, and enqueue them all again in order")
		f.discard("route=r&key=k&state=blocked")
		f.discard("route=r&message=0/1")
		f.enqueue("placed", "paid")
		f.wantSent("placed", "paid")
	})
}

func TestAdviceForAFailedMessageSaysThatItsKeyContinues(t *testing.T) {
	withFailedOrder(t, relay.Release, func(f *failedOrder) {
		shows(f.T, f.d, "GET /message?id=0/1", "enqueue a corrected one", "Later messages of its key do not wait")
		f.wantSent("paid")
	})
}

func TestRetryWarnsOfAnOvertakenMessageBeforeItStarts(t *testing.T) {
	const warning = "1 message has been overtaken"
	const order = `POST /api/v1/actions {"action":"retry","filter":{"route":"r"}}`
	form := func(f *failedOrder) string {
		return "GET " + ask(f.d, "POST /actions?route=r action=retry").Header().Get("Location")[1:]
	}
	withFailedOrder(t, relay.Release, func(f *failedOrder) {
		shows(f.T, f.d, form(f), `data-state="ready"`, warning, "can overwrite newer data", "discard such a message")
		shows(f.T, f.d, order, `"state":"ready"`, `"warnings":["`+warning, `"overtaken":1`)
	})
	withFailedOrder(t, relay.Hold, func(f *failedOrder) {
		lacks(f.T, f.d, form(f), "overtaken")
		lacks(f.T, f.d, order, "overtaken")
	})
}
