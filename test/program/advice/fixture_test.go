package advice_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// maxAge makes every waiting message late.
const maxAge = time.Millisecond

// bystander is the name of a route that no command may touch, and the beginning of its topics and keys.
const bystander = "bystander"

// stray is the bystander's unrouted topic.
var stray = problem{kind: admin.KindUnrouted, topic: bystander + ".stray"}

// fixture is a database, and the relays that run on it in this process.
type fixture struct {
	*testing.T
	url      string
	db       *sql.DB
	store    relay.Store
	admin    *admin.Admin
	inserter outbox.Inserter[*sql.Tx]
	// session is a bystander's open transaction. SQLite has none.
	session *sql.Tx
	// statusFlags are given to status.
	statusFlags []string
	// placeholders has what an operator types in place of a word such as NAME.
	placeholders map[string]string
	// lease and start apply to the relays that start next. Zero means the default.
	lease time.Duration
	start relay.Start
	// stops has a function for each route with a relay.
	stops map[string]func()
	// answers maps a route's name to the error with which it answers keys that contain "bad".
	answers sync.Map
}

func onSQLite(t *testing.T) *fixture { return onSQLiteShards(t, 1) }

func onSQLiteShards(t *testing.T, shards int) *fixture {
	path := filepath.Join(t.TempDir(), "shop.db")
	f := &fixture{T: t, url: "sqlite:" + path, inserter: sqlitestore.SQL{}}
	db, err := sql.Open("sqlite", sqlitestore.DSN(path))
	f.must(err)
	f.must(sqlitestore.Migrate(t.Context(), db, sqlitestore.Options{Shards: shards}))
	store, err := sqlitestore.Open(t.Context(), path, sqlitestore.Options{})
	f.must(err)
	t.Cleanup(func() { f.must(errors.Join(store.Close(), db.Close())) })
	f.db, f.store, f.admin = db, store, admin.New(sqlitestore.NewAdmin(db))
	return f
}

func onPostgres(t *testing.T) *fixture {
	return onPostgresAt(t, pgtemplate.Migrated(t, pgstore.Options{Shards: 1}))
}

func onPostgresAt(t *testing.T, url string) *fixture {
	f := &fixture{T: t, url: url, inserter: pgstore.SQL{}}
	config, err := pgxpool.ParseConfig(f.url)
	f.must(err)
	config.MaxConns = 10 // sessions of the incident keep some
	pool, err := pgxpool.NewWithConfig(context.Background(), config)
	f.must(err)
	t.Cleanup(pool.Close)
	_, err = pgstore.Migrate(t.Context(), pool, pgstore.Options{Shards: 1})
	f.must(err)
	f.store, err = poll.New(poll.Config{Pool: pool})
	f.must(err)
	f.db, f.admin = stdlib.OpenDBFromPool(pool), admin.New(pgstore.NewAdmin(pool, ""))
	t.Cleanup(func() { f.must(f.db.Close()) })
	f.session = f.begin("SELECT 1")
	return f
}

func onMySQL(t *testing.T) *fixture {
	config := mysqltest.Database(t, mysqltest.MariaDB)
	f := &fixture{T: t, url: mysqltest.URL(config), db: mysqltest.Open(t, config), inserter: mysqlstore.SQL{}}
	f.must(mysqlstore.Migrate(t.Context(), f.db, mysqlstore.Options{Shards: 1}))
	store, err := mysqlstore.Open(t.Context(), config)
	f.must(err)
	t.Cleanup(func() { f.must(store.Close()) })
	f.store, f.admin = store, admin.New(store.Admin())
	f.session = f.begin("SELECT 1")
	return f
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) eventually(what string, check func() error) {
	f.Helper()
	programs.Eventually(f, what, nil, check)
}

func (f *fixture) exec(statement string) {
	f.Helper()
	_, err := f.db.ExecContext(f.Context(), statement)
	f.must(err)
}

// begin runs a statement in a transaction, and leaves that open.
func (f *fixture) begin(statement string) *sql.Tx {
	f.Helper()
	tx, err := f.db.BeginTx(context.Background(), nil)
	f.must(err)
	f.Cleanup(func() { _ = tx.Rollback() }) // a command may have ended its session
	_, err = tx.Exec(statement)
	f.must(err)
	return tx
}

// addBystanders adds a route with a message in each lasting state, and an unrouted topic. The route also
// subscribes to the topic orders.
func (f *fixture) addBystanders() {
	f.answer(bystander, errPermanent)
	f.serve(bystander, bystander, "orders")
	f.enqueue(bystander, bystander+"-sent", bystander+"-bad")
	f.enqueue(stray.topic, bystander+"-stray")
	f.write(outbox.Message{Topic: bystander, Key: bystander + "-later", NotBefore: time.Now().Add(time.Hour)})
	f.write(outbox.Message{Topic: bystander, Key: bystander + "-expired", Expires: time.Now().Add(-time.Hour)})
	on := bystander + "/" + bystander
	f.await(states{on + "-sent": sent, on + "-bad": failed, on + "-later": scheduled, on + "-expired": expired})
	f.awaitProblem(stray)
}

