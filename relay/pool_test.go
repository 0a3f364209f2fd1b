package relay_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// pooledInbox has the limits of a real pool. It makes no connection, so it works in fake time.
type pooledInbox struct{ pgstore.SQLInbox }

func (pooledInbox) InTx(_ context.Context, fn func(*sql.Tx) error) error { return fn(nil) }

func (pooledInbox) Record(context.Context, *sql.Tx, string, uuid.UUID) (bool, error) {
	return true, nil
}

func newPool(t *testing.T, size int) pooledInbox {
	db := sql.OpenDB(nil)
	db.SetMaxOpenConns(size)
	t.Cleanup(func() { _ = db.Close() })
	return pooledInbox{pgstore.SQLInbox{DB: db}}
}

func (p pooledInbox) route(name string, handle inbox.Handler, around ...inbox.Middleware) relay.Route {
	route := orders(inbox.New(p, name, inbox.Options{}).Publisher(func(ctx context.Context, _ *sql.Tx, m outbox.Message) error { return handle(ctx, m) }, around...))
	route.Name = name
	return route
}

func TestWaitingForAConnectionIsNotRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		numbers(t, store, 30, "")
		route := newPool(t, 4).route("billing", taking(3*time.Second))
		route.PublishTimeout = 5 * time.Second
		other := newPool(t, 4).route("other", taking(time.Second)) // its pool takes nothing from the first
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route, other}})
		defer stop()
		time.Sleep(31 * time.Second)
		if s := r.Stats().Routes[0]; s.Sent != 30 || s.Unavailable != 0 {
			t.Errorf("%d messages were sent, and %d runs were cancelled", s.Sent, s.Unavailable)
		}
	})
}

func TestMessageExpiresWhileItWaitsForAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		for i := range 8 {
			m := message("", i)
			m.Expires = time.Now().Add(2 * time.Second)
			enqueue(t, store, m)
		}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{newPool(t, 4).route("billing", taking(3*time.Second))}})
		defer stop()
		time.Sleep(10 * time.Second)
		if s := r.Stats().Routes[0]; s.Sent != 3 || s.Expired != 5 {
			t.Errorf("%d messages were sent and %d expired, want 3 and 5", s.Sent, s.Expired)
		}
	})
}

func TestHungHandlersLeaveAConnectionToOtherRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, pool := memstore.New(memstore.Options{}), newPool(t, 4)
		numbers(t, store, 20, "")
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{pool.route("healthy", taking(time.Second)), pool.route("hung", taking(time.Hour))}})
		defer stop()
		time.Sleep(21 * time.Second)
		if sent := r.Stats().Routes[0].Sent; sent != 20 {
			t.Errorf("the healthy route has sent %d of 20 messages", sent)
		}
	})
}

func TestLogNamesAFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		store := memstore.New(memstore.Options{})
		numbers(t, store, 20, "")
		_, stop := start(t, relay.Config{Store: store, Logger: slog.New(slog.NewTextHandler(&log, nil)), Routes: []relay.Route{newPool(t, 4).route("hung", taking(time.Hour), inbox.Timeout(inbox.NoTimeout))}})
		time.Sleep(65 * time.Second)
		_ = stop() // it cancels the handlers
		synctest.Wait()
		if text := log.String(); strings.Count(text, "pool_connections=4 pool_handlers=3 pool_routes=[hung]") != 1 || strings.Count(text, "running for a long time") != 3 {
			t.Errorf("want one warning about the pool, and one for each running handler:\n%s", text)
		}
	})
}

func TestLogNamesAFullShareAndAnIgnoredTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		store, pool, finish := memstore.New(memstore.Options{}), newPool(t, 4), make(chan struct{})
		numbers(t, store, 6, "")
		hung := pool.route("hung", func(context.Context, outbox.Message) error { <-finish; return nil })
		hung.PublishTimeout = 2 * time.Second
		_, stop := start(t, relay.Config{Store: store, Logger: slog.New(slog.NewTextHandler(&log, nil)), Routes: []relay.Route{hung, pool.route("healthy", taking(0))}})
		time.Sleep(30 * time.Second)
		close(finish)
		if err := stop(); err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if text := log.String(); strings.Count(text, `pool_routes="[hung healthy]"`) != 1 || strings.Count(text, "ignores its cancelled context") != 2 {
			t.Errorf("want one warning about the pool, and one for each running handler:\n%s", text)
		}
	})
}

// The store's writes fail while a handler runs, as after SQLite's busy timeout.
func TestOverrunSpendsAnAttemptAlthoughTheLeaseIsLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := &lockedStore{Store: memstore.New(memstore.Options{Shards: 1})}
		numbers(t, store.Store, 2, "")
		var runs atomic.Int64
		route := newPool(t, 1).route("billing", func(ctx context.Context, _ outbox.Message) error {
			runs.Add(1)
			store.locked.Store(true)
			defer store.locked.Store(false)
			<-ctx.Done()
			return ctx.Err()
		})
		route.Retry.MaxAttempts = 2
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		time.Sleep(5 * time.Minute)
		if err := stop(); err != nil || runs.Load() != 4 {
			t.Errorf("the handler ran %d times, want twice for each message; %v", runs.Load(), err)
		}
	})
}

type lockedStore struct {
	*memstore.Store
	locked atomic.Bool
}

type lockedLease struct {
	storage.Lease
	store *lockedStore
}

func (s *lockedStore) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	return lockedLease{lease, s}, err
}

func (l lockedLease) HandBack(ctx context.Context, outcomes []storage.Outcome) error {
	if l.store.locked.Load() {
		return sql.ErrConnDone
	}
	return l.Lease.HandBack(ctx, outcomes)
}

func (l lockedLease) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	if l.store.locked.Load() {
		return sql.ErrConnDone
	}
	return l.Lease.Settle(ctx, outcomes)
}
