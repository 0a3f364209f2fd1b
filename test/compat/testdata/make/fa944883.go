package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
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

// Version 0.8.0 (fa944883) adds schedules, other names of a route, and give-up functions.
func init() {
	afterLastMessage = fallAsleep
	leaveJobs := handleJobs
	handleJobs = func(ctx context.Context, w *world) error {
		db, _, err := w.openSQL()
		if err != nil {
			return err
		}
		defer db.Close()
		for _, step := range []func(context.Context, *sql.DB) error{w.runSchedules, w.renameRoutes, w.postponeGiveUps} {
			if err := step(ctx, db); err != nil {
				return err
			}
		}
		return leaveJobs(ctx, w)
	}
}

// serveWhile runs a relay until await returns.
func (w *world) serveWhile(ctx context.Context, c relay.Config, await func() error) error {
	c.Store = w.store
	r, err := relay.New(c)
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

// fallAsleep lets a relay of the route idle set wake_budget again, because one commit now uses all of it.
func fallAsleep(ctx context.Context, at string, db *sql.DB) error {
	w := &world{at: at}
	if _, err := w.openPostgres(ctx); err != nil {
		return err
	}
	route := relay.Route{Name: "idle", Topics: []string{"idle"}, Publisher: publisher{}}
	return w.serveWhile(ctx, relay.Config{Owner: "idle-1", Routes: []relay.Route{route}}, func() error {
		return awaitTrue(ctx, db, `SELECT last_value > 0 FROM postrider.wake_budget`)
	})
}

// runSchedules leaves the route runs with four schedules. Each has had one run, for the time in the table first_run.
//
//	runs.sent      each minute; the run is sent
//	runs.retrying  each minute; the run has used an attempt
//	runs.failed    each minute; the run has failed
//	runs.yearly    each year at that time, in Asia/Tokyo; the run is sent
func (w *world) runSchedules(ctx context.Context, db *sql.DB) error {
	tokyo, err := time.LoadLocation("Asia/Tokyo")
	if err != nil {
		return err
	}
	const start = 10 * time.Second // for the relay to declare its schedules
	first := time.Now().Add(start + time.Minute).Truncate(time.Minute)
	for _, statement := range []string{
		`CREATE TABLE first_run (run_at varchar(20))`,
		`INSERT INTO first_run VALUES ('` + first.UTC().Format(time.RFC3339) + `')`,
	} {
		if _, err := db.ExecContext(ctx, statement); err != nil {
			return err
		}
	}
	time.Sleep(time.Until(first.Add(-start)))
	return w.serveWhile(ctx, relay.Config{
		Owner: "runs-1",
		Routes: []relay.Route{{Name: "runs", Topics: []string{"runs.*"}, Publisher: publisher{obeys: true},
			Retry: relay.RetryPolicy{Initial: time.Minute, Jitter: -1}}},
		Schedules: []relay.Schedule{
			{Topic: "runs.sent", Cron: "* * * * *"},
			{Topic: "runs.retrying", Type: "later", Cron: "* * * * *"},
			{Topic: "runs.failed", Type: "fails", Cron: "* * * * *"},
			{Topic: "runs.yearly", Cron: first.In(tokyo).Format("4 15 2 1 *"), TimeZone: tokyo.String()},
		},
	}, func() error {
		time.Sleep(time.Until(first))
		return errors.Join(w.awaitKey("runs.sent", "sent"), w.awaitKey("runs.retrying", "retrying"),
			w.awaitKey("runs.failed", "failed"), w.awaitKey("runs.yearly", "sent"))
	})
}

// renameRoutes leaves two renamed routes. The key of each message is its name here.
//
// The route of the topic letters was named letters, then mails, and is now post:
//
//	as-letters, as-post  sent under that name
//	as-mails             failed under that name
//	letter-unread        pending
//
// The route of the topic fees was named fees, and is now dues. An operator has freed its old name, which now belongs
// to the route of the topic tolls:
//
//	as-fees, as-dues, toll   sent
//	fee-unread, toll-unread  pending
func (w *world) renameRoutes(ctx context.Context, _ *sql.DB) error {
	send := func(name, from, topic, key, kind, state string) func() error {
		return func() error {
			if err := w.enqueue(ctx, outbox.Message{Topic: topic, Key: key, Type: kind, Payload: []byte(key)}); err != nil {
				return err
			}
			route := relay.Route{Name: name, Continue: from, Topics: []string{topic}, Publisher: publisher{obeys: true}}
			return w.serveWhile(ctx, relay.Config{Owner: name + "-1", Routes: []relay.Route{route}}, func() error { return w.awaitKey(key, state) })
		}
	}
	for i, step := range []func() error{
		send("letters", "", "letters", "as-letters", "", "sent"),
		send("mails", "letters", "letters", "as-mails", "fails", "failed"),
		send("post", "mails", "letters", "as-post", "", "sent"),
		send("fees", "", "fees", "as-fees", "", "sent"),
		send("dues", "fees", "fees", "as-dues", "", "sent"),
		func() error { _, err := w.postrider("route", "remove", "fees", "--by", "anna", "--yes"); return err },
		send("fees", "", "tolls", "toll", "", "sent"),
	} {
		if err := step(); err != nil {
			return fmt.Errorf("step %d: %w", i, err)
		}
	}
	return w.enqueue(ctx,
		outbox.Message{Topic: "letters", Key: "letter-unread", Payload: []byte("letter-unread")},
		outbox.Message{Topic: "fees", Key: "fee-unread", Payload: []byte("fee-unread")},
		outbox.Message{Topic: "tolls", Key: "toll-unread", Payload: []byte("toll-unread")})
}

// postponeGiveUps leaves the route charges, whose handler has the inbox charges, 10 attempts and a give-up function.
// Five keys have the payloads 1 and 2 each. The handler has refused each 1 for good, in its first attempt, with the
// error `the card "4242" is declined`. The key says what the give-up function has done then:
//
//	snoozed      it has snoozed, so it is still to be called
//	unavailable  it has reported an outage, so it is still to be called
//	expired      the same as snoozed, but 1 has expired, and never reached the handler
//	broken       it has failed, and so has the message
//	ended        it has succeeded, and 2 is sent too
func (w *world) postponeGiveUps(ctx context.Context, db *sql.DB) error {
	var store inbox.Store[*sql.Tx] = pgstore.SQLInbox{DB: db}
	parked := "postrider.parked"
	if mysqlurl.Is(w.at) {
		store, parked = mysqlstore.Inbox{DB: db}, "postrider_parked"
	} else if strings.HasPrefix(w.at, "sqlite:") {
		store, parked = sqlitestore.Inbox{DB: db}, "postrider_parked"
	}
	charge := func(_ context.Context, _ *sql.Tx, m outbox.Message) error {
		if string(m.Payload) == "1" {
			return outbox.Permanent(errors.New(`the card "4242" is declined`))
		}
		return nil
	}
	giveUp := func(_ context.Context, _ *sql.Tx, m outbox.Message) error {
		switch m.Key {
		case "snoozed", "expired":
			return outbox.Snooze(time.Minute, errors.New("the order is being edited"))
		case "unavailable":
			return outbox.Unavailable(errors.New("the shop is away"))
		case "broken":
			return errors.New("the order is unknown")
		}
		return nil
	}
	enqueue := func(key string, expires time.Time) error {
		return w.enqueue(ctx,
			outbox.Message{Topic: "charges", Key: key, Payload: []byte("1"), Expires: expires},
			outbox.Message{Topic: "charges", Key: key, Payload: []byte("2")})
	}
	var never time.Time
	soon := time.Now().Add(2 * time.Second)
	if err := errors.Join(enqueue("expired", soon), enqueue("snoozed", never), enqueue("broken", never), enqueue("ended", never)); err != nil {
		return err
	}
	time.Sleep(time.Until(soon))

	handler := inbox.New(store, "charges", inbox.Options{}).GiveUp(giveUp).Publisher(charge)
	return w.serveWhile(ctx, relay.Config{Owner: "charges-1", Routes: []relay.Route{{Name: "charges", Topics: []string{"charges"}, Publisher: handler}}}, func() error {
		// The outage comes last, because it holds the whole route back.
		if err := w.await("charges", map[string]int{"retrying": 2, "failed": 1, "blocked": 3, "sent": 2}); err != nil {
			return err
		}
		if err := enqueue("unavailable", never); err != nil {
			return err
		}
		return awaitTrue(ctx, db, `SELECT count(*) = 2 FROM `+parked+` WHERE error LIKE '`+stored.GivingUp+`%'`)
	})
}
