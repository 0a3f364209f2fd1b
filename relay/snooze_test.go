package relay_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestSnoozeDelaysOnlyItsKeyAndSpendsNoAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker, began := memstore.New(memstore.Options{}), membroker.New(), time.Now()
		keys := testsize.Pick(20, 2000)
		for i := 1; i <= 12*keys; i++ {
			key := ""
			if i <= 2*keys {
				key = fmt.Sprint(i % keys)
			}
			enqueue(t, store, message(key, i))
		}
		var snoozes atomic.Int64
		route := answering(broker, func(_ context.Context, m outbox.Message) error {
			if m.Key == "" || time.Since(began) > 80*time.Second {
				return nil
			}
			snoozes.Add(1)
			return outbox.Snooze(30*time.Second, nil)
		})
		route.Retry.MaxAttempts = 1
		config := relay.Config{Store: store, Routes: []relay.Route{route}}
		r, stop := start(t, config)
		time.Sleep(2 * time.Second)
		if s := r.Stats().Routes[0]; int(s.Sent) != 10*keys || s.BreakerOpen || s.LastError != "" {
			t.Errorf("healthy messages are affected: %+v", s)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		_, stop = start(t, config)
		defer stop()
		time.Sleep(95 * time.Second)
		wantInOrder(t, broker.Messages("orders"), 12*keys)
		if n := int(snoozes.Load()); n != 3*keys {
			t.Errorf("%d snoozes, want 3 for each of %d keys", n, keys)
		}
	})
}

func TestDelayedMessageUnblocksItsKeyWhenItExpires(t *testing.T) {
	for _, refusal := range []error{outbox.Snooze(time.Hour, nil), errors.New("500")} {
		synctest.Test(t, func(t *testing.T) {
			store, first := memstore.New(memstore.Options{}), message("k", 1)
			first.Expires = time.Now().Add(5 * time.Second)
			enqueue(t, store, first, message("k", 2))
			route := orders(limited(func(_ context.Context, m outbox.Message) error {
				if m.Expires.IsZero() {
					return nil
				}
				return refusal
			}))
			route.Retry.Initial = time.Hour
			r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
			defer stop()
			time.Sleep(6 * time.Second)
			if s := r.Stats().Routes[0]; s.Retried != 1 || s.Expired != 1 || s.Sent != 1 {
				t.Errorf("after %q: %+v", refusal, s)
			}
		})
	}
}

type neverReopened struct {
	limited
	t *testing.T
}

func (p neverReopened) Reopen(*outbox.Message) { p.t.Error("the destination was reopened") }

func TestSnoozeDoesNotReopenAStoppedDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{})
		enqueue(t, store, message("k", 1))
		p := neverReopened{func(context.Context, outbox.Message) error { return outbox.Snooze(time.Second, nil) }, t}
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(p)}})
		defer stop()
		time.Sleep(2500 * time.Millisecond)
		if n := r.Stats().Routes[0].Retried; n != 3 {
			t.Errorf("%d snoozes, want 3", n)
		}
	})
}
