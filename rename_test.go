package postrider_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/broker/membroker"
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

func TestAnOldNameThatIsUsedAgainTakesNoMessagesAway(t *testing.T) {
	f := newFixture(t)
	renamed := Orders.Handle("invoices", bill, postrider.HandlerOptions{Continue: "billing"})
	f.enqueue(order("k", "1"))
	w, stop := f.start(renamed)
	f.awaitOutcomes(w, 1, 0)
	stop()

	f.enqueue(order("k", "2"))
	w, _ = f.start(Orders.HandleBatch("billing", countOrders))
	f.awaitOutcomes(w, 2, 0)
	w, _ = f.start(renamed)
	f.awaitOutcomes(w, 1, 0)
	f.wantEffects("billing", "1 2")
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

	f.startWith(postrider.Options{Lease: time.Second}, orders.Handle("mail", bill))
	f.awaitLog(`run: postrider route remove billing --schema events"`)
	f.awaitLog(`run: postrider route remove --schema events -- -export"`)
}
