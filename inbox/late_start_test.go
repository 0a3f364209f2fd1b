package inbox_test

import (
	"context"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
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

// enqueueExpiring commits a message of one key for each lifetime.
func (s *service) enqueueExpiring(lifetimes ...time.Duration) {
	tx := s.store.Begin()
	for _, lifetime := range lifetimes {
		m := outbox.Message{Topic: "orders", Key: "k", Payload: []byte("k"), Expires: time.Now().Add(lifetime)}
		s.must(outbox.NewWriter(s.store).Enqueue(s.Context(), tx, m))
	}
	s.must(tx.Commit())
}

func TestMiddlewareCannotHideARefusedStart(t *testing.T) {
	swallow := func(next inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error {
			_ = next(ctx, m)
			return nil
		}
	}
	inService(t, func(s *service) {
		s.enqueueExpiring(time.Second / 2)
		s.start(routeTo("billing", s.busyInbox("billing", time.Second).Publisher(s.note("invoices"), swallow)))
		s.after(1500*time.Millisecond, "invoices", "")
		s.counts(0, 0, 0)
		if expired := s.relay.Stats().Routes[0].Expired; expired != 1 {
			s.Errorf("%d messages have expired", expired)
		}
	})
}

func TestStopLetsAWaitingCallRun(t *testing.T) {
	inService(t, func(s *service) {
		s.enqueue("a1")
		s.start(routeTo("billing", s.busyInbox("billing", 3*time.Second).Publisher(s.note("invoices"))))
		time.Sleep(time.Second)
		s.stop()
		s.after(0, "invoices", "a1")
	})
}

// Each discard replaces the lease under which the calls wait.
func TestDiscardsOfOtherMessagesRefuseNoWaitingCall(t *testing.T) {
	inService(t, func(s *service) {
		s.enqueue("a1", "a2", "a3", "a4", "a5", "a6", "a7")
		s.start(routeTo("billing", s.busyInbox("billing", 10*time.Second).Publisher(s.note("invoices"))))
		messages := s.store.Messages()
		for _, m := range slices.Backward(messages[3:]) {
			time.Sleep(7 * time.Second)
			_, err := s.admin.Act(s.Context(), admin.Request{Action: admin.Discard, Filter: admin.Filter{Route: "billing", IDs: []uuid.UUID{m.ID}}})
			s.must(err)
		}
		s.after(4*time.Second, "invoices", "a1 a2 a3")
	})
}

func TestNestedHandlerRunsAfterTheExpiry(t *testing.T) {
	inService(t, func(s *service) {
		nested := s.busyInbox("nested", time.Second).Publisher(s.note("invoices"))
		outer := s.busyInbox("billing", 50*time.Millisecond).Publisher(func(ctx context.Context, _ *memstore.Tx, m outbox.Message) error {
			return nested.Publish(ctx, []outbox.Message{m})[0].Err
		})
		s.start(routeTo("billing", outer))
		time.Sleep(time.Second)
		s.enqueueExpiring(time.Second / 2)
		s.after(2*time.Second, "invoices", "k")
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
			s.enqueueExpiring(2 * time.Second)
			time.Sleep(50 * time.Millisecond)
		}
		if n := handled.Load(); n < 85 {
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
			s.enqueueExpiring(time.Second, 3*time.Second, 5*time.Second)
			time.Sleep(10 * time.Minute)
		}
	})
}
