package embed_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"github.com/postrider/postrider/dashboard"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/telemetry"
	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/tracing"
)

var quiet = slog.New(slog.DiscardHandler)

// runRelay runs a relay until the test ends.
func runRelay(t *testing.T, r *relay.Relay) {
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(t.Context()) })
	t.Cleanup(running.Wait)
}

func allSent(t *testing.T, r *relay.Relay, want uint64) {
	t.Helper()
	programs.Eventually(t, "each route has handled all messages", nil, func() error {
		routes := r.Stats().Routes
		for _, route := range routes {
			if route.Sent < want {
				return fmt.Errorf("%+v", route)
			}
		}
		return programs.Unless(len(routes) > 0, "no routes")
	})
}

// Another process is frozen inside three handlers. They are as many as this process may run.
func TestFrozenHandlersDelayOnlyTheirKeys(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	events := outbox.NewWriter(pgstore.Pgx{})
	enqueue := func(m outbox.Message) {
		must(t, pgx.BeginFunc(t.Context(), s.pool, func(tx pgx.Tx) error { return events.Enqueue(t.Context(), tx, m) }))
	}
	open := func(parameters string) *pgxpool.Pool {
		pool, err := pgxpool.New(t.Context(), s.url+parameters)
		must(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	var frozen sync.WaitGroup
	var began atomic.Int64
	other := inbox.New(pgstore.Inbox{DB: open("&application_name=frozen")}, "billing", inbox.Options{}).Publisher(func(ctx context.Context, tx pgx.Tx, _ outbox.Message) error {
		must(t, events.Enqueue(ctx, tx, outbox.Message{Topic: "invoices"}))
		began.Add(1)
		<-ctx.Done()
		return ctx.Err()
	})
	t.Cleanup(frozen.Wait)
	for _, key := range []string{"a", "b", "c"} {
		m := outbox.Message{ID: uuid.New(), Topic: "orders", Key: key, Payload: []byte("first " + key)}
		enqueue(m)
		frozen.Go(func() { other.Publish(t.Context(), []outbox.Message{m}) })
	}
	programs.Eventually(t, "three handlers are frozen", nil, func() error { return programs.Unless(began.Load() == 3, "%d", began.Load()) })
	s.enqueue(t, "a", "d", "e")

	var handled, log programs.Output
	pool := open("&pool_max_conns=4")
	p := inbox.New(pgstore.Inbox{DB: pool}, "billing", inbox.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))}).Publisher(func(_ context.Context, _ pgx.Tx, m outbox.Message) error {
		fmt.Fprintf(&handled, "<%s>", m.Payload)
		return nil
	})
	r, err := pgrelay.New(pool, "", relay.Config{Logger: quiet, Routes: []relay.Route{{Name: "billing", Topics: []string{"orders"}, Publisher: p}}})
	must(t, err)
	runRelay(t, r)
	has(t, &handled, "<d>", "<e>")
	has(t, &log, "another transaction holds its inbox record", "pg_terminate_backend")

	for _, key := range []string{"a", "b", "c"} {
		var said string
		programs.Eventually(t, "the message is pending, and its error names the session", nil, func() error {
			return s.pool.QueryRow(t.Context(), `SELECT error FROM postrider.messages
				WHERE key = $1 AND state = 'pending' AND attempts = 0 AND error LIKE '%application "frozen"%'`, key).Scan(&said)
		})
		if got := handled.String(); strings.Contains(got, key+">") {
			t.Fatalf("key %s did not wait: %s", key, got)
		}
		_, statement, _ := strings.Cut(said, "run: ")
		ended, err := s.pool.Exec(t.Context(), statement)
		if err != nil || ended.RowsAffected() != 1 {
			t.Fatalf("%s: %v, %v", said, ended, err)
		}
		has(t, &handled, "<first "+key+">")
	}
	allSent(t, r, 6)
	if got := handled.String(); strings.Index(got, "<a>") < strings.Index(got, "<first a>") {
		t.Errorf("out of order: %s", got)
	}
}

