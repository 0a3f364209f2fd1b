package mysqlstore_test

import (
	"context"
	"database/sql"
	"log"
	"os"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
)

// An order and its message are committed together.
func Example() {
	ctx := context.Background()
	db, err := sql.Open("mysql", os.Getenv("SHOP_DSN")) // such as shop@tcp(db.example)/shop
	if err != nil {
		log.Fatal(err)
	}
	defer db.Close()
	if err := mysqlstore.Migrate(ctx, db, mysqlstore.Options{}); err != nil {
		log.Fatal(err)
	}
	events := outbox.NewWriter(mysqlstore.SQL{})

	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer tx.Rollback() // after the commit it does nothing
	if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id) VALUES (?)`, 4711); err != nil {
		log.Fatal(err)
	}
	if err := events.Enqueue(ctx, tx, outbox.Message{Topic: "orders", Key: "4711", Payload: []byte(`{"orderId":"4711"}`)}); err != nil {
		log.Fatal(err)
	}
	if err := tx.Commit(); err != nil {
		log.Fatal(err)
	}
}
