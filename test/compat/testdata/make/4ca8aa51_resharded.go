package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// On PostgreSQL, version 0.7.0 (4ca8aa51) can add shards, and its relays fall asleep.
func init() { modes["resharded"] = reshard }

// afterLastMessage runs before the dump. A later version replaces it.
var afterLastMessage = func(context.Context, string, *sql.DB) error { return nil }

// keysPerKind is enough for most of the eight shards to get parked messages.
const keysPerKind = 12

// reshard dumps an outbox that was split from two shards into eight. The route orders has not run since. It has the
// keys sent0 to sent11, and as many of the other kinds. Each key has the messages 1 to 4:
//
//	sent     1 and 2 are sent
//	failed   1 has failed, and 2 is blocked
//	later    1 is retrying, and 2 is blocked
//
// 3 was unread at the split, as were as many messages without a key as there are keys of a kind. A producer that
// knew only two shards has enqueued 4. The key far has one scheduled message. A rollback lies between 2 and 3.
//
// The route audit has run after the split. Its relay has sent all that was due, and has fallen asleep. Then came
// the message of the key last, which has left a part of wake_budget.
//
// The table suppliers is captured, and shipments is adopted. Each got row 1 before the split, and row 2 after it.
func reshard(ctx context.Context, program, at string) error {
	w := &world{program: program, at: at}
	db, _, err := w.openSQL()
	if err != nil {
		return err
	}
	defer db.Close()
	command := func(args ...string) func() error {
		return func() error { _, err := w.postrider(args...); return err }
	}
	execute := func(statements string) func() error {
		return func() error { _, err := db.ExecContext(ctx, statements); return err }
	}
	enqueue := func(msgs ...outbox.Message) func() error {
		return func() error { return w.enqueue(ctx, msgs...) }
	}
	// serve runs a relay until await returns.
	serve := func(await func() error, routes ...relay.Route) func() error {
		return func() error {
			// A store remembers the number of shards. The producer keeps its connections.
			fresh := &world{at: at}
			if _, err := fresh.openPostgres(ctx); err != nil {
				return err
			}
			r, err := relay.New(relay.Config{Store: fresh.store, Owner: "relay-1", Routes: routes})
			if err != nil {
				return err
			}
			running, stop := context.WithCancel(ctx)
			ended := make(chan error, 1)
			go func() { ended <- r.Run(running) }()
			err = await()
			stop()
			return errors.Join(err, <-ended)
		}
	}
	orders := relay.Route{Name: "orders", Topics: []string{"orders"}, Publisher: publisher{obeys: true}, OnFailure: relay.Hold,
		Receipts: true, Retry: relay.RetryPolicy{Initial: time.Minute, Jitter: -1}}
	audit := relay.Route{Name: "audit", Topics: []string{"orders"}, Publisher: publisher{}}
	far := message(Label{"far", 1, "scheduled", "scheduled"}, "")
	far.NotBefore = time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	const keys = 3 * keysPerKind

	for i, step := range []func() error{
		command("migrate", "up", "--shards", "2"),
		func() error { _, err := w.openPostgres(ctx); return err },
		execute(`
			CREATE TABLE suppliers (id int PRIMARY KEY, name text, cost int);
			SELECT postrider.capture('suppliers', 'suppliers', '{name}');
			CREATE TABLE shipments (id bigserial PRIMARY KEY, aggregate_id text NOT NULL, event_type text NOT NULL DEFAULT '', payload jsonb NOT NULL,
				status text NOT NULL DEFAULT 'pending' CHECK (status IN ('pending', 'sent', 'failed')), sent_at timestamptz)`),
		command("adopt", "--table", "shipments", "--move", "--yes"),
		execute(`INSERT INTO suppliers VALUES (1, 'before', 0); INSERT INTO shipments (aggregate_id, payload) VALUES ('a', '1')`),

		enqueue(ofKind("sent", 1, "sent", "")...),
		enqueue(ofKind("failed", 1, "failed", "fails")...),
		enqueue(ofKind("later", 1, "owed", "later")...),
		enqueue(ofKind("sent", 2, "sent", "")...),
		enqueue(ofKind("failed", 2, "blocked", "")...),
		enqueue(ofKind("later", 2, "owed", "")...),
		enqueue(far),
		serve(func() error {
			return errors.Join(
				w.await("orders", map[string]int{"sent": 2 * keysPerKind, "failed": keysPerKind, "retrying": keysPerKind, "blocked": 2 * keysPerKind, "scheduled": 1}),
				w.await("audit", map[string]int{"sent": 2 * keys, "scheduled": 1}))
		}, orders, audit),
		execute(`BEGIN; SELECT postrider.enqueue('orders', 'never', key => n::text) FROM generate_series(1, 10) AS n; ROLLBACK`),
		enqueue(unread(3)...),
		enqueue(withoutKeys()...),

		command("reshard", "--shards", "8", "--yes"),
		enqueue(unread(4)...),
		execute(`INSERT INTO suppliers VALUES (2, 'after', 0); INSERT INTO shipments (aggregate_id, payload) VALUES ('a', '2')`),
		serve(func() error {
			return errors.Join(
				w.await("audit", map[string]int{"sent": 4*keys + keysPerKind}),
				awaitTrue(ctx, db, `SELECT last_value > 0 FROM postrider.wake_budget`))
		}, audit),
		enqueue(message(Label{"last", 1, "owed", "owed"}, "")),
		func() error { return afterLastMessage(ctx, at, db) },
	} {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	dump := dumpCommand(at)
	dump.Stdout, dump.Stderr = os.Stdout, os.Stderr
	return dump.Run()
}

// ofKind returns message n of each key of a kind. orders is the label for that route.
func ofKind(kind string, n int, orders, messageType string) (all []outbox.Message) {
	for i := range keysPerKind {
		all = append(all, message(Label{fmt.Sprint(kind, i), n, orders, "sent"}, messageType))
	}
	return all
}

// unread returns message n of each key.
func unread(n int) []outbox.Message {
	all := append(ofKind("sent", n, "owed", ""), ofKind("later", n, "owed", "")...)
	return append(all, ofKind("failed", n, "blocked", "")...)
}

func withoutKeys() (all []outbox.Message) {
	for i := range keysPerKind {
		all = append(all, message(Label{"", i + 1, "owed", "sent"}, ""))
	}
	return all
}
