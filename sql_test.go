package postrider_test

import (
	"context"
	"database/sql"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

func writeSQL(ctx context.Context, tx *sql.Tx, handler string, ms ...postrider.Received[Order]) error {
	var ids []string
	for _, m := range ms {
		ids = append(ids, m.Data.ID)
	}
	_, err := tx.ExecContext(ctx, `INSERT INTO effects (handler, what) VALUES ($1, $2)`, handler, strings.Join(ids, "+"))
	return err
}

func countOrdersSQL(ctx context.Context, tx *sql.Tx, ms orderBatch) error {
	return writeSQL(ctx, tx, "stats", ms...)
}

func TestSQLHandlersCommitOnce(t *testing.T) {
	f := newFixture(t)
	broker := membroker.New()
	broker.Subscribe("orders", "search")
	failsFirst := func(ctx context.Context, tx *sql.Tx, m postrider.Received[Order]) error {
		err := writeSQL(ctx, tx, "billing", m)
		if m.Attempt == 1 {
			return errors.New("not yet")
		}
		return err
	}
	index := func(ctx context.Context, tx *sql.Tx, m postrider.Received[Order]) error {
		return writeSQL(ctx, tx, "search", m)
	}
	twice := order("k", "1")
	f.enqueue(twice, twice, order("k", "2"))
	w, _ := f.start(
		Orders.HandleSQL("billing", failsFirst, quickRetries),
		Orders.Publish("search", &membroker.Publisher{Broker: broker}),
		Orders.HandleSQL("search", index).From(&membroker.Consumer{Broker: broker, Queue: "search", Concurrency: 1}),
	)
	f.awaitOutcomes(w, 6, 0)
	f.eventually("the queue is empty", func() bool { return broker.Depth("search") == 0 })
	f.wantEffects("billing", "1 2")
	f.wantEffects("search", "1 2")
}

func TestASQLBatchHasOnlyNewMessages(t *testing.T) {
	f := newFixture(t)
	one, two, three := order("k", "1"), order("k", "2"), order("k", "3")
	f.check(f.publish(f.publisherOf(Orders.HandleBatch("stats", countOrders)), two))
	p := f.publisherOf(Orders.HandleBatchSQL("stats", countOrdersSQL, postrider.HandlerOptions{BatchSize: 5}).Ignoring("*"))
	f.check(f.publish(p, two, three, refund("k", "1"), one, three))
	f.check(f.publish(p, one, two))
	f.wantEffects("stats", "2 3+1")
}

func TestSQLHandlersShareThePoolsLimit(t *testing.T) {
	f := newFixture(t)
	poolOf := func(h postrider.Handler) contract.HandlerPool {
		return f.publisherOf(h).(contract.HandlerPublisher).Inbox().Pool()
	}
	if got, want := poolOf(Orders.HandleBatchSQL("stats", countOrdersSQL)), poolOf(Orders.Handle("billing", bill)); got != want {
		t.Errorf("the pool is %+v, want %+v", got, want)
	}
}

func TestASQLHandlerIsSupervised(t *testing.T) {
	testsize.Slow(t)
	f := newFixture(t)
	hang := make(chan struct{})
	defer close(hang)
	m := order("k", "1")
	for _, tc := range []struct {
		want    string
		timeout time.Duration
		end     func(*sql.Tx)
	}{
		{"panicked", 0, func(*sql.Tx) { panic("no") }},
		{"rolled its transaction back", 0, func(tx *sql.Tx) { _ = tx.Rollback() }},
		{"continued after a statement had failed", 0, func(tx *sql.Tx) { _, _ = tx.Exec(`SELECT 1/0`) }},
		{"longer than 200ms", 200 * time.Millisecond, func(*sql.Tx) { <-hang }},
		{"longer than 200ms", 200 * time.Millisecond, func(tx *sql.Tx) { _, _ = tx.Exec(`SELECT pg_sleep(3600)`) }},
	} {
		p := f.publisherOf(Orders.HandleBatchSQL("stats", func(ctx context.Context, tx *sql.Tx, ms orderBatch) error {
			err := countOrdersSQL(ctx, tx, ms)
			tc.end(tx)
			return err
		}, postrider.HandlerOptions{Timeout: tc.timeout}))
		wantError(t, f.publish(p, m), tc.want)
		f.eventually("the connection and the record are free", func() bool {
			_, err := p.(contract.HandlerPublisher).Inbox().Recorded(t.Context(), m.ID)
			return err == nil && f.pool.Stat().AcquiredConns() == 0
		})
	}
	f.check(f.publish(f.publisherOf(Orders.HandleBatchSQL("stats", countOrdersSQL)), m))
	f.wantEffects("stats", "1")
}
