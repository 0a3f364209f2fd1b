package relay_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// keepBusy enqueues a backlog, and then one order for each that a handler with one slot finishes.
func keepBusy(t *testing.T, store *memstore.Store, queue, each, total time.Duration) {
	for i := range int(queue / each) {
		enqueue(t, store, message(fmt.Sprint("backlog", i), i))
	}
	for i := range int(total / each) {
		enqueue(t, store, message(fmt.Sprint("later", i), i))
		time.Sleep(each)
	}
}

func TestAScheduleRunsOnABusyHandler(t *testing.T) {
	for name, c := range map[string]struct {
		each   time.Duration
		memory int
		order  relay.Order
	}{
		"a queue in memory":             {each: time.Second},
		"a queue beyond the memory":     {each: time.Second, memory: 20},
		"calls longer than a minute":    {each: 70 * time.Second},
		"a handler that keeps no order": {each: time.Second, order: relay.OrderNone},
	} {
		t.Run(name, func(t *testing.T) {
			withSchedules(t, func(t *testing.T, f *scheduleFixture) {
				f.Store = memstore.New(memstore.Options{Shards: 1})
				in := inbox.New(memstore.Inbox{Store: f.Store}, "cleanup", inbox.Options{Logger: quiet})
				config := f.config("* * * * *")
				config.Limits.InFlightMessages = c.memory
				config.Routes[0] = relay.Route{
					Name: "cleanup", Topics: []string{"cleanup", "orders"}, Concurrency: 1, Order: c.order, PublishTimeout: time.Hour,
					Publisher: in.Publisher(func(ctx context.Context, tx *memstore.Tx, m outbox.Message) error {
						if m.Topic == "cleanup" {
							return f.handle(ctx, tx, m)
						}
						time.Sleep(c.each)
						return nil
					}),
				}
				stop := f.start(config)
				keepBusy(t, f.Store, 210*time.Second, c.each, 20*time.Minute)
				stop()
				if len(f.began) < 3 || f.overlap > 0 {
					t.Errorf("in 20 minutes, the runs were %q, with %d overlaps", f.began, f.overlap)
				}
				if isInMemory := c.memory == 0 && c.order != relay.OrderNone; isInMemory && f.latest > time.Minute+2*c.each {
					t.Errorf("a run began %v late, although there was a newer one", f.latest)
				}
			})
		})
	}
}

// Each message expires after the queue's length and a half. A follower that went to the queue's end would wait twice as long.
func TestAnExpiredMessagePassesItsTurnOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, sent := memstore.New(memstore.Options{Shards: 1}), 0
		route := orders(inbox.New(memstore.Inbox{Store: store}, "orders", inbox.Options{Logger: quiet}).Publisher(
			func(_ context.Context, _ *memstore.Tx, m outbox.Message) error {
				if m.Key == "price" {
					sent++
					return nil
				}
				time.Sleep(time.Second)
				return nil
			}))
		route.Concurrency = 1
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
		go func() {
			for range 120 {
				time.Sleep(5 * time.Second)
				enqueueExpiring(t, store, 1, 45*time.Second, "price")
			}
		}()
		keepBusy(t, store, 30*time.Second, time.Second, 10*time.Minute+time.Second)
		_ = stop()
		if sent < 10 {
			t.Errorf("%d messages of the key were sent in 10 minutes", sent)
		}
	})
}
