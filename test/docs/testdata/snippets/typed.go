package snippets

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/outboxtest"
)

type Order struct {
	ID string `json:"id"`
}

func (o Order) Validate() error {
	if o.ID == "" {
		return errors.New("id is empty")
	}
	return nil
}

type Refund struct {
	OrderID string `json:"orderId"`
}

var Orders = postrider.NewTopic[Order]("orders")

var Refunds = postrider.NewEvent[Refund](Orders, "order.refunded")

var (
	bill             func(context.Context, pgx.Tx, postrider.Received[Order]) error
	refund           func(context.Context, pgx.Tx, postrider.Received[Refund]) error
	sendConfirmation func(context.Context, Order) error
	renderPDF        func(context.Context, Order) error
)

func enqueueLater(ctx context.Context, tx pgx.Tx, order Order) error {
	err := Orders.Enqueue(ctx, tx, order.ID, order, postrider.EnqueueOptions{
		NotBefore: time.Now().Add(time.Hour),
		Expires:   time.Now().Add(24 * time.Hour),
		Headers:   map[string]string{"tenant": "acme"},
	})
	return err
}

func workAllKinds(ctx context.Context, pool *pgxpool.Pool) error {
	return postrider.Work(ctx, pool, postrider.Options{},
		Orders.Handle("billing", bill),
		Refunds.Handle("billing", refund),
		Orders.GiveUp("billing", markUnbilled),
		Orders.HandleWithoutTx("mail", mail, postrider.HandlerOptions{MaxAttempts: 5}).Ignoring("order.refunded"),
		Orders.HandleBatch("stats", count, postrider.HandlerOptions{BatchSize: 500, Order: "none"}).Ignoring("*"),
	)
}

// markUnbilled runs in place of bill when a message would fail or expire.
func markUnbilled(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET billing_error = $2 WHERE id = $1`, m.Data.ID, m.Failure.Error)
	return err
}

// mail has no transaction, and runs at least once.
func mail(ctx context.Context, m postrider.Received[Order]) error {
	return sendConfirmation(ctx, m.Data)
}

// count gets many messages in one transaction.
func count(ctx context.Context, tx pgx.Tx, ms []postrider.Received[Order]) error {
	_, err := tx.Exec(ctx, `UPDATE stats SET orders = orders + $1`, len(ms))
	return err
}

func workSlowly(ctx context.Context, pool *pgxpool.Pool) error {
	render := func(ctx context.Context, m postrider.Received[Order]) error {
		return renderPDF(ctx, m.Data) // returns an error once ctx is cancelled
	}
	return postrider.Work(ctx, pool, postrider.Options{Drain: 65 * time.Second},
		Orders.HandleWithoutTx("pdf", render, postrider.HandlerOptions{Timeout: time.Minute}),
	)
}

func testWithAClock(t *testing.T, pool *pgxpool.Pool, handlers []postrider.Handler) {
	worker := outboxtest.NewWorker(t, pool, handlers...)
	worker.Advance(time.Hour)               // timers and schedules fire, and messages become due or expire
	sent := worker.Deliver()                // what each handler took; any error but a snooze fails the test
	failures := worker.DeliverWithRetries() // moves the clock through all attempts
	t.Log(sent, failures)
}