func TestHandlersLeaveAQuarterOfASQLPool(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for size, want := range map[int]int{1: 1, 2: 1, 4: 3, 16: 12} {
		db, err := sql.Open("pgx", "") // it never connects
		must(t, err)
		defer db.Close()
		db.SetMaxOpenConns(size)
		soon, stop := context.WithTimeout(t.Context(), programs.Patience)
		defer stop()
		for range want {
			release, err := pgstore.SQLInbox{DB: db}.Reserve(soon)
			must(t, err)
			defer release()
		}
		for range 20 { // with a free place and an ended context, either result is right
			if _, err := (pgstore.SQLInbox{DB: db}).Reserve(ended); err == nil {
				t.Errorf("handlers get more than %d of %d connections", want, size)
			}
		}
	}
}

// The connection breaks, and the server is there again at once, as after a failover.
func TestHandlerWhoseConnectionBreaks(t *testing.T) {
	gate := dbgate.New(t, newShop(t, clonedDatabase(t)).url)
	for _, when := range []string{"in a statement", "at the commit", "not at all"} {
		pool, err := pgxpool.New(t.Context(), gate.URL)
		must(t, err)
		defer pool.Close()
		db, err := sql.Open("pgx", gate.URL)
		must(t, err)
		defer db.Close()
		work := func(exec func(statement string) error) error {
			if when == "not at all" {
				return errors.Join(exec(`SELECT 1`), &url.Error{Op: "Post", Err: io.ErrUnexpectedEOF})
			}
			if gate.Cut(); when == "at the commit" {
				return nil
			}
			return exec(`SELECT 1`)
		}
		for driver, p := range map[string]outbox.Publisher{
			"pgx": inbox.New(pgstore.Inbox{DB: pool}, "billing", inbox.Options{}).Publisher(func(ctx context.Context, tx pgx.Tx, _ outbox.Message) error {
				return work(func(statement string) error { _, err := tx.Exec(ctx, statement); return err })
			}),
			"database/sql": inbox.New(pgstore.SQLInbox{DB: db}, "billing", inbox.Options{}).Publisher(func(ctx context.Context, tx *sql.Tx, _ outbox.Message) error {
				return work(func(statement string) error { _, err := tx.ExecContext(ctx, statement); return err })
			}),
		} {
			want := outbox.ClassUnavailable
			if when == "not at all" {
				want = outbox.ClassRetryable
			}
			if err := p.Publish(t.Context(), []outbox.Message{{ID: uuid.New()}})[0].Err; err == nil || outbox.ClassOf(err) != want {
				t.Errorf("%s, %s: %v, want an error of class %v", driver, when, err, want)
			}
		}
	}
}

