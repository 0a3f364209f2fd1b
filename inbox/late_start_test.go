package inbox_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/memstore"
)

// busyPool makes each transaction wait for its connection.
type busyPool struct {
	memstore.Inbox
	wait time.Duration
}

func (p busyPool) InTx(ctx context.Context, fn func(*memstore.Tx) error) error {
	time.Sleep(p.wait)
	return p.Inbox.InTx(ctx, fn)
}

func (s *service) busyInbox(name string, wait time.Duration) *inbox.Inbox[*memstore.Tx] {
	return inbox.New(busyPool{memstore.Inbox{Store: s.store}, wait}, name, inbox.Options{Logger: slog.New(slog.DiscardHandler)})
}

func TestMiddlewareCannotHideARefusedStart(t *testing.T) {
	swallow := func(next inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error {
			_ = next(ctx, m)
			return nil
		}
	}
	for name, middleware := range map[string]inbox.Middleware{"swallows": swallow, "retries": inbox.Retry(inbox.RetryPolicy{Attempts: 10})} {
		t.Run(name, func(t *testing.T) {
			inService(t, func(s *service) {
				route := routeTo("billing", s.busyInbox("billing", time.Second).Publisher(s.note("invoices"), middleware))
				s.enqueue("a1")
				s.start(route)
				time.Sleep(time.Second / 2)
				began := time.Now()
				s.stop()
				if took := time.Since(began); took > time.Second {
					s.Errorf("the stop took %v", took)
				}
				s.start(route)
				s.after(time.Minute, "invoices", "a1")
			})
		})
	}
}

func TestStopLetsAPromptCallAndItsNestedHandlerRun(t *testing.T) {
	inService(t, func(s *service) {
		nested := s.busyInbox("nested", time.Second).Publisher(s.note("invoices"))
		outer := s.busyInbox("billing", 50*time.Millisecond).Publisher(func(ctx context.Context, _ *memstore.Tx, m outbox.Message) error {
			return nested.Publish(ctx, []outbox.Message{m})[0].Err
		})
		s.start(routeTo("billing", outer))
		time.Sleep(time.Second)
		s.enqueue("a1")
		time.Sleep(25 * time.Millisecond)
		s.stop()
		s.after(0, "invoices", "a1")
	})
}

// The oldest message is always about to expire.
func TestExpiringBacklogDoesNotStarveBehindABusyPool(t *testing.T) {
	inService(t, func(s *service) {
		var handled atomic.Int32
		route := routeTo("billing", s.busyInbox("billing", 300*time.Millisecond).Publisher(func(context.Context, *memstore.Tx, outbox.Message) error {
			handled.Add(1)
			return nil
		}))
		route.Concurrency = 1
		s.start(route)
		for range 600 {
			tx := s.store.Begin()
			m := outbox.Message{Topic: "orders", Key: "k", Expires: time.Now().Add(2 * time.Second)}
			s.must(outbox.NewWriter(s.store).Enqueue(s.Context(), tx, m))
			s.must(tx.Commit())
			time.Sleep(50 * time.Millisecond)
		}
		if n := handled.Load(); n < 50 {
			s.Errorf("%d messages were handled in the time of 100 calls", n)
		}
	})
}

func TestMessagesThatExpireInSuccessiveWaitsDoNotStart(t *testing.T) {
	inService(t, func(s *service) {
		s.start(routeTo("billing", s.busyInbox("billing", 2*time.Second).Publisher(func(_ context.Context, _ *memstore.Tx, m outbox.Message) error {
			s.Errorf("a handler starts for the expired message %v", m.ID)
			return nil
		})))
		for range 3 {
			tx := s.store.Begin()
			for _, lifetime := range []time.Duration{time.Second, 3 * time.Second, 5 * time.Second} {
				m := outbox.Message{Topic: "orders", Key: "k", Expires: time.Now().Add(lifetime)}
				s.must(outbox.NewWriter(s.store).Enqueue(s.Context(), tx, m))
			}
			s.must(tx.Commit())
			time.Sleep(10 * time.Minute)
		}
	})
}
