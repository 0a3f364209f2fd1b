package postrider_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

func TestEventsOfOneNameKeepTheirOrder(t *testing.T) {
	f := newFixture(t)
	f.enqueue(order("k", "1"), refund("k", "1"), order("k", "2"))
	ship := func(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
		return write(ctx, tx, "shipping", m.Data.ID)
	}
	w, _ := f.start(Orders.Handle("billing", bill), Refunds.Handle("billing", payBack), Orders.Handle("shipping", ship).Ignoring("order.refunded"))
	f.awaitOutcomes(w, 6, 0)
	f.wantEffects("billing", "1 -1 2")
	f.wantEffects("shipping", "1 2")
}

func TestAnIgnoredEventReachesAFunctionThatIsAddedLater(t *testing.T) {
	f := newFixture(t)
	msgs := []outbox.Message{order("k", "1"), refund("k", "1")}
	f.enqueue(msgs...)
	w, stop := f.start(Orders.Handle("billing", bill).Ignoring("*"))
	f.awaitOutcomes(w, 2, 0)
	stop()

	f.enqueue(msgs...)
	w, _ = f.start(Orders.Handle("billing", bill).Ignoring("*"), Refunds.Handle("billing", payBack))
	f.awaitOutcomes(w, 2, 0)
	f.wantEffects("billing", "1 -1")
}

func TestAProducerThatIsAheadLosesNothing(t *testing.T) {
	type newOrder struct {
		Order
		Coupon string `json:"coupon"`
	}
	newOrders := postrider.NewTopic[newOrder]("orders")
	f := newFixture(t)
	f.enqueue(encode(newOrders, "k", newOrder{Order{ID: "1"}, "spring"}), refund("k", "1"), order("k", "2"))

	once := postrider.HandlerOptions{MaxAttempts: 1}
	users := postrider.NewTopic[Order]("users").Handle("billing", bill).Ignoring("*") // only in its own topic
	_, stop := f.start(Orders.Handle("billing", bill, once).Ignoring("order.paid"), users)
	f.awaitLog(`no function for topic \"orders\", type \"order.refunded\": deploy one, or add .Ignoring(\"order.refunded\")`)
	stop()
	f.wantEffects("billing", "1")

	w, _ := f.start(Orders.Handle("billing", bill, once), Refunds.Handle("billing", payBack), users)
	f.awaitOutcomes(w, 2, 0)
	f.wantEffects("billing", "1 -1 2")
}

func TestAnUndecodablePayloadIsRetriedAndFails(t *testing.T) {
	f := newFixture(t)
	f.enqueue(outbox.Message{Topic: "orders", Payload: []byte(`{"id":"1","total":"secret"}`)})
	w, _ := f.start(Orders.Handle("billing", bill, quickRetries, postrider.HandlerOptions{MaxAttempts: 2}))
	f.awaitOutcomes(w, 0, 1)
	f.awaitLog(`topic \"orders\": field total has a JSON string that does not fit float64`)
	if retried := w.Stats().Routes[0].Retried; retried != 1 || strings.Contains(f.log.String(), "secret") {
		t.Errorf("%d retries, want 1, and no value in the log:\n%s", retried, &f.log)
	}
}