func (f *fixture) checkBystanderSession() {
	if f.session == nil {
		return
	}
	if _, err := f.session.Exec("SELECT 1"); err != nil {
		f.Errorf("the bystander's session has ended: %v", err)
	}
}

func (f *fixture) write(m outbox.Message) {
	f.Helper()
	tx, err := f.db.BeginTx(f.Context(), nil)
	f.must(err)
	f.must(outbox.NewWriter(f.inserter).Enqueue(f.Context(), tx, m))
	f.must(tx.Commit())
}

// enqueue commits one message for each key. Keys are unique, so they also name the messages.
func (f *fixture) enqueue(topic string, keys ...string) {
	f.Helper()
	for _, key := range keys {
		f.write(outbox.Message{Topic: topic, Key: key})
	}
}

var (
	errPermanent = outbox.Permanent(errors.New("the order is invalid"))
	errRetryable = outbox.Retryable(errors.New("the order is locked"))
	errOutage    = outbox.Unavailable(errors.New("connection refused"))
	// errHang makes a call last until the relay stops.
	errHang = errors.New("no answer")
)

// answer sets the error for a route's bad messages. With nil, they are sent.
func (f *fixture) answer(route string, err error) { f.answers.Store(route, err) }

// publisher answers as the test says, which no real broker does.
type publisher struct {
	route   string
	answers *sync.Map
	stopped <-chan struct{}
}

func (p publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	stored, _ := p.answers.Load(p.route)
	answer, _ := stored.(error)
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		if !strings.Contains(m.Key, "bad") {
			continue
		}
		if results[i].Err = answer; answer == errHang {
			<-p.stopped
			results[i].Err = errOutage
		}
	}
	return results
}

// serve starts a relay for one route, in place of the one that it had.
func (f *fixture) serve(route string, topics ...string) {
	f.Helper()
	f.serveTo("kafka://broker.example/"+route, route, topics...)
}

func (f *fixture) serveTo(to, route string, topics ...string) {
	f.Helper()
	f.stop(route)
	ctx, cancel := context.WithCancel(context.Background())
	lease := f.lease
	if answer, _ := f.answers.Load(route); answer == errHang {
		lease = 10 * time.Minute // a call times out after half of it
	}
	owner := fmt.Sprint(route, "-", time.Now().UnixNano())
	r, err := relay.New(relay.Config{Store: f.store, Owner: owner, Lease: lease, Logger: slog.New(slog.DiscardHandler), Routes: []relay.Route{{
		Name: route, Topics: topics, To: to, Start: f.start, Publisher: publisher{route, &f.answers, ctx.Done()},
		Retry: relay.RetryPolicy{Initial: time.Hour, Max: time.Hour},
	}}})
	f.must(err)
	ended := make(chan error, 1)
	go func() { ended <- r.Run(ctx) }()
	if f.stops == nil {
		f.stops = map[string]func(){}
	}
	f.stops[route] = sync.OnceFunc(func() { cancel(); <-ended }) // an incident may keep it from ending cleanly
	f.Cleanup(f.stops[route])
	f.eventually("a relay serves "+route, func() error {
		status := f.status()
		r := status.Route(route)
		return programs.Unless(r != nil && (r.Paused || r.Owners()[0] == owner), "the route is %+v", r)
	})
}

func (f *fixture) stop(route string) {
	if stop := f.stops[route]; stop != nil {
		stop()
	}
}

func (f *fixture) status() admin.Status {
	f.Helper()
	status, err := f.admin.Status(f.Context(), admin.StatusOptions{})
	f.must(err)
	return status
}

// later is the type of a key's second message. Its name is the key, followed by "/later".
const later = "later"

// messages returns the state of every message on every route.
func (f *fixture) messages() states {
	f.Helper()
	page, err := f.admin.List(f.Context(), admin.Query{Limit: admin.MaxLimit})
	f.must(err)
	all := states{}
	for _, m := range page.Messages {
		name := m.Route + "/" + m.Key
		if m.Type == later {
			name += "/" + later
		}
		all[name] = m.State
	}
	return all
}

func (f *fixture) await(want states) {
	f.Helper()
	f.eventually("the messages have their states", func() error {
		got := f.messages()
		for name, state := range want {
			if got[name] != state {
				return fmt.Errorf("%s is %q, not %q: %v", name, got[name], state, got)
			}
		}
		return nil
	})
}

func (f *fixture) awaitProblem(want problem) {
	f.Helper()
	f.eventually("status finds "+want.String(), func() error {
		got := f.snapshot()
		return programs.Unless(got.Problems[want.String()], "there is only %v", got)
	})
}
