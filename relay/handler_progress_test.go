package relay_test

import (
	"context"
	"database/sql"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// bareHandler is a handler's publisher without an inbox, like that of a worker's child process.
type bareHandler struct {
	limited
	inbox contract.Inbox
}

func (h bareHandler) Inbox() contract.Inbox { return h.inbox }

func handlerRoute(name string, handle limited) relay.Route {
	route := orders(bareHandler{handle, contract.Inbox{Name: name, Store: name}})
	route.Name = name
	return route
}

// logFixture collects a relay's log.
type logFixture struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logFixture) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *logFixture) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func (l *logFixture) logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func TestStalledHandlerIsReported(t *testing.T) {
	for name, c := range map[string]struct {
		report      func(*contract.Progress)
		messages    int
		fine, stall time.Duration // stall is 0 if it never is
		want        string
	}{
		"no connection": {func(p *contract.Progress) { p.SetWaiting(true) }, 1, 29 * time.Second, 33 * time.Second, "no database connection"},
		"past a timeout": {
			func(p *contract.Progress) { p.SetDeadline(time.Now().Add(time.Minute)) }, 2, time.Minute, 70 * time.Second, "cancelled have not returned",
		},
		"without a timeout":  {func(*contract.Progress) {}, 2, 9 * time.Minute, 11 * time.Minute, "give the handler a timeout"},
		"with a free slot":   {func(*contract.Progress) {}, 1, time.Hour, 0, ""},
		"within its timeout": {func(p *contract.Progress) { p.SetDeadline(time.Now().Add(2 * time.Hour)) }, 2, time.Hour, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var log logFixture
				store, finish := memstore.New(memstore.Options{}), make(chan struct{})
				numbers(t, store, c.messages, "")
				route := handlerRoute("billing", func(ctx context.Context, _ outbox.Message) error {
					c.report(contract.ProgressOf(ctx))
					<-finish
					return nil
				})
				route.Concurrency = 2
				r, stop := start(t, relay.Config{Store: store, Logger: log.logger(), Routes: []relay.Route{route}})
				defer stop()
				stalled := func() string { return r.Stats().Routes[0].Stalled }
				time.Sleep(c.fine)
				if got := stalled(); got != "" {
					t.Errorf("after %s: %s", c.fine, got)
				}
				time.Sleep(c.stall - c.fine)
				if got := stalled(); !strings.Contains(got, c.want) || !strings.Contains(log.String(), c.want) {
					t.Errorf("after %s: %q, want %q there and in the log:\n%s", c.stall, got, c.want, &log)
				}
				close(finish)
				time.Sleep(time.Second)
				if got := stalled(); got != "" {
					t.Errorf("after the calls have returned: %s", got)
				}
			})
		})
	}
}

func TestCallPastItsTimeoutIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logFixture
		store := memstore.New(memstore.Options{})
		numbers(t, store, 1, "4711")
		route := handlerRoute("mail", func(ctx context.Context, _ outbox.Message) error {
			contract.ProgressOf(ctx).SetDeadline(time.Now().Add(time.Second))
			time.Sleep(2 * time.Minute)
			return nil
		})
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}, Logger: log.logger()})
		for _, wait := range []time.Duration{7 * time.Second, 3 * time.Minute} {
			time.Sleep(wait)
			if text := log.String(); strings.Count(text, "has not returned after its timeout") != 1 || !strings.Contains(text, "key=4711") {
				t.Errorf("the log is:\n%s", text)
			}
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
	})
}

func TestHungAndSlowHandlersLeaveAConnectionToAThird(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, pool := memstore.New(memstore.Options{}), newPool(t, 10)
		numbers(t, store, 20, "")
		healthy := pool.route("healthy", taking(time.Second))
		healthy.Topics = []string{"later"}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{
			healthy, pool.route("hung", taking(time.Hour)), pool.route("slow", taking(time.Minute)),
		}})
		defer stop()
		time.Sleep(time.Second)
		enqueue(t, store, outbox.Message{Topic: "later"})
		time.Sleep(2 * time.Second)
		if sent := r.Stats().Routes[0].Sent; sent != 1 {
			t.Error("the healthy route gets no connection")
		}
	})
}

