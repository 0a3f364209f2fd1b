package postrider_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/pgstore"
)

func TestARenamedBatchHandlerSkipsWhatItsOldNameHasHandled(t *testing.T) {
	f := newFixture(t)
	one, two, three := order("k", "1"), order("k", "2"), order("k", "3")
	f.check(f.publish(f.publisherOf(Orders.HandleBatch("old", countOrders)), two)) // as before a crash: no outcome is stored
	f.enqueue(one, two, three)
	w, _ := f.start(Orders.HandleBatch("new", countOrders, postrider.HandlerOptions{Continue: "old"}))
	f.awaitOutcomes(w, 3, 0)
	f.wantEffects("stats", "2 1+3")
}

// An older relay has moved the route to its new name, and has left the inbox records under the old one.
func TestAMovedHandlerSkipsWhatEitherNameHasHandled(t *testing.T) {
	f := newFixture(t)
	one, two, three := order("k", "1"), order("k", "2"), order("k", "3")
	f.enqueue(one)
	w, stop := f.start(Orders.Handle("invoices", bill))
	f.awaitOutcomes(w, 1, 0)
	stop()
	f.check(f.publish(f.publisherOf(Orders.Handle("billing", bill)), two))

	f.enqueue(two)
	w, stop = f.start(Orders.Handle("invoices", bill, postrider.HandlerOptions{Continue: "billing"}))
	f.awaitOutcomes(w, 1, 0)
	stop()
	f.enqueue(one, two, three)
	w, _ = f.start(Orders.Handle("billing", bill))
	f.awaitOutcomes(w, 3, 0)
	f.wantEffects("billing", "1 2 3")
}

func TestAFreedNameSharesNothingWithTheRenamedHandler(t *testing.T) {
	f := newFixture(t)
	f.enqueue(order("k", "1"))
	w, stop := f.start(Orders.Handle("invoices", bill, postrider.HandlerOptions{Continue: "billing"}))
	f.awaitOutcomes(w, 1, 0)
	stop()

	both := []postrider.Handler{Orders.Handle("invoices", bill), Orders.HandleBatch("billing", countOrders)}
	if err := postrider.Work(t.Context(), f.pool, postrider.Options{}, both...); err == nil || !strings.Contains(err.Error(), "route remove billing") {
		t.Fatalf("a worker with both names: %v", err)
	}
	_, err := admin.New(pgstore.NewAdmin(f.pool, "")).RemoveRoute(t.Context(), "billing", false, "ann", "")
	f.check(err)
	w, _ = f.start(both...)
	f.awaitOutcomes(w, 1, 0)
	f.wantEffects("billing", "1")
	f.wantEffects("stats", "1")
}

func TestTheCommandForARemovedHandlerNamesTheSchema(t *testing.T) {
	testsize.Slow(t)
	f := newEmptyFixture(t)
	_, err := pgstore.Migrate(t.Context(), f.pool, pgstore.Options{Schema: "events"})
	f.check(err)
	orders := postrider.NewTopic[Order]("orders", postrider.TopicOptions{Schema: "events"})
	f.commit(func(ctx context.Context, tx pgx.Tx) error { return orders.Enqueue(ctx, tx, "k", Order{ID: "1"}) })
	w, stop := f.start(orders.Handle("billing", bill), orders.Publish("-export", &membroker.Publisher{Broker: membroker.New()}))
	f.awaitOutcomes(w, 2, 0)
	stop()

	f.startWith(postrider.Options{Lease: time.Second}, orders.Handle("mail", bill, postrider.HandlerOptions{Start: "now"}))
	f.awaitLog(`run: postrider route remove billing --schema events"`)
	f.awaitLog(`run: postrider route remove --schema events -- -export"`)
}
