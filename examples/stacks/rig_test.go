package main

import (
	"context"
	"database/sql"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/pgrelay"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if err == nil || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v, want an error with %q", err, text)
		}
	}
}

func sqliteURL(t *testing.T) string { return "sqlite:" + filepath.Join(t.TempDir(), "shop.db") }

func newShop(t *testing.T, url string) *shop {
	t.Helper()
	s, err := openShop(t.Context(), url)
	check(t, err)
	t.Cleanup(func() { _ = s.db.Close() })
	return s
}

func count(t *testing.T, db *sql.DB, query string, args ...any) (n int) {
	t.Helper()
	check(t, db.QueryRowContext(t.Context(), query, args...).Scan(&n))
	return n
}

// startRelay runs a relay until the test ends. next waits for the next message that it sends.
func startRelay(t *testing.T, url string) (next func(*testing.T) outbox.Message) {
	sent := make(chan outbox.Message, 100)
	publisher := &membroker.Publisher{Broker: membroker.New(), After: func(_ context.Context, m outbox.Message) error {
		sent <- m
		return nil
	}}
	r := newRelay(t, url, publisher)
	done := make(chan error)
	go func() { done <- r.Run(t.Context()) }()
	t.Cleanup(func() { check(t, <-done) })
	return func(t *testing.T) (m outbox.Message) {
		t.Helper()
		select {
		case m = <-sent:
		case <-time.After(time.Minute):
			t.Fatal("the relay sent nothing")
		}
		return m
	}
}

func newRelay(t *testing.T, url string, publisher outbox.Publisher) *relay.Relay {
	on := func(store interface {
		relay.Store
		io.Closer
	}, err error) *relay.Relay {
		check(t, err)
		t.Cleanup(func() { check(t, store.Close()) })
		r, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: publisher}}})
		check(t, err)
		return r
	}
	switch scheme, file, _ := strings.Cut(url, ":"); scheme {
	case "sqlite":
		return on(sqlitestore.Open(t.Context(), file, sqlitestore.Options{}))
	case "mysql":
		config, err := mysqlurl.Parse(url)
		check(t, err)
		return on(mysqlstore.Open(t.Context(), config))
	}
	pool, err := pgxpool.New(t.Context(), url)
	check(t, err)
	t.Cleanup(pool.Close)
	r, err := pgrelay.New(pool, pgstore.DefaultSchema, relay.Config{
		Routes: []relay.Route{{Name: "orders", Topics: []string{"orders"}, Publisher: publisher}},
	})
	check(t, err)
	return r
}

// afterEnqueue returns the shop with a Writer that calls then after it has enqueued. So a test can
// act inside an example's transaction.
func afterEnqueue(s *shop, then func(outbox.SQLTx) error) *shop {
	changed := *s
	changed.writer = outbox.NewWriter(hook{s.writer, then})
	return &changed
}

type hook struct {
	writer *outbox.Writer[outbox.SQLTx]
	then   func(outbox.SQLTx) error
}

func (h hook) Insert(ctx context.Context, tx outbox.SQLTx, msgs []outbox.Message) error {
	if err := h.writer.Enqueue(ctx, tx, msgs...); err != nil {
		return err
	}
	return h.then(tx)
}