func TestHandlersSeeTheirAttempt(t *testing.T) {
	f := newFixture(t)
	m := order("k", "1")
	m.Headers = map[string]string{"tenant": "a"}
	f.enqueue(m)
	seen := map[string]*logBuffer{"Handle": {}, "HandleWithoutTx": {}, "HandleBatch": {}, "Publisher": {}}
	fail := func(kind string, attempt int, last bool, enqueuedAt time.Time) error {
		fmt.Fprintf(seen[kind], "%d %t %t;", attempt, last, time.Since(enqueuedAt).Abs() < time.Hour)
		return errors.New("no")
	}
	received := func(kind string, r postrider.Received[Order]) error {
		if r.ID != m.ID || r.Topic != "orders" || r.Key != "k" || r.Headers["tenant"] != "a" {
			t.Errorf("%s received %+v", kind, r)
		}
		clear(r.Headers) // must not change the next attempt
		return fail(kind, r.Attempt, r.LastAttempt, r.EnqueuedAt)
	}
	untyped := inbox.New(pgstore.Inbox{DB: f.pool}, "d", inbox.Options{}).Publisher(func(ctx context.Context, _ pgx.Tx, _ outbox.Message) error {
		attempt := inbox.AttemptOf(ctx)
		return fail("Publisher", attempt.Number, attempt.Last, attempt.EnqueuedAt)
	})
	twice := postrider.HandlerOptions{MaxAttempts: 2, RetryInitial: time.Millisecond}
	w, _ := f.start(
		Orders.Handle("a", func(_ context.Context, _ pgx.Tx, r postrider.Received[Order]) error { return received("Handle", r) }, twice),
		Orders.HandleWithoutTx("b", func(_ context.Context, r postrider.Received[Order]) error { return received("HandleWithoutTx", r) }, twice),
		Orders.HandleBatch("c", func(_ context.Context, _ pgx.Tx, rs []postrider.Received[Order]) error {
			return received("HandleBatch", rs[0])
		}, twice),
		postrider.Route(relay.Route{Name: "d", Topics: []string{"*"}, Publisher: untyped, Retry: relay.RetryPolicy{MaxAttempts: 2, Initial: time.Millisecond}}),
	)
	f.awaitOutcomes(w, 0, 4)
	for kind, got := range seen {
		if want := "1 false true;2 true true;"; got.String() != want {
			t.Errorf("%s saw %q, want %q", kind, got, want)
		}
	}
}

func TestErrorClasses(t *testing.T) {
	f := newFixture(t)
	f.enqueue(order("k", "1"))
	var attempts logBuffer
	results := []error{postrider.Snooze(0, nil), postrider.Unavailable(errors.New("down")), postrider.Permanent(errors.New("never"))}
	var calls atomic.Int32
	w, _ := f.start(Orders.HandleWithoutTx("mail", func(_ context.Context, m postrider.Received[Order]) error {
		fmt.Fprint(&attempts, m.Attempt)
		return results[calls.Add(1)-1]
	}))
	f.awaitOutcomes(w, 0, 1)
	if attempts.String() != "111" {
		t.Errorf("the attempts are %s, want the first one three times", &attempts)
	}
}

func TestHandlersBehindABroker(t *testing.T) {
	f := newFixture(t)
	broker := membroker.New()
	from := func(queue string) inbox.Consumer {
		broker.Subscribe("orders", queue)
		return &membroker.Consumer{Broker: broker, Queue: queue, Concurrency: 1}
	}
	var mails, surrounded atomic.Int32
	count := func(next inbox.Handler) inbox.Handler {
		return func(ctx context.Context, m outbox.Message) error {
			defer surrounded.Add(1)
			return next(ctx, m)
		}
	}
	twice := order("k", "1")
	f.enqueue(twice, twice, refund("k", "1"), order("k", "2"))
	w, _ := f.startWith(postrider.Options{Middleware: []inbox.Middleware{count}},
		Orders.Publish("billing", &membroker.Publisher{Broker: broker}),
		Refunds.Handle("billing", payBack),
		Orders.Handle("billing", bill).From(from("billing")),
		Orders.HandleBatch("stats", countOrders).Ignoring("order.refunded").From(from("stats")),
		Orders.HandleWithoutTx("mail", func(context.Context, postrider.Received[Order]) error {
			mails.Add(1)
			return nil
		}).From(from("mail")).Ignoring("*"),
	)
	f.awaitOutcomes(w, 4, 0)
	f.eventually("the queues are empty", func() bool { return broker.Depth("billing")+broker.Depth("stats")+broker.Depth("mail") == 0 })
	f.wantEffects("billing", "1 -1 2")
	f.wantEffects("stats", "1 2")
	if mails.Load() != 2 || surrounded.Load() != 10 {
		t.Errorf("%d mails and %d calls of the middleware, want 2 and 10", mails.Load(), surrounded.Load())
	}
}

