// Command consume writes an invoice for each order that it gets from a Redis stream. Its inbox in
// PostgreSQL ignores a message that comes twice. docs/guide/start.md runs it.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/broker/redisbroker"
)

type Order struct {
	Total int `json:"total"`
}

var Orders = postrider.NewTopic[Order]("orders", postrider.TopicOptions{Type: "order.created"})

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: consume DATABASE_URL REDIS_URL")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, databaseURL, brokerURL string) error {
	db, err := pgxpool.New(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer db.Close()

	consumer, end, err := redisbroker.OpenConsumer(brokerURL, redisbroker.ConsumerConfig{})
	if err != nil {
		return err
	}
	defer end()

	options := postrider.HandlerOptions{Timeout: 10 * time.Second, InboxRetention: 30 * 24 * time.Hour}
	return postrider.Work(ctx, db, postrider.Options{}, Orders.Handle("billing", invoice, options).From(consumer))
}

func invoice(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
	fmt.Printf("handling %s %+v\n", m.Type, m.Data)
	_, err := tx.Exec(ctx, `INSERT INTO invoices (order_id, event) VALUES ($1, $2)`, m.Key, m.Data)
	return err
}
