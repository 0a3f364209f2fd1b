package postrider_test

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
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/outbox"
)

type orderBatch = []postrider.Received[Order]

// countOrders writes one effect for each call.
func countOrders(ctx context.Context, tx pgx.Tx, ms orderBatch) error {
	var ids []string
	for _, m := range ms {
		ids = append(ids, m.Data.ID)
	}
	return write(ctx, tx, "stats", strings.Join(ids, "+"))
}

// publisherOf returns the publisher of a route, so that a test can choose the batches.
func (f *fixture) publisherOf(handlers ...postrider.Handler) outbox.Publisher {
	f.t.Helper()
	var definitions []typed.Definition
	for _, h := range handlers {
		definition, _ := typed.Open(h)
		definitions = append(definitions, definition)
	}
	plan, err := typed.NewPlan(typed.Settings{DB: f.pool, Logger: slog.New(slog.NewTextHandler(&f.log, nil))}, definitions)
	f.check(err)
	return plan.Routes[0].Publisher
}

// publish returns the result that all messages must share.
func (f *fixture) publish(p outbox.Publisher, msgs ...outbox.Message) error {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	results := p.Publish(ctx, msgs)
	for i := range msgs {
		if !errors.Is(results[i].Err, results[0].Err) {
			f.t.Errorf("the results differ: %v", results)
		}
	}
	return results[0].Err
}

func TestABatchHasOnlyNewMessages(t *testing.T) {
	f := newFixture(t)
	p := f.publisherOf(Orders.HandleBatch("stats", countOrders).Ignoring("order.refunded"))
	one, two, three := order("k", "1"), order("k", "2"), order("k", "3")
	f.check(f.publish(p, two))
	f.check(f.publish(p, two, three, refund("k", "1"), one, three))
	f.check(f.publish(p, one, two))
	f.check(f.publish(p, refund("k", "1")))
	f.wantEffects("stats", "2 3+1")
}

func TestABatchOfSeveralEventsIsOneTransaction(t *testing.T) {
	f := newFixture(t)
	p := f.publisherOf(
		Orders.HandleBatch("stats", countOrders),
		Refunds.HandleBatch("stats", func(ctx context.Context, tx pgx.Tx, ms []postrider.Received[Refund]) error {
			return write(ctx, tx, "stats", "-"+ms[0].Data.Order)
		}),
	)
	msgs := []outbox.Message{order("k", "1"), order("k", "2"), refund("k", "1"), order("k", "3")}
	unknown := order("k", "4")
	unknown.Type = "order.lost"
	wantError(t, f.publish(p, append(msgs, unknown)...), `no function for topic "orders", type "order.lost"`)
	f.wantEffects("stats", "")
	f.check(f.publish(p, msgs...))
	f.wantEffects("stats", "1+2 -1 3")
}

func TestABatchDoesNotWaitForAnotherTransaction(t *testing.T) {
	f := newFixture(t)
	entered, proceed, done := make(chan struct{}), make(chan struct{}), make(chan error)
	frozen := f.publisherOf(Orders.HandleBatch("stats", func(ctx context.Context, tx pgx.Tx, ms orderBatch) error {
		close(entered)
		<-proceed
		return countOrders(ctx, tx, ms)
	}))
	first, second, free := order("a", "1"), order("b", "2"), order("c", "3")
	go func() { done <- f.publish(frozen, first, second) }()
	<-entered

	p := f.publisherOf(Orders.HandleBatch("stats", countOrders))
	for _, msgs := range [][]outbox.Message{{first}, {second}, {free, second}} {
		if err := f.publish(p, msgs...); !errors.Is(err, contract.ErrRecordHeld) || !outbox.IsUnsent(err) {
			t.Errorf("got %v, want a held record", err)
		}
	}
	if err := f.publish(f.publisherOf(Orders.Handle("stats", bill)), second); !errors.Is(err, contract.ErrRecordHeld) {
		t.Errorf("a handler of single messages got %v, want a held record", err)
	}
	if _, err := p.(contract.HandlerPublisher).Inbox().Recorded(t.Context(), second.ID); !errors.Is(err, contract.ErrRecordHeld) {
		t.Errorf("the check of the inbox returned %v, want a held record", err)
	}
	close(proceed)
	f.check(<-done)
	f.check(f.publish(p, free, second))
	f.wantEffects("stats", "1+2 3")
}

