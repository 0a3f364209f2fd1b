package postrider_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
)

type warehouse struct{}

func (warehouse) ship(ctx context.Context, tx pgx.Tx, m postrider.Received[Order]) error {
	return write(ctx, tx, "shipping", m.Data.ID)
}

func TestTwoWorkersCannotGiveOneNameToDifferentFunctions(t *testing.T) {
	f := newFixture(t)
	started := func(w *postrider.Worker, stop func()) func() {
		f.eventually("the worker has its route", func() bool { return len(w.Stats().Routes) > 0 })
		return stop
	}
	stopFirst := started(f.start(Orders.Handle("orders", bill)))
	stopReplica := started(f.start(Orders.Handle("orders", bill)))
	started(f.start(Orders.Handle("shipping", warehouse{}.ship)))
	stopFirst()

	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second) // ends a worker that was not refused
	defer cancel()
	other := Orders.Handle("orders", warehouse{}.ship)
	wantError(t, postrider.Work(ctx, f.pool, postrider.Options{}, other), `handler "orders"`, "fixture_test.go:", "warehouse.ship", "its own name")

	stopReplica()
	started(f.start(other))
}
