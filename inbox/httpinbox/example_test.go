package httpinbox_test

import (
	"context"
	"log"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/inbox/httpinbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

func Example() {
	ctx := context.Background()
	db, err := pgxpool.New(ctx, "postgres://billing@db.example/billing")
	if err != nil {
		log.Fatal(err)
	}
	receiver, err := httpinbox.New(httpinbox.Config{SecretFile: "hook.key"})
	if err != nil {
		log.Fatal(err)
	}
	server := &http.Server{Addr: "127.0.0.1:9000", Handler: receiver, ReadTimeout: time.Minute}
	go func() { log.Fatal(server.ListenAndServe()) }()

	billing := inbox.New(pgstore.Inbox{DB: db}, "billing", inbox.Options{Keep: 30 * 24 * time.Hour})
	err = billing.Consume(ctx, receiver, func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO invoices (event) VALUES ($1)`, string(m.Payload))
		return err
	})
	if err != nil {
		log.Fatal(err)
	}
}
