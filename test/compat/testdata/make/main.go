// Command make fills an outbox with messages in every state. README.md in the folder
// above says how to run it with a released version.
//
//	make POSTRIDER DATABASE [MODE]
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Label is a message's payload. It says what each route has done with the message
// when this program ends: sent, owed, or the name of a state in which it stays.
type Label struct {
	Key    string `json:"key"`
	N      int    `json:"n"`
	Orders string `json:"orders"`
	Audit  string `json:"audit"`
}

// publisher does what the message's type says.
type publisher struct{ obeys bool }

func (p publisher) Destination(m *outbox.Message) string {
	if p.obeys && m.Type == "away" {
		return "mem://away"
	}
	return "mem://orders"
}

func (p publisher) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		results[i].BrokerID = "at-" + m.ID.String()
		switch {
		case !p.obeys:
		case m.Type == "fails":
			results[i].Err = outbox.Permanent(errors.New("the customer's name is too long"))
		case m.Type == "later":
			results[i].Err = outbox.Retryable(errors.New("refused this time"))
		case m.Type == "away":
			results[i].Err = outbox.Unavailable(errors.New("no connection"))
		}
	}
	return results
}

// world is one database of either kind.
type world struct {
	program, at string
	store       relay.Store
	enqueue     func(ctx context.Context, msgs ...outbox.Message) error
	handle      func(ctx context.Context, m outbox.Message) error // by the inbox
	leaveGap    func(ctx context.Context) error                   // a transaction that stays open
}

// A version that can do more than 3ffaded replaces these, in a file of its own.
var (
	inherit     = func(context.Context, *world) error { return nil } // runs on the empty database
	begin       = func(context.Context, *world) error { return nil } // runs when the tables are new
	prepare     = func(context.Context, *world) error { return nil } // runs next
	auditTopics = []string{"**"}
	tune        = func(r relay.Route) relay.Route { return r }
	handleJobs  = func(context.Context, *world) error { return nil } // runs before finish
	finish      = func(context.Context, *world) error { return nil } // runs when the main relay has stopped
	afterRelays = func(context.Context, *world) error { return nil } // runs before the dump
	openServer  = (*world).openPostgres
	dumpCommand = func(at string) *exec.Cmd {
		return exec.Command("pg_dump", "--inserts", "--no-owner", "--no-privileges", at)
	}
)

// modes has what later versions can do instead of run.
var modes = map[string]func(ctx context.Context, program, at string) error{}

