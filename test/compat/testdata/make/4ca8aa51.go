package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// In version 0.7.0 (4ca8aa51), a call that is left behind holds a lease on its message's row.
func init() {
	handleJobs = leaveLeasedCalls
	modes["worker"] = crashWithLeftCalls
}

var jobKeys = []string{"committed", "unrecorded", "unfinished", "discarded"}

// leaveLeasedCalls leaves the route jobs, whose handler has the inbox jobs. Four keys have the payloads 1 to 3 each.
// A stop has left the call for each 1 behind, and then the worker has crashed. 2 is blocked, and no relay has read 3.
//
//	committed   the call has committed, and its row says so
//	unrecorded  the call has committed, but its row is still leased
//	unfinished  the call has had no effect, and its row is still leased
//	discarded   the same, and an operator has discarded the message during the lease
//
// Each effect is a row of job_effects, with the number of its key's earlier effects.
func leaveLeasedCalls(ctx context.Context, w *world) error {
	db, _, err := w.openSQL()
	if err != nil {
		return err
	}
	defer db.Close()
	if _, err := db.ExecContext(ctx, `CREATE TABLE job_effects (job varchar(20), n int, earlier int)`); err != nil {
		return err
	}
	enqueue := func(payload string) error {
		var msgs []outbox.Message
		for _, key := range jobKeys {
			msgs = append(msgs, outbox.Message{Topic: "jobs", Key: key, Type: "job" + payload, Payload: []byte(payload)})
		}
		return w.enqueue(ctx, msgs...)
	}
	if err := errors.Join(enqueue("1"), enqueue("2")); err != nil {
		return err
	}
	worker := exec.Command(os.Args[0], w.program, w.at, "worker")
	worker.Stderr = os.Stderr
	if err := worker.Run(); err != nil {
		return err
	}
	if _, err := w.postrider("discard", "--route", "jobs", "--key", "discarded", "--type", "job1", "--state", "pending", "--by", "anna", "--yes"); err != nil {
		return err
	}
	return enqueue("3")
}

// crashWithLeftCalls is the worker's process. It ends while three of its calls are running.
func crashWithLeftCalls(ctx context.Context, program, at string) error {
	w := &world{program: program, at: at}
	if _, err := w.open(ctx); err != nil {
		return err
	}
	db, _, err := w.openSQL()
	if err != nil {
		return err
	}
	var store inbox.Store[*sql.Tx] = pgstore.SQLInbox{DB: db}
	parked := "postrider.parked"
	if mysqlurl.Is(at) {
		store, parked = mysqlstore.Inbox{DB: db}, "postrider_parked"
	} else if strings.HasPrefix(at, "sqlite:") {
		// As a Reserver it would allow only one call.
		store, parked = struct{ inbox.Store[*sql.Tx] }{sqlitestore.Inbox{DB: db}}, "postrider_parked"
	}

	// The calls wait outside their transactions, because SQLite has only one writer.
	started, proceed := make(chan struct{}, len(jobKeys)), make(chan struct{})
	wait := func(next inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error {
			if m.Key == "committed" || m.Key == "unrecorded" {
				if err := next(ctx, m); err != nil {
					return err
				}
			}
			started <- struct{}{}
			if m.Key == "committed" {
				<-proceed
				return nil
			}
			select {}
		}
	}
	effect := func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		_, err := tx.ExecContext(ctx, fmt.Sprintf(`INSERT INTO job_effects SELECT '%s', %s, count(*) FROM job_effects WHERE job = '%[1]s'`, m.Key, m.Payload))
		return err
	}
	newWorker := func(owner string, drain time.Duration) (*relay.Relay, error) {
		return relay.New(relay.Config{Store: w.store, Owner: owner, Drain: drain, Routes: []relay.Route{
			{Name: "jobs", Topics: []string{"jobs"}, Publisher: inbox.New(store, "jobs", inbox.Options{}).Publisher(effect, wait)},
		}})
	}
	old, err := newWorker("worker-1", time.Hour)
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	go old.Run(running)
	for range jobKeys {
		<-started
	}
	stop()

	// A successor takes the shards and parks the followers. It stops before it could read a call's result.
	successor, err := newWorker("worker-2", 0)
	if err != nil {
		return err
	}
	running, stop = context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- successor.Run(running) }()
	err = w.await("jobs", map[string]int{"blocked": len(jobKeys)})
	stop()
	if err := errors.Join(err, <-ended); err != nil {
		return err
	}
	close(proceed)
	return awaitTrue(ctx, db, fmt.Sprintf(
		`SELECT (SELECT count(*) FROM job_effects) = 2 AND EXISTS (SELECT 1 FROM %s WHERE error = '%s')`, parked, stored.CallSucceeded))
}

func awaitTrue(ctx context.Context, db *sql.DB, query string) error {
	for range 120 {
		var isTrue bool
		if err := db.QueryRowContext(ctx, query).Scan(&isTrue); err != nil || isTrue {
			return err
		}
		time.Sleep(time.Second)
	}
	return fmt.Errorf("still false: %s", query)
}