func TestAConsumerThatCannotContinueEndsWork(t *testing.T) {
	f := newFixture(t)
	err := postrider.Work(t.Context(), f.pool, postrider.Options{},
		Orders.Handle("billing", bill),
		Orders.Handle("search", bill).From(&membroker.Consumer{}),
	)
	wantError(t, err, `handler "search"`)
}

func TestReadiness(t *testing.T) {
	f := newEmptyFixture(t)
	var down atomic.Bool
	w, stop := f.start(Orders.HandleWithoutTx("mail", func(context.Context, postrider.Received[Order]) error {
		if down.Load() {
			return postrider.Unavailable(errors.New("the mail server is down"))
		}
		return nil
	}))
	await := func(text string) {
		t.Helper()
		f.eventually("Ready returns "+text, func() bool { return strings.Contains(fmt.Sprint(w.Ready(t.Context())), text) })
	}
	await("call Migrate")
	wantError(t, w.Run(t.Context()), "running already")
	f.check(postrider.Migrate(t.Context(), f.pool))
	await("<nil>")
	down.Store(true)
	f.enqueue(order("", "1"))
	await(`handler "mail": unavailable: (hidden; see the log)`)
	down.Store(false)
	await("<nil>")
	stop()
	wantError(t, w.Ready(t.Context()), "not running")
}

func TestTheRelayWorksWhileThePoolIsExhausted(t *testing.T) {
	var connects atomic.Int32
	f := newEmptyFixture(t, func(config *pgxpool.Config) {
		config.MaxConns = 1
		config.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
			connects.Add(1)
			return nil
		}
	})
	f.check(postrider.Migrate(t.Context(), f.pool))
	f.enqueue(order("", "1"))
	only, err := f.pool.Acquire(t.Context())
	f.check(err)
	defer only.Release()

	w, _ := f.start(Orders.Publish("analytics", &membroker.Publisher{Broker: membroker.New()}))
	f.awaitOutcomes(w, 1, 0)
	status, err := w.Status(t.Context(), postrider.StatusOptions{})
	if err != nil || len(status.Routes) != 1 {
		t.Errorf("the status is %+v, %v", status, err)
	}
	if connects.Load() < 2 {
		t.Error("the relay's connections did not use the pool's hook")
	}
}