func main() {
	log.SetFlags(0)
	mode := run
	if len(os.Args) > 3 {
		mode = modes[os.Args[3]]
	}
	if err := mode(context.Background(), os.Args[1], os.Args[2]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, program, at string) error {
	w := &world{program: program, at: at}
	if err := inherit(ctx, w); err != nil {
		return err
	}
	if _, err := w.postrider("migrate", "up", "--shards", "2"); err != nil {
		return err
	}
	end, err := w.open(ctx)
	if err != nil {
		return err
	}
	if err := begin(ctx, w); err != nil {
		return err
	}
	if err := prepare(ctx, w); err != nil {
		return err
	}

	// All of these are enqueued before the relay starts.
	now := time.Now()
	first := messages("sent", "sent", "", "s0", 3)
	for i := range first { // sent, and then replayed
		first[i] = message(Label{Key: "s0", N: i + 1, Orders: "owed", Audit: "sent"}, "")
	}
	first = append(first, messages("sent", "sent", "", "s1", 3)...)
	first = append(first, message(Label{"failed", 1, "failed", "sent"}, "fails"), message(Label{"failed", 2, "blocked", "sent"}, ""), message(Label{"failed", 3, "blocked", "sent"}, ""))
	first = append(first, message(Label{"gone", 1, "discarded", "sent"}, "fails"), message(Label{"gone", 2, "sent", "sent"}, ""))
	first = append(first, message(Label{"later", 1, "owed", "sent"}, "later"), message(Label{"later", 2, "owed", "sent"}, ""))
	expired := message(Label{"expired", 1, "expired", "expired"}, "")
	expired.Expires = now.Add(time.Second)
	scheduled, far := message(Label{"soon", 1, "owed", "owed"}, ""), message(Label{"far", 1, "scheduled", "scheduled"}, "")
	scheduled.NotBefore, far.NotBefore = now.Add(time.Minute), time.Date(2200, 1, 1, 0, 0, 0, 0, time.UTC)
	first = append(first, expired, scheduled, far)
	for i := range 12 {
		first = append(first, message(Label{fmt.Sprint("away", i), 1, "owed", "sent"}, "away"), message(Label{fmt.Sprint("away", i), 2, "owed", "sent"}, ""))
	}
	if err := w.enqueue(ctx, first...); err != nil {
		return err
	}
	time.Sleep(time.Until(expired.Expires))

	r, err := relay.New(relay.Config{
		Store: w.store, Owner: "relay-1", Limits: relay.Limits{InFlightMessages: 40},
		Routes: []relay.Route{
			tune(relay.Route{Name: "orders", Topics: []string{"orders"}, Publisher: publisher{obeys: true}, OnFailure: relay.Hold,
				Retry: relay.RetryPolicy{Initial: time.Minute, Jitter: -1}}),
			{Name: "audit", Topics: auditTopics, Publisher: publisher{}},
		},
	})
	if err != nil {
		return err
	}
	running, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- r.Run(running) }()

	if err := w.await("orders", map[string]int{"failed": 2, "retrying": 1, "scheduled": 2, "expired": 1, "pending": 12}); err != nil {
		return err
	}
	if err := w.await("audit", map[string]int{"pending": 0, "scheduled": 2, "expired": 1, "sent": len(first) - 3}); err != nil {
		return err
	}
	if _, err := w.postrider("discard", "--route", "orders", "--key", "gone", "--state", "failed", "--by", "anna", "--note", "the customer is gone", "--yes"); err != nil {
		return err
	}
	if _, err := w.postrider("pause", "audit", "--by", "anna", "--note", "the archive moves"); err != nil {
		return err
	}
	time.Sleep(2 * time.Second) // until the relay has given the route's shards up

	// Only orders sends these. A transaction that stays open leaves gaps between them.
	if w.leaveGap != nil {
		if err := w.leaveGap(ctx); err != nil {
			return err
		}
	}
	second := messages("sent", "owed", "", "s2", 5)
	if err := w.enqueue(ctx, second...); err != nil {
		return err
	}
	// sent: s0, s1, the second of gone, and these
	if err := w.await("orders", map[string]int{"sent": 3 + 3 + 1 + len(second), "discarded": 1}); err != nil {
		return err
	}
	time.Sleep(2 * time.Second) // until the gaps are old enough to be written down
	if err := w.enqueue(ctx, message(Label{"s2", 6, "sent", "owed"}, "")); err != nil {
		return err
	}
	if err := w.await("orders", map[string]int{"sent": 3 + 3 + 1 + len(second) + 1}); err != nil {
		return err
	}
	stop()
	if err := <-ended; err != nil {
		return err
	}

	// No relay has seen these.
	if err := w.enqueue(ctx, append(messages("owed", "owed", "", "s1", 2), messages("owed", "owed", "", "new", 3)...)...); err != nil {
		return err
	}
	if _, err := w.postrider("replay", "--route", "orders", "--key", "s0", "--by", "anna", "--yes"); err != nil {
		return err
	}
	if err := w.handle(ctx, outbox.Message{ID: uuid.MustParse("019ad3f2-7c1e-7e5c-9d7b-2f6a4c1e8b90")}); err != nil {
		return err
	}
	if err := handleJobs(ctx, w); err != nil {
		return err
	}
	if err := finish(ctx, w); err != nil {
		return err
	}
	if err := afterRelays(ctx, w); err != nil {
		return err
	}
	if !strings.HasPrefix(at, "sqlite:") {
		// The open transaction must not have ended yet.
		dump := dumpCommand(w.at)
		dump.Stdout, dump.Stderr = os.Stdout, os.Stderr
		if err := dump.Run(); err != nil {
			return err
		}
	}
	return end()
}

