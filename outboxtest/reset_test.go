package outboxtest_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/relay"
)

func testReset[Tx any](t *testing.T, s outboxtest.Schema, db any, inserter outbox.Inserter[Tx], store inbox.Store[Tx]) {
	ctx, writer := t.Context(), outbox.NewWriter(inserter)
	handled := 0
	publisher := inbox.New(store, "reset", inbox.Options{}).Publisher(func(context.Context, Tx, outbox.Message) error {
		handled++
		return nil
	})
	route := relay.Route{Name: "reset", Topics: []string{"*"}, Publisher: publisher}
	again := outbox.Message{ID: uuid.New(), Topic: "again"}
	for round := 1; round <= 2; round++ {
		check(t, store.InTx(ctx, func(tx Tx) error {
			check(t, writer.Schedule(ctx, tx, outbox.Timer{Message: outbox.Message{Topic: "left", Key: "k", NotBefore: time.Now().Add(-time.Hour)}}))
			return writer.Enqueue(ctx, tx, outbox.Message{Topic: "left"})
		}))
		s.Reset(t, db)
		check(t, store.InTx(ctx, func(tx Tx) error { return writer.Enqueue(ctx, tx, again) }))
		s.Deliver(t, db, route)
		if handled != round {
			t.Fatalf("%d messages are handled in %d rounds, want only the new one of each", handled, round)
		}
	}
}

func TestResetSparesARunningWorker(t *testing.T) {
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	check(t, err)
	defer pool.Close()
	wantFailure(t, "lacks migrations", func(t testing.TB) { outboxtest.Reset(t, pool) })
	check(t, postrider.Migrate(t.Context(), pool))
	orders, handled := postrider.NewTopic[int]("orders"), make(chan struct{}, 1)
	handler := orders.HandleWithoutTx("mail", func(context.Context, postrider.Received[int]) error {
		handled <- struct{}{}
		return nil
	})
	yearly := postrider.NewTopic[postrider.Run]("yearly").HandleWithoutTx("yearly", func(context.Context, postrider.Received[postrider.Run]) error {
		return nil
	}).Cron("@yearly", "")
	schedules := func() (n int) {
		check(t, pool.QueryRow(t.Context(), `SELECT count(*) FROM postrider.cron`).Scan(&n))
		return n
	}
	// The second worker shows that the outbox still works.
	for range 2 {
		check(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error { return orders.Enqueue(t.Context(), tx, "k", 1) }))
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() {
			ended <- postrider.Work(ctx, pool, postrider.Options{Logger: slog.New(slog.DiscardHandler)}, handler, yearly)
		}()
		<-handled
		for schedules() == 0 {
			time.Sleep(10 * time.Millisecond)
		}
		wantFailure(t, "is running on this database", func(t testing.TB) { outboxtest.Reset(t, pool) })
		stop()
		check(t, <-ended)
		outboxtest.Reset(t, pool)
		if schedules() > 0 {
			t.Error("the schedule is left, so the next test's worker could make up for its times")
		}
	}
}