// Outbox, inboxes and effects share one file. The first handler enqueues for the second.
func TestHandlersOnSQLite(t *testing.T) {
	store, err := sqlitestore.Open(t.Context(), filepath.Join(t.TempDir(), "shop.db"), sqlitestore.Options{Shards: 2})
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	db, events := store.DB(), outbox.NewWriter(sqlitestore.SQL{})
	_, err = db.ExecContext(t.Context(), `CREATE TABLE bookings (key TEXT, n TEXT)`)
	must(t, err)
	must(t, sqlitestore.Inbox{DB: db}.InTx(t.Context(), func(tx *sql.Tx) (err error) {
		for i := range 12 {
			err = errors.Join(err, events.Enqueue(t.Context(), tx, outbox.Message{Topic: "orders", Key: fmt.Sprint(i % 4), Payload: fmt.Append(nil, i/4)}))
		}
		return err
	}))
	var running atomic.Int64
	alone := func(handle inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error {
			defer running.Add(-1)
			if running.Add(1) > 1 {
				t.Error("two handlers stand in line for the write lock, ahead of the relay")
			}
			return handle(ctx, m)
		}
	}
	billing := inbox.New(sqlitestore.Inbox{DB: db}, "billing", inbox.Options{}).Publisher(func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		return events.Enqueue(ctx, tx, outbox.Message{Topic: "invoices", Key: m.Key, Payload: m.Payload})
	}, alone)
	accounting := inbox.New(sqlitestore.Inbox{DB: db}, "accounting", inbox.Options{}).Publisher(func(ctx context.Context, tx *sql.Tx, m outbox.Message) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO bookings VALUES (?, ?)`, m.Key, string(m.Payload))
		return err
	}, alone)
	r, err := relay.New(relay.Config{Store: store, Logger: quiet, Routes: []relay.Route{
		{Name: "billing", Topics: []string{"orders"}, Publisher: billing},
		{Name: "accounting", Topics: []string{"invoices"}, Publisher: accounting},
	}})
	must(t, err)
	runRelay(t, r)
	programs.Eventually(t, "each key has its bookings, in order", nil, func() error {
		var got string
		err := db.QueryRowContext(t.Context(), `SELECT coalesce(group_concat(n, '' ORDER BY key, rowid), '') FROM bookings`).Scan(&got)
		return programs.Unless(got == "012012012012", "%q, %v", got, err)
	})
}

func TestHandlerInMetricsTracesAndDashboard(t *testing.T) {
	s := newShop(t, clonedDatabase(t))
	spans := tracetest.NewSpanRecorder()
	traces := tracing.Config{Provider: sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))}
	request, span := traces.Provider.Tracer("shop").Start(t.Context(), "request")
	must(t, pgx.BeginFunc(request, s.pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(pgstore.Pgx{}).WithHeaders(tracing.Headers).Enqueue(request, tx, outbox.Message{Topic: "orders"})
	}))
	s.enqueue(t, "wrong")
	p := inbox.New(pgstore.Inbox{DB: s.pool}, "invoices", inbox.Options{}).Publisher(func(_ context.Context, _ pgx.Tx, m outbox.Message) error {
		if m.Key == "wrong" {
			return outbox.Permanent(errors.New("no such customer"))
		}
		return nil
	}, tracing.Process(traces))
	r, err := pgrelay.New(s.pool, "", relay.Config{Logger: quiet, Routes: []relay.Route{{Name: "billing", Topics: []string{"orders"}, Publisher: tracing.Publisher(p, traces)}}})
	must(t, err)
	runRelay(t, r)
	allSent(t, r, 1)

	var child, linked bool
	for _, got := range spans.Ended() {
		child = child || got.Name() == "process" && got.Parent().SpanID() == span.SpanContext().SpanID()
		linked = linked || got.Name() == "send invoices" && len(got.Links()) == 1
	}
	if !child || !linked {
		t.Errorf("the handler's span is a child of the request: %v; the relay's span links to it: %v", child, linked)
	}

	metrics := prometheus.NewRegistry()
	metrics.MustRegister(telemetry.NewCollector(r.Stats))
	pages, err := dashboard.New(dashboard.Config{Store: pgstore.NewAdmin(s.pool, ""), Access: dashboard.Access{
		Identify: func(*http.Request) (dashboard.User, bool) { return dashboard.User{Name: "test"}, true },
	}})
	must(t, err)
	shows := func(h http.Handler, path, text string) {
		programs.Eventually(t, path+" shows "+text, nil, func() error {
			page := httptest.NewRecorder()
			h.ServeHTTP(page, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://127.0.0.1"+path, nil))
			return programs.Unless(strings.Contains(page.Body.String(), text), "%s", page.Body)
		})
	}
	shows(promhttp.HandlerFor(metrics, promhttp.HandlerOpts{}), "/metrics", `postrider_outcomes_total{route="billing",state="failed"}`+" 1")
	shows(pages, "/api/v1/status", "handler:invoices")
	shows(pages, "/api/v1/messages?state=failed", "no such customer")
}
