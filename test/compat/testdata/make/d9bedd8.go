package main

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/relay"
)

func init() {
	prepare = adopt
	tune = func(r relay.Route) relay.Route { r.Receipts = true; return r }
}

// adopt leaves an adopted table on PostgreSQL. Its rows 1 and 2 are sent, 3 has failed, 4 and 5 are
// pending, and 6 is refused.
func adopt(ctx context.Context, w *world) error {
	if !strings.HasPrefix(w.at, "postgres") {
		return nil
	}
	conn, err := pgx.Connect(ctx, w.at)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if _, err := conn.Exec(ctx, `
		CREATE TABLE invoices (id bigint PRIMARY KEY, aggregate_id text NOT NULL, event_type text NOT NULL DEFAULT '', payload jsonb NOT NULL,
			status text NOT NULL DEFAULT 'pending' CHECK (status IN ('pending', 'sent', 'failed')), sent_at timestamptz);
		INSERT INTO invoices VALUES (1, 'a', '', '1'), (2, 'a', '', '2'), (3, 'b', 'fails', '3')`); err != nil {
		return err
	}
	if _, err := w.postrider("adopt", "--table", "invoices", "--move", "--yes"); err != nil {
		return err
	}
	r, err := relay.New(relay.Config{Store: w.store, Owner: "relay-0",
		Routes: []relay.Route{{Name: "invoices", Topics: []string{"invoices"}, Publisher: publisher{obeys: true}}}})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- r.Run(running) }()
	if err := w.await("invoices", map[string]int{"sent": 2, "failed": 1}); err != nil {
		return err
	}
	stop()
	if err := <-ended; err != nil {
		return err
	}
	_, err = conn.Exec(ctx, `INSERT INTO invoices VALUES (4, 'a', '', '4'), (5, 'a', '', '5'), (6, repeat('k', 1025), '', '6')`)
	return err
}
