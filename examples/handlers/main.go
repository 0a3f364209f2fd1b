// Command handlers is a whole service without a broker: an HTTP API, the outbox, the relay and
// three handlers, on one PostgreSQL database.
package main

import (
	"cmp"
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
)

const tables = `
	CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY);
	CREATE TABLE IF NOT EXISTS invoices (order_id text NOT NULL);
	CREATE TABLE IF NOT EXISTS parcels (order_id text NOT NULL);
	CREATE TABLE IF NOT EXISTS bookings (order_id text NOT NULL)`

type Order struct {
	ID string `json:"id"`
}

type Invoice struct {
	OrderID string `json:"orderId"`
}

var (
	Orders   = postrider.NewTopic[Order]("orders")
	Invoices = postrider.NewTopic[Invoice]("invoices")
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, os.Getenv("DATABASE_URL"), cmp.Or(os.Getenv("ADDRESS"), "127.0.0.1:3000")); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, databaseURL, address string) error {
	config, err := pgxpool.ParseConfig(databaseURL)
	if err != nil {
		return err
	}
	// If this process freezes, the server rolls its handlers back. Behind PgBouncer, set it for the role instead.
	config.ConnConfig.RuntimeParams["idle_in_transaction_session_timeout"] = "1min"
	db, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := postrider.Migrate(ctx, db); err != nil {
		return err
	}
	if _, err := db.Exec(ctx, tables); err != nil {
		return err
	}

	listener, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	log.Print("listening on http://", listener.Addr())
	mux := http.NewServeMux()
	mux.Handle("PUT /orders/{id}", placeOrder(db))
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	defer server.Close()
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.Fatal(err)
		}
	}()
	return postrider.Work(ctx, db, postrider.Options{},
		Orders.Handle("billing", invoice),
		Orders.Handle("shipping", pack),
		Invoices.Handle("accounting", book),
	)
}

// placeOrder saves an order and its event in one transaction.
func placeOrder(db *pgxpool.Pool) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, id := r.Context(), r.PathValue("id")
		err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
			inserted, err := tx.Exec(ctx, `INSERT INTO orders (id) VALUES ($1) ON CONFLICT DO NOTHING`, id)
			if err != nil || inserted.RowsAffected() == 0 {
				return err
			}
			return Orders.Enqueue(ctx, tx, id, Order{ID: id})
		})
		if err != nil {
			log.Print(err)
			http.Error(w, "the order was not saved", http.StatusInternalServerError)
		}
	}
}

func invoice(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
	if _, err := tx.Exec(ctx, `INSERT INTO invoices (order_id) VALUES ($1)`, m.Data.ID); err != nil {
		return err
	}
	return Invoices.Enqueue(ctx, tx, m.Key, Invoice{OrderID: m.Data.ID})
}

func pack(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
	_, err := tx.Exec(ctx, `INSERT INTO parcels (order_id) VALUES ($1)`, m.Data.ID)
	return err
}

func book(ctx context.Context, tx pgx.Tx, m postrider.Received[Invoice]) error {
	_, err := tx.Exec(ctx, `INSERT INTO bookings (order_id) VALUES ($1)`, m.Data.OrderID)
	return err
}
