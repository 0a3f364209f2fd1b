package outboxtest_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/relay"
)

// testDeliver runs two handlers of orders, and one for what the first enqueues.
func testDeliver[Tx any](t *testing.T, s outboxtest.Schema, db any, inserter outbox.Inserter[Tx], store inbox.Store[Tx]) {
	writer := outbox.NewWriter(inserter)
	route := func(name, topic string, effect func(context.Context, Tx, outbox.Message) error) relay.Route {
		handler := inbox.New(store, name, inbox.Options{Logger: slog.New(slog.DiscardHandler)}).Publisher(effect)
		return relay.Route{Name: name, Topics: []string{topic}, Publisher: handler}
	}
	invoice := func(ctx context.Context, tx Tx, m outbox.Message) error {
		return writer.Enqueue(ctx, tx, outbox.Message{Topic: "invoices", Key: m.Key})
	}
	checkFields := func(_ context.Context, _ Tx, m outbox.Message) error {
		if !m.CreatedAt.IsZero() {
			t.Error("CreatedAt is set, unlike in production")
		}
		return nil
	}
	routes := []relay.Route{route("accounting", "invoices", checkFields), route("billing", "orders.*", invoice), route("shipping's", "orders.*", checkFields)}
	check(t, store.InTx(t.Context(), func(tx Tx) error {
		return writer.Enqueue(t.Context(), tx, outbox.Message{Topic: "orders.placed", Key: "1"})
	}))

	got := s.Deliver(t, db, routes[:2]...)
	if len(got) != 2 || len(got["billing"]) != 1 || len(got["accounting"]) != 1 || got["accounting"][0].Topic != "invoices" {
		t.Errorf("delivered %v, want one order and one invoice", got)
	}
	if got := s.Deliver(t, db, routes...); len(got) != 1 || len(got["shipping's"]) != 1 {
		t.Errorf("delivered %v, want only the order, to the new route", got)
	}
	failing := route("mail", "invoices", func(context.Context, Tx, outbox.Message) error { return errors.New("no address") })
	wantFailure(t, "route mail: no address", func(t testing.TB) { s.Deliver(t, db, failing) })
	sameInbox := routes[1]
	sameInbox.Name = "copy"
	wantFailure(t, "same inbox", func(t testing.TB) { s.Deliver(t, db, routes[1], sameInbox) })
}
