package outboxtest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// testWorker runs a handler whose messages say by their type what it returns.
func testWorker[Tx any](t *testing.T, s outboxtest.Schema, db any, inserter outbox.Inserter[Tx], store inbox.Store[Tx]) {
	var calls []string
	snoozed := false
	handle := func(ctx context.Context, _ Tx, m outbox.Message) error {
		attempt := inbox.AttemptOf(ctx)
		calls = append(calls, m.Type+fmt.Sprint(attempt.Number))
		switch {
		case m.Type == "snooze" && !snoozed:
			snoozed = true
			return outbox.Snooze(time.Hour, nil)
		case m.Type == "error":
			return fmt.Errorf("last: %t", attempt.Last)
		case m.Type == "permanent":
			return outbox.Permanent(errors.New("never"))
		}
		return nil
	}
	route := relay.Route{
		Name: "clock", Topics: []string{"clock"}, OnFailure: relay.Hold, Retry: relay.RetryPolicy{MaxAttempts: 3, Initial: time.Hour},
		Publisher: inbox.New(store, "clock", inbox.Options{Logger: slog.New(slog.DiscardHandler)}).Publisher(handle),
	}
	enqueue := func(msgs ...outbox.Message) {
		for i := range msgs {
			msgs[i].Topic = "clock"
		}
		check(t, store.InTx(t.Context(), func(tx Tx) error { return outbox.NewWriter(inserter).Enqueue(t.Context(), tx, msgs...) }))
	}
	wantCalls := func(want string) {
		t.Helper()
		if got := strings.Join(calls, " "); got != want {
			t.Errorf("the calls are %q, want %q", got, want)
		}
		calls = nil
	}
	in := time.Now().Add

	w := s.NewWorker(t, db, route)
	enqueue(
		outbox.Message{Key: "k", Type: "delayed", NotBefore: in(30 * time.Minute)},
		outbox.Message{Key: "k", Type: "snooze"},
		outbox.Message{Key: "k", Type: "expires", Expires: in(30 * time.Minute)},
		outbox.Message{Key: "k", Type: "next"},
	)
	w.Deliver()
	wantCalls("snooze1")
	w.Advance(59 * time.Minute)
	w.Deliver()
	wantCalls("")
	w.Advance(time.Minute)
	enqueue(outbox.Message{Key: "k", Type: "later", NotBefore: in(30 * time.Minute)})
	if sent := w.Deliver(); len(sent["clock"]) != 3 {
		t.Errorf("sent %v, want three messages", sent)
	}
	wantCalls("snooze1 next1 delayed1")

	enqueue(outbox.Message{Key: "e", Type: "error"}, outbox.Message{Key: "e", Type: "held"})
	wantFailure(t, "route clock: last: false", func(t testing.TB) { s.NewWorker(t, db, route).Deliver() })
	wantCalls("error1")
	failures := w.DeliverWithRetries()
	calls = strings.Fields(strings.Replace(strings.Join(calls, " "), "later1", "", 1)) // its key has no order with the other
	wantCalls("error1 error2 error3")
	if len(failures) != 1 || failures[0].Attempts != 3 || !strings.Contains(failures[0].Err.Error(), "last: true") {
		t.Errorf("the failures are %+v", failures)
	}

	enqueue(outbox.Message{Type: "permanent"})
	if failures := w.DeliverWithRetries(); len(failures) != 1 || failures[0].Message.Type != "permanent" {
		t.Errorf("the failures are %+v", failures)
	}
	wantCalls("permanent1")
}

func TestWorkerRunsTypedHandlers(t *testing.T) {
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	check(t, err)
	defer pool.Close()
	_, err = pgstore.Migrate(t.Context(), pool, pgstore.Options{Schema: "events"})
	check(t, err)
	orders := postrider.NewTopic[int]("orders", postrider.TopicOptions{Schema: "events"})
	invoices := postrider.NewTopic[int]("invoices", postrider.TopicOptions{Schema: "events"})
	check(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		return errors.Join(orders.Enqueue(t.Context(), tx, "k", 1), orders.Enqueue(t.Context(), tx, "k", 2), orders.Enqueue(t.Context(), tx, "k", 3))
	}))

	var mails, batches []int
	handlers := []postrider.Handler{
		invoices.HandleWithoutTx("mail", func(_ context.Context, m postrider.Received[int]) error {
			mails = append(mails, m.Data)
			return nil
		}).From(&membroker.Consumer{}),
		orders.Handle("billing", func(ctx context.Context, tx pgx.Tx, m postrider.Received[int]) error {
			return invoices.Enqueue(ctx, tx, m.Key, m.Data*10)
		}),
		orders.HandleBatch("stats", func(_ context.Context, _ pgx.Tx, ms []postrider.Received[int]) error {
			batches = append(batches, len(ms))
			return nil
		}, postrider.HandlerOptions{BatchSize: 2}),
	}
	outboxtest.NewWorker(t, pool, handlers...).Deliver()
	if got := fmt.Sprint(mails, batches); got != "[10 20 30] [2 1]" {
		t.Errorf("the mails and batches are %s", got)
	}

	refuse := func(name string, refuses func([]postrider.Received[int]) bool) postrider.Handler {
		return orders.HandleBatch(name, func(_ context.Context, _ pgx.Tx, ms []postrider.Received[int]) error {
			if refuses(ms) {
				return errors.New("refused")
			}
			return nil
		}, postrider.HandlerOptions{MaxAttempts: 2})
	}
	poison := refuse("poison", func(ms []postrider.Received[int]) bool { return len(ms) > 1 || ms[0].Data == 2 })
	failures := outboxtest.NewWorker(t, pool, poison).DeliverWithRetries()
	if len(failures) != 1 || string(failures[0].Message.Payload) != "2" || failures[0].Attempts != 2 {
		t.Errorf("the failures are %+v", failures)
	}
	onlyAlone := refuse("alone", func(ms []postrider.Received[int]) bool { return len(ms) > 1 })
	wantFailure(t, "none failed alone", func(t testing.TB) { outboxtest.NewWorker(t, pool, onlyAlone).Deliver() })
	wantFailure(t, "with three dots", func(t testing.TB) { outboxtest.NewWorker(t, pool, handlers) })
	wantFailure(t, "a method of its topic", func(t testing.TB) { outboxtest.NewWorker(t, pool, func() {}) })
	wantFailure(t, "needs a *pgxpool.Pool", func(t testing.TB) { outboxtest.NewWorker(t, nil, handlers...) })
}

