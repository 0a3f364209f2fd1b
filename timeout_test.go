package postrider_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outboxtest"
	"github.com/postrider/postrider/store/pgstore"
)

func TestEachKindOfHandlerHasTheSameTimeoutInAWorkerAndInATest(t *testing.T) {
	type call struct {
		name      string
		got, want time.Duration // 0: none
	}
	calls := make(chan call, 100)
	noting := func(name string, want time.Duration) func(context.Context) error {
		return func(ctx context.Context) error {
			c := call{name: name, want: want}
			if deadline, ok := ctx.Deadline(); ok {
				c.got = time.Until(deadline).Round(10 * time.Minute)
			}
			calls <- c
			return nil
		}
	}
	handlersOf := func(prefix string) (all []postrider.Handler) {
		for timeout, want := range map[time.Duration]time.Duration{0: 10 * time.Minute, time.Hour: time.Hour, postrider.NoTimeout: 0} {
			name, options := prefix+timeout.String(), postrider.HandlerOptions{Timeout: timeout}
			note := noting(name, want)
			all = append(all,
				Orders.Handle(name+"-tx", func(ctx context.Context, _ pgx.Tx, _ postrider.Received[Order]) error { return note(ctx) }, options),
				Orders.HandleWithoutTx(name+"-call", func(ctx context.Context, _ postrider.Received[Order]) error { return note(ctx) }, options),
				Orders.HandleBatch(name+"-batch", func(ctx context.Context, _ pgx.Tx, _ orderBatch) error { return note(ctx) }, options))
		}
		return all
	}
	f := newFixture(t)
	f.enqueue(order("k", "1"))
	note := noting("from", 0)
	consumer := Orders.Handle("from", func(ctx context.Context, _ pgx.Tx, _ postrider.Received[Order]) error { return note(ctx) })
	tested := append(handlersOf("test"), consumer.From(&membroker.Consumer{Broker: membroker.New(), Queue: "orders"}))
	outboxtest.NewWorker(t, f.pool, tested...).Deliver()
	working := handlersOf("work")
	f.start(working...)
	f.eventually("each handler has run", func() bool { return len(calls) == len(tested)+len(working) })
	for len(calls) > 0 {
		if c := <-calls; c.got != c.want {
			t.Errorf("%s has the timeout %s, want %s", c.name, c.got, c.want)
		}
	}
}

func TestStatusFindsNothingInALongCallWithinItsTimeout(t *testing.T) {
	testsize.Slow(t)
	f := newFixture(t)
	f.enqueue(order("k", "1"), order("k", "2"))
	finish := make(chan struct{})
	defer close(finish)
	f.startWith(postrider.Options{Lease: 3 * time.Second}, Orders.Handle("billing", func(context.Context, pgx.Tx, postrider.Received[Order]) error {
		<-finish
		return nil
	}))
	const maxAge = time.Second
	f.eventually("the old messages are not late", func() bool {
		s, err := pgstore.NewAdmin(f.pool, "").Status(t.Context(), admin.StatusOptions{})
		f.check(err)
		return len(s.Routes) == 1 && admin.Age(s.Routes[0].OldestPending, s.At) > maxAge && len(s.Findings(maxAge)) == 0
	})
}
