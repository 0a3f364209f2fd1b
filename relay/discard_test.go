package relay_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// The parked message has come back, and waits in memory for the next probe.
func TestDiscardedMessageIsNotProbed(t *testing.T) {
	for name, refusal := range map[string]error{
		"502": errGateway, "503": outbox.Unavailable(errAway),
		"connection refused": outbox.Unsent(outbox.Unavailable(errAway)), "no connection in time": outbox.Unsent(outbox.TimedOut(errAway)),
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker := memstore.New(memstore.Options{}), membroker.New()
				var recovered atomic.Bool
				tried := make(chan struct{})
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(broker, func(context.Context, int) error {
					if recovered.Load() {
						return nil
					}
					select {
					case tried <- struct{}{}:
					default:
					}
					return refusal
				})}})
				defer stop()
				numbers(t, store, 2, "k")
				time.Sleep(2 * time.Minute)
				<-tried
				time.Sleep(3 * time.Second)
				operate(t, store, admin.Discard, "1")
				recovered.Store(true)
				time.Sleep(time.Second)
				if got := strings.Join(payloads(broker.Messages("orders")), " "); got != "2" {
					t.Errorf("a second after the discard, %q has arrived", got)
				}
				time.Sleep(time.Minute)
				if got := parkedAs(store); got != "1 discarded" || store.Parked("orders")[0].Error != refusal.Error() {
					t.Errorf("parked: %+v", store.Parked("orders"))
				}
			})
		})
	}
}

// Messages that an operator has retried wait in memory: for a place, for the rate, or for their key.
func TestDiscardedMessageThatWaitsIsNotSent(t *testing.T) {
	for _, waitsFor := range []string{"place", "rate", "key"} {
		t.Run(waitsFor, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
				var recovered atomic.Bool
				route := inBatches(broker, func(context.Context, int) error {
					if !recovered.Load() {
						return outbox.Permanent(errTest)
					}
					if waitsFor != "rate" {
						time.Sleep(5 * time.Second)
					}
					return nil
				})
				switch waitsFor {
				case "place":
					route.Concurrency = 1
					ownKeys(t, store, 1, 2)
				case "rate":
					route.Rate = 0.2
					ownKeys(t, store, 1, 2)
				case "key":
					route.OnFailure = relay.Release // so that both fail
					numbers(t, store, 2, "k")
				}
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
				defer stop()
				time.Sleep(time.Minute)
				recovered.Store(true)
				for _, payload := range []string{"1", "2"} {
					operate(t, store, admin.Retry, payload)
					time.Sleep(time.Second)
				}
				operate(t, store, admin.Discard, "2")
				time.Sleep(time.Minute)
				if got := strings.Join(payloads(broker.Messages("orders")), " "); got != "1" || parkedAs(store) != "2 discarded" {
					t.Errorf("arrived %q; parked: %s", got, parkedAs(store))
				}
			})
		})
	}
}

func TestHangingCallCanBeDiscardedAfterAPause(t *testing.T) {
	for name, resumeFirst := range map[string]bool{"while paused": false, "while it hangs again": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, log, p := memstore.New(memstore.Options{}), &lines{}, &patient{long: 6 * time.Minute}
				operator, hangs := admin.New(memstore.NewAdmin(store)), message("slow", 1)
				hangs.ID[0] = 1
				enqueue(t, store, hangs, message("slow", 2))
				_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{orders(p)}, Logger: slog.New(slog.NewTextHandler(log, nil))})
				defer stop()
				time.Sleep(5 * time.Minute)
				if got := log.with("for a long time"); len(got) != 1 || !strings.Contains(got[0], hangs.ID.String()+" key=slow") {
					t.Errorf("logged %q", got)
				}
				if _, err := operator.Pause(t.Context(), "orders", "", ""); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if got := parkedAs(store); got != "1 pending, 2 blocked" {
					t.Fatalf("parked: %s", got)
				}
				if m := store.Parked("orders")[0]; m.Attempts != 0 || !strings.Contains(m.Error, "cancelled") {
					t.Errorf("parked: %+v", m)
				}
				if !resumeFirst {
					operate(t, store, admin.Discard, "1")
				}
				if _, err := operator.Resume(t.Context(), "orders", "", ""); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Minute)
				if resumeFirst {
					operate(t, store, admin.Discard, "1")
				}
				time.Sleep(p.long + 2*time.Second)
				if done, _ := p.seen(); strings.Join(payloads(done), " ") != "2" || parkedAs(store) != "1 discarded" {
					t.Errorf("done %q; parked: %s", payloads(done), parkedAs(store))
				}
			})
		})
	}
}

// On SQLite a handler holds the write lock, so the renewal waits for the end of the call.
func TestCallThatOutlastsItsLeaseIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inner, log, p := memstore.New(memstore.Options{Shards: 1}), &lines{}, &patient{long: time.Hour}
		thaw := make(chan struct{})
		enqueue(t, inner, message("slow", 1))
		_, stop := start(t, relay.Config{Store: &faultyStore{Store: inner, settle: func() { <-thaw }},
			Routes: []relay.Route{orders(p)}, Logger: slog.New(slog.NewTextHandler(log, nil))})
		defer stop()
		time.Sleep(defaults.Lease - 500*time.Millisecond)
		close(thaw)
		time.Sleep(100 * time.Millisecond)
		if got := log.with("could not renew its lease"); len(got) != 1 || !strings.Contains(got[0], "key=slow") || parkedAs(inner) != "1 pending" {
			t.Errorf("logged %q; parked: %s", got, parkedAs(inner))
		}
	})
}

// The discard revokes the lease, so the next one records the failure.
func TestFailureDuringADiscardCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := memstore.New(memstore.Options{Shards: 1})
		numbers(t, store, 2, "k")
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(membroker.New(), func(context.Context, int) error {
			time.Sleep(5 * time.Second)
			return outbox.Permanent(errTest)
		})}})
		defer stop()
		time.Sleep(time.Second)
		discardSeq(t, store, 2)
		time.Sleep(time.Minute)
		if got, failed := parkedAs(store), r.Stats().Routes[0].Failed; got != "1 failed, 2 discarded" || failed != 1 {
			t.Errorf("parked: %s; counted as failed: %d", got, failed)
		}
	})
}
