package inbox_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

type effect = func(context.Context, *memstore.Tx, outbox.Message) error

// service is an application whose outbox and inbox share a store. Its time is fake.
type service struct {
	*testing.T
	store *memstore.Store
	admin *admin.Admin
	relay *relay.Relay
	stop  func()
}

func inService(t *testing.T, test func(s *service)) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 2})
		test(&service{T: t, store: store, admin: admin.New(memstore.NewAdmin(store))})
	})
}

func (s *service) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *service) inbox(name string) *inbox.Inbox[*memstore.Tx] {
	return inbox.New(memstore.Inbox{Store: s.store}, name, inbox.Options{Logger: slog.New(slog.DiscardHandler)})
}

func routeTo(name string, p outbox.Publisher) relay.Route {
	return relay.Route{Name: name, Topics: []string{"orders"}, Publisher: p, Retry: relay.RetryPolicy{MaxAttempts: 3, Initial: 10 * time.Second, Jitter: -1}}
}

func (s *service) start(routes ...relay.Route) {
	r, err := relay.New(relay.Config{Store: s.store, Routes: routes, Logger: slog.New(slog.DiscardHandler)})
	s.must(err)
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(ctx) }) // some tests stop it in the middle of a handler
	s.relay, s.stop = r, func() { cancel(); running.Wait() }
	s.Cleanup(s.stop)
}

// enqueue commits a message for each payload. The first letter is its key.
func (s *service) enqueue(payloads ...string) {
	tx := s.store.Begin()
	for _, p := range payloads {
		s.must(outbox.NewWriter(s.store).Enqueue(s.Context(), tx, outbox.Message{Topic: "orders", Key: p[:1], Payload: []byte(p)}))
	}
	s.must(tx.Commit())
}

// note is an effect: it enqueues the payload on a topic of its own.
func (s *service) note(topic string) effect {
	return func(ctx context.Context, tx *memstore.Tx, m outbox.Message) error {
		return outbox.NewWriter(s.store).Enqueue(ctx, tx, outbox.Message{Topic: topic, Key: m.Key, Payload: m.Payload})
	}
}

// after lets time pass. Then it compares the committed notes, by key and in their order.
func (s *service) after(d time.Duration, topic, want string) {
	s.Helper()
	time.Sleep(d)
	var got []string
	for _, m := range s.store.Messages() {
		if m.Topic == topic {
			got = append(got, string(m.Payload))
		}
	}
	slices.SortStableFunc(got, func(a, b string) int { return strings.Compare(a[:1], b[:1]) })
	if text := strings.Join(got, " "); text != want {
		s.Errorf("%s has %q, want %q", topic, text, want)
	}
}

func (s *service) counts(sent, retried, failed uint64) {
	s.Helper()
	if r := s.relay.Stats().Routes[0]; r.Sent != sent || r.Retried != retried || r.Failed != failed || r.LeasesLost != 0 {
		s.Errorf("%d sent, %d retried, %d failed, %d leases lost; want %d, %d, %d, 0", r.Sent, r.Retried, r.Failed, r.LeasesLost, sent, retried, failed)
	}
}

func (s *service) act(a admin.Action) {
	s.Helper()
	_, err := s.admin.Act(s.Context(), admin.Request{Action: a, Filter: admin.Filter{Route: "billing"}, By: "test"})
	s.must(err)
}

// A handler that takes minutes delays only its own key, on its own route, and runs once.
func TestHandlerThatTakesMinutes(t *testing.T) {
	inService(t, func(s *service) {
		var runs atomic.Int64
		slow := func(ctx context.Context, tx *memstore.Tx, m outbox.Message) error {
			if runs.Add(1); string(m.Payload) == "a1" {
				time.Sleep(3 * time.Minute)
			}
			return s.note("invoices")(ctx, tx, m)
		}
		next := routeTo("accounting", s.inbox("accounting").Publisher(s.note("bookings")))
		next.Topics = []string{"invoices"}
		s.enqueue("a1", "b1", "c1", "d1", "e1", "a2", "b2", "c2", "d2", "e2")
		s.start(routeTo("billing", s.inbox("billing").Publisher(slow)), routeTo("shipping", s.inbox("shipping").Publisher(s.note("parcels"))), next)
		const others = "b1 b2 c1 c2 d1 d2 e1 e2"
		s.after(time.Second, "invoices", others)
		s.after(0, "parcels", "a1 a2 "+others)
		s.counts(8, 0, 0)
		s.after(3*time.Minute, "bookings", "a1 a2 "+others)
		if s.counts(10, 0, 0); runs.Load() != 10 {
			s.Errorf("the handler ran %d times for 10 messages", runs.Load())
		}
	})
}

func TestHandlersRunSideBySide(t *testing.T) {
	inService(t, func(s *service) {
		r := routeTo("billing", s.inbox("billing").Publisher(func(context.Context, *memstore.Tx, outbox.Message) error {
			time.Sleep(10 * time.Second)
			return nil
		}))
		r.Concurrency = 3
		s.enqueue("a", "b", "c", "d", "e", "f", "g")
		s.start(r)
		time.Sleep(25 * time.Second)
		s.counts(6, 0, 0)
	})
}

