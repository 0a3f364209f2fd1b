package postrider_test

import (
	"context"
	"fmt"
	"log"
	"math"
	"os"
	"os/signal"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
)

// An order is enqueued, and a handler writes its invoice.
func Example() {
	type Order struct {
		ID string `json:"id"`
	}
	orders := postrider.NewTopic[Order]("orders")

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	pool, err := pgxpool.New(ctx, os.Getenv("DATABASE_URL"))
	if err != nil {
		log.Fatal(err)
	}
	defer pool.Close()
	if err := postrider.Migrate(ctx, pool); err != nil {
		log.Fatal(err)
	}

	err = pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		return orders.Enqueue(ctx, tx, "4711", Order{ID: "4711"})
	})
	if err != nil {
		log.Fatal(err)
	}

	billing := orders.Handle("billing", func(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
		_, err := tx.Exec(ctx, `INSERT INTO invoices (order_id) VALUES ($1)`, m.Data.ID)
		return err
	})
	if err := postrider.Work(ctx, pool, postrider.Options{}, billing); err != nil {
		log.Fatal(err)
	}
}

func ExampleNewEvent() {
	type Refund struct {
		Amount float64 `json:"amount"`
	}
	orders := postrider.NewTopic[Order]("orders")
	refunds := postrider.NewEvent[Refund](orders, "order.refunded")

	m, _ := refunds.Encode("4711", Refund{Amount: 2.5})
	fmt.Println(m.Topic, m.Type, string(m.Payload))
	_, err := refunds.Encode("4711", Refund{Amount: math.NaN()})
	fmt.Println(err)
	// Output:
	// orders order.refunded {"amount":2.5}
	// topic "orders", type "order.refunded": field amount is not a finite number
}
