package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Version 0.6.0 (27ac0fd6) leaves a handler's calls behind in a stop, and on PostgreSQL upgrades triggers.
func init() {
	inherit = upgradeTriggers
	handleJobs = leaveCalls
}

// upgradeTriggers leaves two tables whose triggers 0.5.0 has made and this version has upgraded: suppliers is
// captured, and shipments is adopted. Each got row 1 before the upgrade, and row 2 after it. Only row 1
// of shipments is sent. $PREVIOUS is the program of 0.5.0.
func upgradeTriggers(ctx context.Context, w *world) error {
	if !strings.HasPrefix(w.at, "postgres") {
		return nil
	}
	db, _, err := w.openSQL()
	if err != nil {
		return err
	}
	defer db.Close()
	previous := &world{program: os.Getenv("PREVIOUS"), at: w.at}
	command := func(of *world, args ...string) func() error {
		return func() error { _, err := of.postrider(args...); return err }
	}
	execute := func(statements string) func() error {
		return func() error { _, err := db.ExecContext(ctx, statements); return err }
	}
	expectUpgraded := func(want int) func() error {
		return func() error {
			const upgradedSQL = `SELECT count(*) FROM pg_proc WHERE prorettype = 'trigger'::regtype AND prosrc ~ 'pg_subscription_rel'`
			var got int
			if err := db.QueryRowContext(ctx, upgradedSQL).Scan(&got); err != nil || got == want {
				return err
			}
			return fmt.Errorf("%d triggers are upgraded, want %d", got, want)
		}
	}
	for i, step := range []func() error{
		command(previous, "migrate", "up", "--shards", "2"),
		execute(`
			CREATE TABLE suppliers (id int PRIMARY KEY, name text, cost int);
			SELECT postrider.capture('suppliers', 'suppliers', '{name}');
			CREATE TABLE shipments (id bigint PRIMARY KEY, aggregate_id text NOT NULL, event_type text NOT NULL DEFAULT '', payload jsonb NOT NULL,
				status text NOT NULL DEFAULT 'pending' CHECK (status IN ('pending', 'sent', 'failed')), sent_at timestamptz)`),
		command(previous, "adopt", "--table", "shipments", "--move", "--yes"),
		execute(`INSERT INTO suppliers VALUES (1, 'before', 0); INSERT INTO shipments VALUES (1, 'a', '', '1')`),
		expectUpgraded(0),
		command(w, "migrate", "up"),
		expectUpgraded(2),
		func() error { _, err := w.openPostgres(ctx); return err },
		func() error {
			route := relay.Route{Name: "shipments", Topics: []string{"shipments"}, Publisher: publisher{}}
			return w.serveUntil(ctx, relay.Config{Store: w.store, Owner: "shipments-1", Routes: []relay.Route{route}}, map[string]string{"a": "sent"})
		},
		execute(`INSERT INTO suppliers VALUES (2, 'after', 0); INSERT INTO shipments VALUES (2, 'a', '', '2')`),
	} {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return nil
}

// leaveCalls leaves the route jobs, whose handler has the inbox jobs. Two keys have the payloads 1 to 3 each.
// A stop has left the call for each 1 behind, 2 is blocked behind it, and no relay has read 3.
//
//	committed   the call has committed after its shard was released
//	unfinished  the call has had no effect
//
// The drain lasts a century. So the parked messages return only if a relay recognizes their marker.
// Each effect is a row of job_effects, with the number of its key's earlier effects.
func leaveCalls(ctx context.Context, w *world) error {
	db, _, err := w.openSQL()
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := db.ExecContext(ctx, `CREATE TABLE job_effects (job varchar(20), n int, earlier int)`); err != nil {
		return err
	}
	enqueue := func(payload string) error {
		return w.enqueue(ctx,
			outbox.Message{Topic: "jobs", Key: "committed", Payload: []byte(payload)},
			outbox.Message{Topic: "jobs", Key: "unfinished", Payload: []byte(payload)})
	}
	if err := errors.Join(enqueue("1"), enqueue("2")); err != nil {
		return err
	}

	// The calls wait outside their transactions, because SQLite has only one writer.
	started, proceed := make(chan struct{}, 2), make(chan struct{})
	wait := func(next inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error {
			started <- struct{}{}
			<-proceed
			if m.Key == "unfinished" {
				return errors.New("the job was interrupted")
			}
			return next(ctx, m)
		}
	}
	effect := func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		_, err := tx.ExecContext(ctx, fmt.Sprintf(`INSERT INTO job_effects SELECT '%s', %s, count(*) FROM job_effects WHERE job = '%[1]s'`, m.Key, m.Payload))
		return err
	}
	var store inbox.Store[*sql.Tx] = pgstore.SQLInbox{DB: db}
	if mysqlurl.Is(w.at) {
		store = mysqlstore.Inbox{DB: db}
	} else if strings.HasPrefix(w.at, "sqlite:") {
		store = struct{ inbox.Store[*sql.Tx] }{sqlitestore.Inbox{DB: db}} // as a Reserver it would allow only one call
	}
	r, err := relay.New(relay.Config{Store: w.store, Owner: "worker-1", Drain: 100 * 365 * 24 * time.Hour, Routes: []relay.Route{
		{Name: "jobs", Topics: []string{"jobs"}, Publisher: inbox.New(store, "jobs", inbox.Options{}).Publisher(effect, wait)},
	}})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- r.Run(running) }()
	<-started
	<-started
	time.Sleep(3 * time.Second) // until it has read the followers
	stop()

	// A successor joins the roster, and leaves before it has taken a shard.
	roster := w.store
	if _, err := roster.Look(ctx, storage.Member{Owner: "worker-2", Routes: []string{"jobs"}}, time.Minute); err != nil {
		return err
	}
	if err := w.await("jobs", map[string]int{"blocked": 2}); err != nil {
		return err
	}
	close(proceed)
	return errors.Join(<-ended, roster.Leave(ctx, "worker-2"), enqueue("3"))
}