func message(l Label, kind string) outbox.Message {
	payload, err := json.Marshal(l)
	if err != nil {
		panic(err)
	}
	return outbox.Message{Topic: "orders", Key: l.Key, Type: kind, Payload: payload, Headers: map[string]string{"trace": "abc"}}
}

func messages(orders, audit, kind, key string, n int) (all []outbox.Message) {
	from := 0
	if key == "s1" && orders == "owed" {
		from = 3 // goes on behind those that were sent
	}
	for i := range n {
		all = append(all, message(Label{key, from + i + 1, orders, audit}, kind))
	}
	return all
}

func (w *world) postrider(args ...string) ([]byte, error) {
	cmd := exec.Command(w.program, append(args, "--db", w.at)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", args, err, out)
	}
	return out, nil
}

// topicOf returns the topic of the messages that count for a route.
func topicOf(route string) string {
	if route == "audit" {
		return "orders"
	}
	return route
}

// await waits until the route has so many messages in each state.
func (w *world) await(route string, want map[string]int) error {
	var has map[string]int
	for range 300 {
		out, err := w.postrider("list", "--json", "--route", route, "--topic", topicOf(route), "--limit", "1000")
		if err != nil {
			return err
		}
		var list struct{ Messages []struct{ State string } }
		if err := json.Unmarshal(out, &list); err != nil {
			return err
		}
		has = map[string]int{}
		for _, m := range list.Messages {
			has[m.State]++
		}
		same := true
		for state, n := range want {
			same = same && has[state] == n
		}
		if same {
			return nil
		}
		time.Sleep(200 * time.Millisecond)
	}
	return fmt.Errorf("route %s has %v, want %v", route, has, want)
}

func (w *world) open(ctx context.Context) (end func() error, err error) {
	if path, ok := strings.CutPrefix(w.at, "sqlite:"); ok {
		return w.openSQLite(ctx, path)
	}
	return openServer(w, ctx)
}

func (w *world) openPostgres(ctx context.Context) (end func() error, err error) {
	pool, err := pgxpool.New(ctx, w.at)
	if err != nil {
		return nil, err
	}
	writer := outbox.NewWriter(pgstore.Pgx{})
	w.enqueue = func(ctx context.Context, msgs ...outbox.Message) error {
		return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return writer.Enqueue(ctx, tx, msgs...) })
	}
	w.handle = inbox.Once(pgstore.Inbox{DB: pool}, "billing", func(context.Context, pgx.Tx, outbox.Message) error { return nil })
	w.leaveGap = func(ctx context.Context) error {
		tx, err := pool.Begin(ctx)
		if err != nil {
			return err
		}
		never := []outbox.Message{}
		for i := range 6 {
			never = append(never, message(Label{fmt.Sprint("rolledback", i), 1, "never", "never"}, ""))
		}
		return writer.Enqueue(ctx, tx, never...)
	}
	w.store, err = poll.New(poll.Config{Pool: pool})
	return func() error { return nil }, err
}

func (w *world) openSQLite(ctx context.Context, path string) (end func() error, err error) {
	store, err := sqlitestore.Open(ctx, path, sqlitestore.Options{})
	if err != nil {
		return nil, err
	}
	writer := outbox.NewWriter(sqlitestore.SQL{})
	w.enqueue = func(ctx context.Context, msgs ...outbox.Message) error {
		tx, err := store.DB().BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		if err := writer.Enqueue(ctx, tx, msgs...); err != nil {
			return err
		}
		return tx.Commit()
	}
	w.handle = inbox.Once(sqlitestore.Inbox{DB: store.DB()}, "billing", func(context.Context, *sql.Tx, outbox.Message) error { return nil })
	w.store = store
	return store.Close, nil
}
