// Package incident sets up outboxes in which something is wrong, for the tests of the dashboard.
package incident

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

// Outbox is a real database with Postrider's tables. Its methods fail the test after an error.
type Outbox struct {
	// URL is the value for --db.
	URL   string
	Admin admin.Store
	// Mended makes the broker accept the messages that it has refused so far.
	Mended atomic.Bool
	// NoReceipts makes relays keep no receipts.
	NoReceipts bool
	// Sent counts the messages that the broker has accepted.
	Sent atomic.Int64

	t        testing.TB
	db       *sql.DB
	tables   string // what the names of the tables begin with
	store    relay.Store
	inserter outbox.Inserter[*sql.Tx]
}

// OnBoth runs a test on PostgreSQL and on SQLite. It is for tests in which the store matters.
func OnBoth(t *testing.T, test func(*testing.T, *Outbox)) { on(t, both, test) }

// OnOne is like OnBoth, but uses one of them outside the whole matrix.
func OnOne(t *testing.T, test func(*testing.T, *Outbox)) {
	on(t, testsize.OneOf(t.Name(), both...), test)
}

var both = []string{"postgres", "sqlite"}

func on(t *testing.T, stores []string, test func(*testing.T, *Outbox)) {
	t.Parallel()
	for _, store := range stores {
		t.Run(store, func(t *testing.T) {
			if store == "sqlite" {
				test(t, SQLite(t))
			} else {
				test(t, Postgres(t, pgtemplate.Migrated(t, pgstore.Options{})))
			}
		})
	}
}

// Postgres creates the tables in a database.
func Postgres(t testing.TB, url string) *Outbox {
	o := &Outbox{t: t, URL: url, tables: "postrider.", inserter: pgstore.SQL{}}
	pool, err := pgxpool.New(context.Background(), url)
	o.ok(err)
	t.Cleanup(pool.Close)
	_, err = pgstore.Migrate(t.Context(), pool, pgstore.Options{})
	o.ok(err)
	o.store, err = poll.New(poll.Config{Pool: pool})
	o.ok(err)
	o.db, o.Admin = stdlib.OpenDBFromPool(pool), pgstore.NewAdmin(pool, "")
	t.Cleanup(func() { o.ok(o.db.Close()) })
	return o
}

// SQLite creates the tables in a new file.
func SQLite(t testing.TB) *Outbox {
	path := filepath.Join(t.TempDir(), "shop.db")
	o := &Outbox{t: t, URL: "sqlite:" + path, tables: "postrider_", inserter: sqlitestore.SQL{}}
	db, err := sql.Open("sqlite", sqlitestore.DSN(path))
	o.ok(err)
	o.ok(sqlitestore.Migrate(t.Context(), db, sqlitestore.Options{}))
	store, err := sqlitestore.Open(t.Context(), path, sqlitestore.Options{})
	o.ok(err)
	t.Cleanup(func() { o.ok(errors.Join(store.Close(), db.Close())) })
	o.db, o.store, o.Admin = db, store, sqlitestore.NewAdmin(db)
	return o
}

func (o *Outbox) ok(err error) {
	o.t.Helper()
	if err != nil {
		o.t.Fatal(err)
	}
}

// Enqueue commits messages.
func (o *Outbox) Enqueue(msgs ...outbox.Message) {
	o.t.Helper()
	tx, err := o.db.BeginTx(o.t.Context(), nil)
	o.ok(err)
	o.ok(outbox.NewWriter(o.inserter).Enqueue(o.t.Context(), tx, msgs...))
	o.ok(tx.Commit())
}

// Exec runs SQL. In it, @ stands before the names of Postrider's tables.
func (o *Outbox) Exec(statement string) {
	o.t.Helper()
	_, err := o.db.Exec(strings.ReplaceAll(statement, "@", o.tables))
	o.ok(err)
}

// Count counts rows, such as "parked WHERE state = 'failed'".
func (o *Outbox) Count(rows string) (n int) {
	o.t.Helper()
	o.ok(o.db.QueryRow("SELECT count(*) FROM " + o.tables + rows).Scan(&n))
	return n
}

// Await waits until Count returns n.
func (o *Outbox) Await(n int, rows string) {
	o.t.Helper()
	programs.Eventually(o.t, rows, nil, func() error {
		got := o.Count(rows)
		return programs.Unless(got == n, "%d rows, want %d", got, n)
	})
}

// run runs something until the test ends or stop is called.
func (o *Outbox) run(run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(o.t.Context())
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	stop = sync.OnceFunc(func() { cancel(); o.ok(<-ended) })
	o.t.Cleanup(stop)
	return stop
}

// Relay runs a relay with the routes orders and billing, and waits until it has their shards. Each
// route takes the topics that begin with its name. A message gets two attempts, and then holds its key.
func (o *Outbox) Relay(name string) (stop func()) {
	c := relay.Config{Store: o.store, Owner: name, Logger: slog.New(slog.DiscardHandler)}
	for _, route := range []string{"orders", "billing"} {
		c.Routes = append(c.Routes, relay.Route{
			Name: route, Topics: []string{route + "**"}, To: "kafka://broker.example/" + route, Publisher: broker{o},
			OnFailure: relay.Hold, Receipts: !o.NoReceipts, Retry: relay.RetryPolicy{MaxAttempts: 2, Initial: time.Millisecond},
		})
	}
	r, err := relay.New(c)
	o.ok(err)
	stop = o.run(r.Run)
	layout, err := o.Admin.Layout(o.t.Context())
	o.ok(err)
	o.Await(2*layout.Shards, "cursor")
	return stop
}

// Dashboard serves a dashboard under a prefix, and returns its address with the last slash.
// It needs no login unless c has a token.
func (o *Outbox) Dashboard(c dashboard.Config) string {
	if c.Store == nil {
		c.Store = o.Admin
	}
	c.Access.NoLogin = c.Access.Token == ""
	d, err := dashboard.New(c)
	o.ok(err)
	server := httptest.NewServer(http.StripPrefix("/ops/outbox", d))
	o.t.Cleanup(server.Close)
	o.run(d.Run)
	return server.URL + "/ops/outbox/"
}