func TestHandlersKeepTheSessionsLockTimeoutAndTakeOneLock(t *testing.T) {
	f := newEmptyFixture(t, func(config *pgxpool.Config) {
		config.ConnConfig.RuntimeParams["lock_timeout"] = "7s"
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol // as behind some poolers
	})
	f.check(postrider.Migrate(t.Context(), f.pool))
	var msgs []outbox.Message
	for range contract.MaxBatchSize {
		msgs = append(msgs, order("k", "1"))
	}
	const noteSession = `INSERT INTO effects (handler, what)
		SELECT 'session', concat_ws('/', current_setting('lock_timeout'), count(*))
		FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()`
	f.check(f.publish(f.publisherOf(Orders.HandleBatch("batch", func(ctx context.Context, tx pgx.Tx, _ orderBatch) error {
		_, err := tx.Exec(ctx, noteSession)
		return err
	})), msgs...))
	f.check(f.publish(f.publisherOf(Orders.Handle("single", func(ctx context.Context, tx pgx.Tx, _ postrider.Received[Order]) error {
		_, err := tx.Exec(ctx, noteSession)
		return err
	})), msgs[0]))
	f.wantEffects("session", "7s/1 7s/1")
}

func TestABatchIsSupervisedLikeOneMessage(t *testing.T) {
	f := newFixture(t)
	known := order("k", "1")
	f.check(f.publish(f.publisherOf(Orders.HandleBatch("stats", countOrders)), known))
	hang := make(chan struct{})
	defer close(hang)
	for want, end := range map[string]func(context.Context, pgx.Tx) error{
		"panicked": func(context.Context, pgx.Tx) error { panic("no") },
		"after its commit": func(ctx context.Context, tx pgx.Tx) error {
			return errors.Join(tx.Commit(ctx), errors.New("after its commit"))
		},
		// The record of the batch's first message exists, but does not show a commit.
		"rolled its transaction back": func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, `ROLLBACK`)
			return err
		},
	} {
		p := f.publisherOf(Orders.HandleBatch("stats", func(ctx context.Context, tx pgx.Tx, ms orderBatch) error {
			return errors.Join(countOrders(ctx, tx, ms), end(ctx, tx))
		}))
		wantError(t, f.publish(p, known, order("k", "2")), want)
	}

	hung := f.publisherOf(Orders.HandleBatch("stats", func(context.Context, pgx.Tx, orderBatch) error {
		<-hang
		return nil
	}, postrider.HandlerOptions{Timeout: 500 * time.Millisecond}))
	msgs := []outbox.Message{order("k", "3"), order("k", "4")}
	wantError(t, f.publish(hung, msgs...), "longer than 500ms")
	p := f.publisherOf(Orders.HandleBatch("stats", countOrders))
	f.eventually("the records of the hung batch are free", func() bool { return f.publish(p, msgs...) == nil })
	f.wantEffects("stats", "1 3+4")
}

func TestAPoisonMessageFailsAlone(t *testing.T) {
	f := newFixture(t)
	f.enqueue(order("k", "1"), order("k", "2"), order("k", "poison"), order("k", "3"), order("k", "4"))
	w, _ := f.start(Orders.HandleBatch("stats", func(ctx context.Context, tx pgx.Tx, ms orderBatch) error {
		for _, m := range ms {
			if m.Data.ID == "poison" {
				return postrider.Permanent(errors.New("poison"))
			}
			if err := write(ctx, tx, "stats", m.Data.ID); err != nil {
				return err
			}
		}
		return nil
	}, postrider.HandlerOptions{OnFailure: "release"}))
	f.awaitOutcomes(w, 4, 1)
	f.wantEffects("stats", "1 2 3 4")
	f.awaitLog("a batch failed, and is split")
}

func TestBatchMiddlewareSeesTheCommitAndCannotHideItsError(t *testing.T) {
	f := newFixture(t)
	_, err := f.pool.Exec(t.Context(), `ALTER TABLE effects ADD UNIQUE (what) DEFERRABLE INITIALLY DEFERRED`)
	f.check(err)
	f.enqueue(order("k", "1"), refund("k", "1"), order("k", "1"))
	var seen logBuffer
	swallow := func(ctx context.Context, msgs []outbox.Message, next func(context.Context) error) error {
		err := next(ctx)
		fmt.Fprintf(&seen, "%d %v\n", len(msgs), err)
		return nil
	}
	handle := func(ctx context.Context, tx pgx.Tx, ms []postrider.Received[Order]) (err error) {
		for _, m := range ms {
			err = errors.Join(err, bill(ctx, tx, m))
		}
		return err
	}
	w, _ := f.startWith(postrider.Options{BatchMiddleware: []postrider.BatchMiddleware{swallow}},
		Orders.HandleBatch("billing", handle, postrider.HandlerOptions{MaxAttempts: 1, Concurrency: 1}).Ignoring("*"))
	f.awaitOutcomes(w, 2, 1)
	f.wantEffects("billing", "1")
	if got := seen.String(); !strings.Contains(got, "1 <nil>") || !strings.Contains(got, "duplicate key") || strings.Contains("\n"+got, "\n3 ") {
		t.Errorf("the middleware saw:\n%s", got)
	}
}
