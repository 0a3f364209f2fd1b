package main

import (
	"context"
	"database/sql"
	"errors"
	"net/url"
	"os"
	"os/exec"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
)

// Version 0.3.0 (bc988bd0) adds MySQL, erasure, and the settings of routes.
func init() {
	finish = erase
	openServer = func(w *world, ctx context.Context) (func() error, error) {
		if mysqlurl.Is(w.at) {
			return w.openMySQL(ctx)
		}
		return w.openPostgres(ctx)
	}
	dumpCommand = func(at string) *exec.Cmd {
		if u, err := url.Parse(at); err == nil && mysqlurl.Is(at) {
			return exec.Command(os.Getenv("DUMP"), "--no-defaults", "--single-transaction", "--hex-blob", "--skip-comments",
				"--host", u.Hostname(), "--port", u.Port(), "--user", u.User.Username(), u.Path[1:])
		}
		// The dump keeps what the migrations and the adoption grant to PUBLIC and revoke from it.
		return exec.Command("pg_dump", "--inserts", "--no-owner", at)
	}
}

// erase leaves the route customers with six messages. Three are erased: 1 had been sent, 2 had failed,
// and 4 had not been read. 3 is blocked behind 2, and 5 and 6 are pending. On MySQL, 6 has no number yet.
func erase(ctx context.Context, w *world) error {
	customer := func(payload, key, kind string) outbox.Message {
		return outbox.Message{Topic: "customers", Key: key, Type: kind, Payload: []byte(payload)}
	}
	if err := w.enqueue(ctx, customer("1", "c1", ""), customer("2", "c2", "fails"), customer("3", "c2", "")); err != nil {
		return err
	}
	r, err := relay.New(relay.Config{Store: w.store, Owner: "relay-2", Routes: []relay.Route{
		{Name: "customers", Topics: []string{"customers"}, Publisher: publisher{obeys: true}, To: "mem://customers", OnFailure: relay.Hold},
	}})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- r.Run(running) }()
	err = w.await("customers", map[string]int{"sent": 1, "failed": 1, "blocked": 1})
	stop()
	if err := errors.Join(err, <-ended); err != nil {
		return err
	}
	if err := w.enqueue(ctx, customer("4", "c2", "fails"), customer("5", "c2", "")); err != nil {
		return err
	}
	// The row of a relay that never leaves, as after a crash. It gets the time of the erasure.
	if _, err := w.store.Look(ctx, storage.Member{Owner: "relay-3", Routes: []string{"customers"}}, time.Minute); err != nil {
		return err
	}
	for _, filter := range [][]string{{"--key", "c1", "--keys-too"}, {"--key", "c2", "--type", "fails"}} {
		if _, err := w.postrider(append([]string{"erase", "--by", "anna", "--note", "request 2291", "--yes"}, filter...)...); err != nil {
			return err
		}
	}
	if store, ok := w.store.(*mysqlstore.Store); ok { // it numbers messages until it is closed
		if err := store.Close(); err != nil {
			return err
		}
	}
	return w.enqueue(ctx, customer("6", "c2", ""))
}

func (w *world) openMySQL(ctx context.Context) (end func() error, err error) {
	config, err := mysqlurl.Parse(w.at)
	if err != nil {
		return nil, err
	}
	db, err := sql.Open("mysql", config.FormatDSN())
	if err != nil {
		return nil, err
	}
	writer := outbox.NewWriter(mysqlstore.SQL{})
	w.enqueue = func(ctx context.Context, msgs ...outbox.Message) error {
		return sqltx.InTx(ctx, db, func(tx *sql.Tx) error { return writer.Enqueue(ctx, tx, msgs...) })
	}
	w.handle = inbox.Once(mysqlstore.Inbox{DB: db}, "billing", func(context.Context, *sql.Tx, outbox.Message) error { return nil })
	w.store, err = mysqlstore.Open(ctx, config)
	return db.Close, err
}