// A failure is rolled back and tried again with backoff. Then the message fails, and its key waits until an operator retries it.
func TestHandlerThatFails(t *testing.T) {
	for text, fail := range map[string]func(context.Context) error{
		"no such customer":            func(context.Context) error { return errors.New("no such customer") },
		"the handler panicked: a bug": func(context.Context) error { panic("a bug") },
		"took longer than 1s":         func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
		"context canceled":            func(context.Context) error { return context.Canceled },
		"runtime.Goexit":              func(context.Context) error { runtime.Goexit(); return nil },
		"nil pointer dereference":     func(context.Context) error { return (*json.SyntaxError)(nil) },
	} {
		t.Run(text, func(t *testing.T) {
			inService(t, func(s *service) {
				var mended atomic.Bool
				s.start(routeTo("billing", s.inbox("billing").Publisher(func(ctx context.Context, tx *memstore.Tx, m outbox.Message) error {
					if err := s.note("invoices")(ctx, tx, m); err != nil || string(m.Payload) != "a1" || mended.Load() {
						return err
					}
					m.Payload[1] = '!' // the next attempt must not see this
					return fail(ctx)
				}, inbox.Timeout(time.Second))))
				s.enqueue("a1", "a2", "b1")
				s.after(20*time.Second, "invoices", "b1")
				s.counts(1, 2, 0)
				s.after(20*time.Second, "invoices", "b1")
				s.counts(1, 2, 1)
				page, err := s.admin.List(s.Context(), admin.Query{Filter: admin.Filter{States: []outbox.State{outbox.StateFailed}, Error: text}})
				if s.must(err); len(page.Messages) != 1 {
					s.Errorf("%d failed messages have this error, want 1", len(page.Messages))
				}
				mended.Store(true)
				s.act(admin.Retry)
				s.after(5*time.Second, "invoices", "a1 a2 b1")
			})
		})
	}
}

func TestHandlerWithAPermanentError(t *testing.T) {
	inService(t, func(s *service) {
		s.start(routeTo("billing", s.inbox("billing").Publisher(func(context.Context, *memstore.Tx, outbox.Message) error {
			return outbox.Permanent(errors.New("no JSON"))
		})))
		s.enqueue("a1")
		time.Sleep(time.Second)
		s.counts(0, 0, 1)
	})
}

func TestPanicOfAHandlerIsLoggedWithItsStack(t *testing.T) {
	var log bytes.Buffer
	billing := inbox.New(memstore.Inbox{Store: memstore.New(memstore.Options{})}, "billing", inbox.Options{Logger: slog.New(slog.NewTextHandler(&log, nil))})
	billing.Publisher(func(context.Context, *memstore.Tx, outbox.Message) error { panic("a bug") }).Publish(t.Context(), []outbox.Message{{ID: uuid.New()}})
	if !strings.Contains(log.String(), "publisher_test.go") {
		t.Errorf("the log does not say where: %s", &log)
	}
}

// failing is an inbox whose database can go down.
type failing struct {
	memstore.Inbox
	down *atomic.Bool
}

func (f failing) InTx(ctx context.Context, fn func(*memstore.Tx) error) error {
	if f.down.Load() {
		return errors.New("connection refused")
	}
	return f.Inbox.InTx(ctx, fn)
}

// The database goes down in the middle of a handler, after other messages got through.
func TestHandlerWhoseDatabaseIsUnavailable(t *testing.T) {
	inService(t, func(s *service) {
		var down atomic.Bool
		r := routeTo("billing", inbox.New(failing{memstore.Inbox{Store: s.store}, &down}, "billing", inbox.Options{}).Publisher(
			func(ctx context.Context, tx *memstore.Tx, m outbox.Message) error {
				if string(m.Payload) == "a1" {
					time.Sleep(2 * time.Second)
				}
				if down.Load() {
					return errors.New("connection reset")
				}
				return s.note("invoices")(ctx, tx, m)
			}))
		s.start(r)
		s.enqueue("a1", "a2")
		time.Sleep(time.Second / 2)
		s.enqueue("b1")
		s.after(time.Second, "invoices", "b1")
		down.Store(true)
		time.Sleep(time.Second)
		s.enqueue("b2", "c1")
		s.after(5*time.Minute, "invoices", "b1")
		down.Store(false)
		s.after(time.Minute, "invoices", "a1 a2 b1 b2 c1")
		s.counts(5, 0, 0)
	})
}