func TestInvalidHandlersAreRefused(t *testing.T) {
	type handlers = []postrider.Handler
	type options = postrider.HandlerOptions
	mail := func(context.Context, postrider.Received[Order]) error { return nil }
	publisher, consumer := &membroker.Publisher{}, &membroker.Consumer{}
	elsewhere := postrider.NewTopic[Order]("other", postrider.TopicOptions{Schema: "events"})
	pool := &pgxpool.Pool{} // NewWorker must not use it
	for want, invalid := range map[string]handlers{
		"no handlers":                                 nil,
		"handler 1 is the zero value":                 {{}},
		"the name is empty":                           {Orders.Handle("", bill).From(consumer)},
		`function for topic "orders" is nil`:          {Orders.Handle("a", nil)},
		"publisher is nil":                            {Orders.Publish("a", nil)},
		"consumer of From is nil":                     {Orders.Handle("a", bill).From(nil)},
		"two functions":                               {Orders.Handle("a", bill), Orders.Handle("a", bill)},
		"with Handle and with HandleWithoutTx":        {Refunds.Handle("a", payBack), Orders.HandleWithoutTx("a", mail)},
		"with Handle and with Publish":                {Orders.Handle("a", bill), Orders.Publish("a", publisher)},
		"two publishers":                              {Orders.Publish("a", publisher), Refunds.Publish("a", &membroker.Publisher{})},
		"two consumers":                               {Orders.Handle("a", bill).From(consumer), Refunds.Handle("a", payBack).From(&membroker.Consumer{})},
		"the same consumer":                           {Orders.Handle("a", bill).From(consumer), Orders.HandleWithoutTx("b", mail).From(consumer)},
		"From does not apply to Publish":              {Orders.Publish("a", publisher).From(consumer)},
		"From does not apply to Route":                {postrider.Route(relay.Route{}).From(consumer)},
		"Rate does not apply with From":               {Orders.Handle("a", bill, options{Rate: 1}).From(consumer)},
		"give each its own name, or":                  {Orders.Handle("a", bill, options{Timeout: time.Second}), Refunds.Handle("a", payBack, options{Timeout: time.Hour})},
		"MaxAttempts is both 1 and 2":                 {Orders.Handle("a", bill, options{MaxAttempts: 1}), Refunds.Handle("a", payBack, options{MaxAttempts: 2})},
		"BatchSize does not apply to HandleWithoutTx": {Orders.HandleWithoutTx("a", mail, options{BatchSize: 2})},
		"BatchSize 1001 is not between":               {Orders.HandleBatch("a", countOrders, options{BatchSize: 1001})},
		"NoTimeout does not apply to Publish":         {Orders.Publish("a", publisher, options{Timeout: postrider.NoTimeout})},
		"Timeout -1s is negative":                     {Orders.Handle("a", bill, options{Timeout: -time.Second})},
		"Timeout 30ns is below a millisecond":         {Orders.Publish("a", publisher, options{Timeout: 30})},
		"such as 5 * time.Second":                     {Orders.Handle("a", bill, options{RetryInitial: 5})},
		"RetryMax 60ns is below":                      {Orders.HandleWithoutTx("a", mail, options{RetryMax: 60})},
		"InboxRetention is 7ns, which is under":       {Orders.Handle("a", bill, options{InboxRetention: 7}).From(consumer)},
		"InboxRetention is 59m0s, which is under":     {Orders.Handle("a", bill, options{InboxRetention: 59 * time.Minute})},
		`order "fifo" is neither`:                     {Orders.Handle("a", bill, options{Order: "fifo"})},
		"one worker for each schema":                  {Orders.Handle("a", bill), elsewhere.Handle("b", bill)},
	} {
		_, err := postrider.NewWorker(pool, postrider.Options{}, invalid...)
		wantError(t, err, want)
	}
	wantError(t, postrider.Work(t.Context(), nil, postrider.Options{}, Orders.Handle("a", bill)), "the pool is nil")
}

func TestAHandlerMustTakeOrIgnoreEachTypeThatItsWorkerHandles(t *testing.T) {
	pool, err := pgxpool.New(t.Context(), "postgres://127.0.0.1:1/unused") // NewWorker does not connect
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	billing, refunds := Orders.Handle("billing", bill), Refunds.Handle("refunds", payBack)
	_, err = postrider.NewWorker(pool, postrider.Options{}, billing, refunds)
	wantError(t, err, `handler "billing"`, `.Ignoring("order.refunded")`, `handler "refunds"`, `.Ignoring("")`)

	_, err = postrider.NewWorker(pool, postrider.Options{},
		billing.Ignoring("order.refunded", "order.obsolete"), refunds.Ignoring(""),
		Refunds.Handle("stats", payBack).Ignoring("*"),
		postrider.NewTopic[Order]("users").Handle("users", bill),
		postrider.NewEvent[Order](Orders, "order.published").Publish("broker", &membroker.Publisher{}),
	)
	if err != nil {
		t.Error(err)
	}
}

func TestOptionsWithoutAUnitAreRefused(t *testing.T) {
	pool, handler := &pgxpool.Pool{}, Orders.Handle("a", bill)
	_, err := postrider.NewWorker(pool, postrider.Options{Lease: 15, Drain: 30, Retention: relay.Retention{Sent: 1, Failed: 7}}, handler)
	wantError(t, err, "Lease 15ns is below", "Drain 30ns is below", "Retention.Sent 1ns is below", "Retention.Failed 7ns is below")

	valid := postrider.Options{Retention: relay.Retention{Sent: time.Millisecond, Failed: relay.Keep}}
	if _, err := postrider.NewWorker(pool, valid, handler); err != nil {
		t.Error(err)
	}
}