// poolerFixture has a few server connections, which handlers and the renewals of leases queue for.
type poolerFixture chan struct{}

func (p poolerFixture) use(ctx context.Context, work func() error) error {
	select {
	case p <- struct{}{}:
		defer func() { <-p }()
		return work()
	case <-ctx.Done():
		return ctx.Err()
	}
}

type storeBehindPooler struct {
	*memstore.Store
	pooler poolerFixture
}

type leaseBehindPooler struct {
	storage.Lease
	pooler poolerFixture
}

func (s storeBehindPooler) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	lease, err := s.Store.Acquire(ctx, claim)
	return leaseBehindPooler{lease, s.pooler}, err
}

func (l leaseBehindPooler) Settle(ctx context.Context, outcomes []storage.Outcome) error {
	return l.pooler.use(ctx, func() error { return l.Lease.Settle(ctx, outcomes) })
}

type inboxBehindPooler struct {
	pooledInbox
	pooler poolerFixture
}

func (i inboxBehindPooler) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	return i.pooler.use(ctx, func() error { return fn(nil) })
}

func TestLongHandlersThatFillAPoolerCommitInTheEnd(t *testing.T) {
	testsize.Slow(t)
	synctest.Test(t, func(t *testing.T) {
		var log logFixture
		var commits, running, mostRunning atomic.Int64
		var takes atomic.Int64
		takes.Store(int64(25 * time.Second))
		pooler := make(poolerFixture, 20)
		store := storeBehindPooler{memstore.New(memstore.Options{Shards: 3}), pooler}
		for _, owner := range []string{"a", "b", "c"} {
			billing := inbox.New(inboxBehindPooler{newPool(t, 0), pooler}, "billing", inbox.Options{Logger: quiet})
			route := orders(billing.Publisher(func(ctx context.Context, _ *sql.Tx, m outbox.Message) error {
				mostRunning.Store(max(mostRunning.Load(), running.Add(1)))
				defer running.Add(-1)
				err := taking(time.Duration(takes.Load()))(ctx, m)
				if err == nil {
					commits.Add(1)
				}
				return err
			}))
			_, stop := start(t, relay.Config{Store: store, Owner: owner, Logger: log.logger(), Routes: []relay.Route{route}})
			defer stop()
		}
		time.Sleep(10 * time.Second)
		numbers(t, store.Store, 3000, "")
		time.Sleep(30 * time.Minute)
		// Twelve calls at a time would commit 864.
		if n := commits.Load(); n < 600 || !strings.Contains(log.String(), "pooler") {
			t.Errorf("%d commits, want at least 600 and a log that names the pooler", n)
		}

		takes.Store(int64(2 * time.Second))
		time.Sleep(90 * time.Second)
		mostRunning.Store(0)
		time.Sleep(10 * time.Second)
		if n := mostRunning.Load(); n != int64(cap(pooler)) {
			t.Errorf("%d brief handlers run at once, want %d", n, cap(pooler))
		}
	})
}

func TestLogSpeaksOfHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log logFixture
		store := memstore.New(memstore.Options{})
		numbers(t, store, 1, "")
		var routes []relay.Route
		for _, route := range []relay.Route{
			handlerRoute("billing", taking(0)),
			handlerRoute("mail", func(context.Context, outbox.Message) error { return outbox.Unavailable(errAway) }),
		} {
			routes = append(routes, route) // the second is added beside the first
			_, stop := start(t, relay.Config{Store: store, Logger: log.logger(), Routes: routes})
			time.Sleep(2 * time.Minute)
			_ = stop()
		}
		_, stop := start(t, relay.Config{Store: store, Logger: log.logger(), Routes: handlersNamed("invoices")})
		time.Sleep(time.Second)
		_ = stop()
		text := log.String()
		if !strings.Contains(text, "new handler waits") || !strings.Contains(text, "handler unavailable") || strings.Contains(text, "destination unavailable") {
			t.Errorf("the log:\n%s", text)
		}
	})
}