// A replay gives a handler the messages that it has not had, and no other.
func TestHandlerIsPausedAndGetsAReplay(t *testing.T) {
	inService(t, func(s *service) {
		r := routeTo("billing", s.inbox("billing").Publisher(s.note("invoices")))
		s.start(r)
		s.enqueue("a1")
		s.after(time.Second, "invoices", "a1")
		_, err := s.admin.Pause(s.Context(), "billing", "test", "")
		s.must(err)
		time.Sleep(5 * time.Second)
		s.enqueue("b1")
		s.after(5*time.Second, "invoices", "a1")
		_, err = s.admin.Resume(s.Context(), "billing", "test", "")
		s.must(err)
		s.after(5*time.Second, "invoices", "a1 b1")
		s.act(admin.Replay)
		s.after(5*time.Second, "invoices", "a1 b1")
		s.counts(4, 0, 0)

		s.stop()
		r.Publisher = s.inbox("billing-2").Publisher(s.note("invoices"))
		s.start(r)
		s.act(admin.Replay)
		s.after(5*time.Second, "invoices", "a1 a1 b1 b1")
	})
}

// The same handler and inbox go behind a broker, which then gets the old messages too.
func TestHandlerMovesBehindABroker(t *testing.T) {
	inService(t, func(s *service) {
		var mu sync.Mutex
		var seen []outbox.Message
		watch := func(handle inbox.Handler) inbox.Handler {
			return func(ctx context.Context, m outbox.Message) error {
				mu.Lock()
				seen = append(seen, m)
				mu.Unlock()
				return handle(ctx, m)
			}
		}
		billing, invoice := s.inbox("billing"), s.note("invoices")
		s.start(routeTo("billing", billing.Publisher(invoice, watch)))
		s.enqueue("a1")
		s.after(time.Second, "invoices", "a1")
		s.stop()

		broker := membroker.New()
		s.start(routeTo("billing", &membroker.Publisher{Broker: broker}))
		go func() {
			_ = billing.Consume(s.Context(), &membroker.Consumer{Broker: broker, Queue: "orders"}, invoice, watch)
		}()
		s.act(admin.Replay)
		time.Sleep(5 * time.Second)
		s.enqueue("a2")
		s.after(5*time.Second, "invoices", "a1 a2")
		mu.Lock()
		defer mu.Unlock()
		if len(seen) != 3 {
			s.Fatalf("%d messages came, want a1 twice and a2", len(seen))
		}
		if seen[1].Replay, seen[1].CreatedAt = 0, (time.Time{}); !reflect.DeepEqual(seen[0], seen[1]) {
			s.Errorf("from the relay: %+v\nfrom the broker: %+v", seen[0], seen[1])
		}
	})
}

// A stop does not wait for ever, and costs the running message no attempt.
func TestHandlerIsStopped(t *testing.T) {
	inService(t, func(s *service) {
		r := routeTo("billing", s.inbox("billing").Publisher(func(ctx context.Context, _ *memstore.Tx, _ outbox.Message) error {
			<-ctx.Done()
			return errors.New("interrupted")
		}))
		r.Retry.MaxAttempts = 1
		s.start(r)
		s.enqueue("a1")
		time.Sleep(time.Minute)
		s.stop()
		r.Publisher = s.inbox("billing").Publisher(s.note("invoices"))
		s.start(r)
		s.after(time.Second, "invoices", "a1")
	})
}

func TestHandlerWhoseInboxForgets(t *testing.T) {
	inService(t, func(s *service) {
		store := remembering{memstore.Inbox{Store: s.store}, make(chan string, 9)}
		s.start(routeTo("billing", inbox.New(store, "billing", inbox.Options{Keep: time.Hour}).Publisher(s.note("invoices"))))
		s.enqueue("a1")
		s.after(time.Hour+time.Minute, "invoices", "a1")
		if len(store.forgot) != 2 || <-store.forgot != "billing 1h0m0s" {
			s.Error("old records were not deleted")
		}
		_, _ = s.admin.Act(s.Context(), admin.Request{Action: admin.Replay, Filter: admin.Filter{Route: "billing"}, By: "test"})
		time.Sleep(5 * time.Second)
		s.counts(1, 0, 0) // a forgotten message is not replayed
	})
}

func TestHandlersThatAreSetUpWrongly(t *testing.T) {
	store := memstore.New(memstore.Options{})
	route := func(name, consumer, topic string, o inbox.Options) relay.Route {
		p := inbox.New(memstore.Inbox{Store: store}, consumer, o).Publisher(func(context.Context, *memstore.Tx, outbox.Message) error { return nil })
		return relay.Route{Name: name, Topics: []string{"other." + name, topic}, Publisher: p}
	}
	first := route("a", "billing", "orders.placed", inbox.Options{})
	for _, c := range []struct {
		second relay.Route
		want   string
	}{
		{route("b", "shipping", "orders.placed", inbox.Options{}), "<nil>"},
		{route("b", "billing", "orders.paid", inbox.Options{}), "<nil>"},
		{route("b", "billing", "orders.placed", inbox.Options{}), `route "a" has the same inbox`},
		{route("b", "billing", "orders.*", inbox.Options{}), `route "a" has the same inbox`},
		{route("b", "", "orders", inbox.Options{}), "has no name"},
		{route("b", "shipping", "orders", inbox.Options{Keep: time.Hour}), "does not delete old records"},
	} {
		if _, err := relay.New(relay.Config{Store: store, Routes: []relay.Route{first, c.second}}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: %v, want %q", c.second.Topics, err, c.want)
		}
	}
}