func TestAnIgnoredSQLErrorIsExplained(t *testing.T) {
	const failing, advice = `SELECT 1/0`, "return that error"
	f := newFixture(t)
	p := f.publisherOf(Orders.Handle("billing", func(ctx context.Context, tx pgx.Tx, _ postrider.Received[Order]) error {
		_, _ = tx.Exec(ctx, failing)
		return nil
	}))
	err := f.publish(p, order("k", "1"))
	wantError(t, err, advice)
	if !errors.Is(err, pgx.ErrTxCommitRollback) || outbox.ClassOf(err) != outbox.ClassRetryable {
		t.Errorf("%v is not the driver's error, or uses no attempt", err)
	}

	db := stdlib.OpenDBFromPool(f.pool)
	defer db.Close()
	wantError(t, pgstore.SQLInbox{DB: db}.InTx(t.Context(), func(tx *sql.Tx) error {
		_, _ = tx.Exec(failing)
		return nil
	}), advice)
}

func TestAWorkerSaysThatMigrateIsMissing(t *testing.T) {
	f := newEmptyFixture(t)
	_, stop := f.start(Orders.Handle("billing", bill))
	f.awaitLog("\n")
	stop()
	if log := f.log.String(); !strings.Contains(log, "call postrider.Migrate") || strings.Contains(log, "shards") {
		t.Errorf("the log is:\n%s", log)
	}
}

func TestAWorkerBehindABrokerIsReadyOnlyWithItsInbox(t *testing.T) {
	f := newEmptyFixture(t)
	broker := membroker.New()
	broker.Subscribe("orders", "billing")
	w, _ := f.start(Orders.Handle("billing", bill).From(&membroker.Consumer{Broker: broker, Queue: "billing"}))
	f.eventually("the worker runs", func() bool { return !strings.Contains(fmt.Sprint(w.Ready(t.Context())), "not running") })
	wantError(t, w.Ready(t.Context()), `handler "billing"`, "tables are missing")
	_, err := pgstore.MigrateInbox(t.Context(), f.pool, pgstore.Options{})
	f.check(err)
	f.check(w.Ready(t.Context()))
}

func TestAHandlerDoesNotSkipTheTopicOfAnother(t *testing.T) {
	invoices := postrider.NewTopic[Order]("invoices")
	f := newFixture(t)
	p := f.publisherOf(Orders.Handle("billing", bill), invoices.Handle("archive", bill))
	misrouted := encode(invoices, "k", Order{ID: "1"}) // as a broker's queue can deliver it
	wantError(t, f.publish(p, misrouted), `no function for topic "invoices"`)
}

func TestAllKindsShareAPoolOfOneConnection(t *testing.T) {
	f := newEmptyFixture(t, func(config *pgxpool.Config) {
		config.MaxConns = 1
		config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // as behind some poolers
	})
	f.check(postrider.Migrate(t.Context(), f.pool))
	f.enqueue(refund("k", "0"), order("k", "1"), order("k", "2"))
	mail := func(ctx context.Context, m postrider.Received[Order]) error {
		return pgx.BeginFunc(ctx, f.pool, func(tx pgx.Tx) error { return write(ctx, tx, "mail", m.Data.ID) })
	}
	w, _ := f.start(
		Orders.Handle("billing", bill).Ignoring("*"),
		Orders.HandleWithoutTx("mail", mail).Ignoring("*"),
		Orders.HandleBatch("stats", countOrders).Ignoring("*"),
	)
	f.awaitOutcomes(w, 9, 0)
	f.wantEffects("billing", "1 2")
	f.wantEffects("mail", "1 2")
	if got := f.effects("stats"); got != "1+2" && got != "1 2" {
		t.Errorf("the batches are %q, want each order once", got)
	}
}