func TestWorkerReportsWhatProductionWouldDo(t *testing.T) {
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	check(t, err)
	defer pool.Close()
	check(t, postrider.Migrate(t.Context(), pool))
	orders := postrider.NewTopic[int]("orders")
	refunds := postrider.NewEvent[int](orders, "order.refunded")
	check(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		return errors.Join(refunds.Enqueue(t.Context(), tx, "k", 1), orders.Enqueue(t.Context(), tx, "k", 2), orders.Enqueue(t.Context(), tx, "k", 3))
	}))
	var calls []string
	count := func(_ context.Context, _ pgx.Tx, ms []postrider.Received[int]) error {
		calls = append(calls, fmt.Sprintf("%d in attempt %d", len(ms), ms[0].Attempt))
		return nil
	}
	publisher := &membroker.Publisher{Broker: membroker.New()}

	t.Run("an ignored event is not delivered", func(t *testing.T) {
		sent := outboxtest.NewWorker(t, pool,
			orders.HandleWithoutTx("mail", func(context.Context, postrider.Received[int]) error { return nil }).Ignoring("*"),
			orders.HandleBatch("stats", count).Ignoring("order.refunded"),
			orders.Publish("broker", publisher),
		).Deliver()
		if len(sent["mail"]) != 2 || len(sent["stats"]) != 2 || len(sent["broker"]) != 3 {
			t.Errorf("sent %v, want the refund only for the broker", sent)
		}
	})
	t.Run("a missing function fails with the line to add", func(t *testing.T) {
		wantFailure(t, `add .Ignoring("order.refunded")`, func(t testing.TB) {
			outboxtest.NewWorker(t, pool, orders.HandleBatch("forgetful", count)).DeliverWithRetries()
		})
	})
	t.Run("only retries reach a give-up function", func(t *testing.T) {
		var errs []string
		w := func(t testing.TB) *outboxtest.Worker {
			return outboxtest.NewWorker(t, pool,
				orders.HandleWithoutTx("charge", func(context.Context, postrider.Received[int]) error { return errors.New("declined") }).Ignoring("*"),
				orders.GiveUpWithoutTx("charge", func(_ context.Context, m postrider.Received[int]) error {
					errs = append(errs, m.Failure.Error)
					return nil
				}))
		}
		wantFailure(t, "call DeliverWithRetries", func(t testing.TB) { w(t).Deliver() })
		if failures := w(t).DeliverWithRetries(); len(failures) > 0 || fmt.Sprint(errs) != "[declined declined]" {
			t.Errorf("the failures are %v, and the give-up function got %q", failures, errs)
		}
	})
	t.Run("a batch is never the last attempt", func(t *testing.T) {
		var last []bool
		outboxtest.NewWorker(t, pool, orders.HandleBatch("once", func(_ context.Context, _ pgx.Tx, ms []postrider.Received[int]) error {
			last = append(last, ms[0].LastAttempt)
			return errors.New("refused")
		}, postrider.HandlerOptions{MaxAttempts: 1, OnFailure: "release"}).Ignoring("*")).DeliverWithRetries()
		if got := fmt.Sprint(last); got != "[false true true]" {
			t.Errorf("LastAttempt was %s", got)
		}
	})
	t.Run("behind a broker there are no batches or attempts", func(t *testing.T) {
		calls = nil
		outboxtest.NewWorker(t, pool, orders.HandleBatch("search", count).Ignoring("*").From(&membroker.Consumer{})).Deliver()
		if got := strings.Join(calls, ", "); got != "1 in attempt 0, 1 in attempt 0" {
			t.Errorf("the calls are %s", got)
		}
	})
	t.Run("a handler has the name of its route to the broker", func(t *testing.T) {
		calls = nil
		sent := outboxtest.NewWorker(t, pool,
			orders.Publish("billing", publisher),
			orders.HandleBatch("billing", count).Ignoring("*").From(&membroker.Consumer{}),
		).Deliver()
		if len(sent["billing"]) != 2 || len(calls) != 2 {
			t.Errorf("sent %v in the calls %q", sent, calls)
		}
	})
}
