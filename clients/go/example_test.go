package postrider_test

import (
	"context"
	"database/sql"
	"log"
	"time"

	postrider "github.com/postrider/postrider/clients/go"
)

// db is the application's PostgreSQL database, after `postrider migrate up`.
var db *sql.DB

// The order and its message commit together. With pgx, write postrider.Pgx(tx).
func Example() {
	placeOrder := func(ctx context.Context, id string) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()

		if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id) VALUES ($1)`, id); err != nil {
			return err
		}
		err = postrider.SQL(tx).Enqueue(ctx, postrider.Message{
			Topic: "orders", Key: id, Type: "order.created", Payload: []byte(`{"total":1990}`),
		})
		if err != nil {
			return err
		}
		return tx.Commit()
	}

	if err := placeOrder(context.Background(), "4711"); err != nil {
		log.Fatal(err)
	}
}

// A consumer skips duplicates. It acknowledges the message only if invoice returns nil.
func ExampleTx_Record() {
	invoice := func(ctx context.Context, messageID, orderID string) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()

		first, err := postrider.SQL(tx).Record(ctx, "billing", messageID)
		if err != nil {
			return err
		}
		if !first {
			return nil // a duplicate
		}
		if _, err := tx.ExecContext(ctx, `INSERT INTO invoices (order_id) VALUES ($1)`, orderID); err != nil {
			return err
		}
		return tx.Commit()
	}

	if err := invoice(context.Background(), "0199c82c-c000-7000-8000-000000000001", "4711"); err != nil {
		log.Fatal(err)
	}
}

// A reminder is sent an hour after the last change of a cart, because each call replaces the timer.
func ExampleTx_Schedule() {
	remindLater := func(ctx context.Context, cartID string) error {
		tx, err := db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()

		err = postrider.SQL(tx).Schedule(ctx, postrider.Timer{Message: postrider.Message{
			Topic: "carts", Key: cartID, Type: "cart.abandoned", Payload: []byte(`{}`),
			NotBefore: time.Now().Add(time.Hour),
		}})
		if err != nil {
			return err
		}
		return tx.Commit()
	}

	if err := remindLater(context.Background(), "4711"); err != nil {
		log.Fatal(err)
	}
}
