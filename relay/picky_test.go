package relay_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

var (
	errGateway   = outbox.Ambiguous(errors.New("502"))
	errForbidden = outbox.Ambiguous(outbox.Refused(errors.New("403")))
)

// inBatches is a route to one destination. answer gets the number in the payload.
func inBatches(broker *membroker.Broker, answer func(ctx context.Context, n int) error) relay.Route {
	return orders(&membroker.Publisher{Broker: broker, Queue: "orders", Before: func(ctx context.Context, m outbox.Message) error {
		n, _ := strconv.Atoi(string(m.Payload))
		return answer(ctx, n)
	}})
}

// picky is like inBatches, but is called as a webhook is.
func picky(broker *membroker.Broker, answer func(ctx context.Context, n int) error) relay.Route {
	return orders(likeWebhook{inBatches(broker, answer).Publisher})
}

// likeWebhook has no Unwrap, so all its messages have one destination.
type likeWebhook struct{ outbox.Publisher }

func (likeWebhook) CallLimits(int) (int, time.Duration) { return 16, 15 * time.Second }

func (p likeWebhook) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	return p.Publisher.Publish(ctx, msgs)
}

// ownKeys enqueues the messages from first to last, each with a key of its own.
func ownKeys(t testing.TB, store *memstore.Store, first, last int) {
	t.Helper()
	for n := first; n <= last; n++ {
		enqueue(t, store, message(fmt.Sprint("k", n), n))
	}
}

// The refused messages come first, so for a while the destination seems to be down.
func TestRefusedMessagesFailWhileOthersFlow(t *testing.T) {
	for _, bad := range []int{1, 10, 25} {
		for _, refusal := range []error{errGateway, errForbidden} {
			t.Run(fmt.Sprint(bad, " times ", refusal), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					store, broker := memstore.New(memstore.Options{}), membroker.New()
					route := picky(broker, func(_ context.Context, n int) error {
						if n <= bad {
							return refusal
						}
						return nil
					})
					route.Retry.MaxAttempts = 4
					r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
					ownKeys(t, store, 1, bad)
					time.Sleep(time.Minute)
					if s := r.Stats().Routes[0]; s.Retried+s.Failed > 0 || !s.BreakerOpen || s.Alarm != outbox.IsAlarm(refusal) {
						t.Errorf("while nothing gets through: %+v", s)
					}
					for i := 1; i <= 60; i++ {
						ownKeys(t, store, bad+i, bad+i)
						time.Sleep(time.Second)
						if s := r.Stats().Routes[0]; s.Sent != uint64(i) || i > 5 && (s.BreakerOpen || s.Alarm) {
							t.Errorf("a second after good message %d: %+v", i, s)
							break
						}
					}
					if s := r.Stats().Routes[0]; s.Failed != uint64(bad) || s.Retried != uint64(3*bad) {
						t.Errorf("at the end: %+v", s)
					}
					if err := stop(); err != nil {
						t.Error(err)
					}
				})
			})
		}
	}
}

func TestOnePercentOfRefusedMessagesCostsLittle(t *testing.T) {
	const n = 2000
	took := func(poisoned bool) (d time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			store, broker := memstore.New(memstore.Options{}), membroker.New()
			var good atomic.Int64
			done := make(chan struct{})
			route := picky(broker, func(_ context.Context, i int) error {
				time.Sleep(200 * time.Millisecond)
				if i%100 != 1 && good.Add(1) == n*99/100 {
					close(done)
				} else if i%100 == 1 && poisoned {
					return errGateway
				}
				return nil
			})
			ownKeys(t, store, 1, n)
			begun := time.Now()
			_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{route}})
			select {
			case <-done:
			case <-time.After(time.Hour):
			}
			d = time.Since(begun)
			_ = stop() // a call may be cut off
		})
		return d
	}
	without, with := took(false), took(true)
	t.Logf("the others take %v instead of %v: %.2f times as long", with, without, float64(with)/float64(without))
	if with > without*12/10 {
		t.Error("that is more than 1.2 times")
	}
}

func TestFlakyDestinationFailsNoMessage(t *testing.T) {
	seed := uint64(testsize.Seed(t))
	for name, c := range map[string]struct {
		percent, keys, n int
		every            time.Duration
	}{
		"30 %, a backlog": {30, 200, testsize.Pick(1000, 20_000), 0},
		"30 %, one key":   {30, 1, 100, 0},
		"30 %, a trickle": {30, 20, testsize.Pick(200, 5000), 300 * time.Millisecond},
		"80 %, a backlog": {80, 100, testsize.Pick(200, 5000), 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker := memstore.New(memstore.Options{}), membroker.New()
				var mu sync.Mutex
				random := rand.New(rand.NewPCG(seed, 0))
				r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(broker, func(context.Context, int) error {
					time.Sleep(10 * time.Millisecond)
					mu.Lock()
					defer mu.Unlock()
					if random.IntN(100) < c.percent {
						return errGateway
					}
					return nil
				})}})
				for i := 1; i <= c.n; i++ {
					enqueue(t, store, message(fmt.Sprint(i%c.keys), i))
					time.Sleep(c.every)
				}
				begun := time.Now()
				synctest.Wait()
				s := r.Stats().Routes[0]
				for ; s.Sent+s.Failed < uint64(c.n) && time.Since(begun) < 24*time.Hour; s = r.Stats().Routes[0] {
					time.Sleep(time.Second)
				}
				t.Logf("%d refusals, %d attempts spent, done after %v", s.Unavailable, s.Retried, time.Since(begun))
				if err := stop(); err != nil || s.Failed > 0 {
					t.Errorf("%d messages failed; %v", s.Failed, err)
				}
				wantInOrder(t, broker.Messages("orders"), c.n)
			})
		})
	}
}

// The destination goes down in the middle of its work, three times. Messages that were on their
// way still get through after others have begun to hang.
func TestOutagesInTheMiddleSpendNoAttempt(t *testing.T) {
	for name, fault := range map[string]fault{"freezes": faults["hangs"], "502": func(context.Context) error { return errGateway }} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker := memstore.New(memstore.Options{}), membroker.New()
				var down atomic.Bool
				var refused atomic.Int64
				r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(broker, func(ctx context.Context, _ int) error {
					if down.Load() {
						refused.Add(1)
						return fault(ctx)
					}
					time.Sleep(500 * time.Millisecond)
					return nil
				})}})
				n := 0
				for range 3 {
					for i := range 50 {
						n++
						enqueue(t, store, message(fmt.Sprint(n%40), n))
						down.Store(i >= 10)
						time.Sleep(200 * time.Millisecond)
					}
					time.Sleep(3 * time.Minute)
					if s, n := r.Stats().Routes[0], refused.Swap(0); !s.BreakerOpen || n > 100 {
						t.Errorf("after %d refusals: %+v", n, s)
					}
					down.Store(false)
					time.Sleep(time.Minute)
				}
				if s := r.Stats().Routes[0]; s.Retried+s.Failed > 0 || s.BreakerOpen {
					t.Errorf("stats %+v", s)
				}
				if err := stop(); err != nil {
					t.Error(err)
				}
				wantInOrder(t, broker.Messages("orders"), n)
			})
		})
	}
}

func TestUnpreparedMessagesDelayOnlyTheirKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{}), membroker.New()
		const large = 40
		var recovered atomic.Bool
		r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{inBatches(broker, func(_ context.Context, n int) error {
			if n <= large && !recovered.Load() {
				return outbox.Unsent(errForbidden)
			}
			return nil
		})}})
		ownKeys(t, store, 1, large)
		enqueue(t, store, message("k1", large+1))
		for i := 1; i <= 30; i++ {
			time.Sleep(5 * time.Second)
			enqueue(t, store, message("small", large+1+i))
			time.Sleep(100 * time.Millisecond)
			if s := r.Stats().Routes[0]; s.Sent != uint64(i) || !s.Alarm || s.BreakerOpen {
				t.Errorf("after small message %d: %+v", i, s)
				break
			}
		}
		recovered.Store(true)
		time.Sleep(40 * time.Second)
		if s := r.Stats().Routes[0]; s.Retried+s.Failed > 0 || s.Alarm {
			t.Errorf("stats %+v", s)
		}
		if err := stop(); err != nil {
			t.Error(err)
		}
		wantInOrder(t, broker.Messages("orders"), large+31)
	})
}

// No other key shows who is at fault, so the message never fails by itself.
func TestOperatorActsOnTheMessageThatIsBeingTried(t *testing.T) {
	for name, c := range map[string]struct {
		fault fault
		after time.Duration
	}{
		"502":      {func(context.Context) error { return errGateway }, 10 * time.Second},
		"503":      {faults["away"], 80 * time.Second},
		"time-out": {faults["hangs"], 2 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store, broker := memstore.New(memstore.Options{}), membroker.New()
				r, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{picky(broker, func(ctx context.Context, n int) error {
					if n == 1 || n == 4 {
						return c.fault(ctx)
					}
					return nil
				})}})
				act := func(action admin.Action, m outbox.Message) {
					t.Helper()
					request := admin.Request{Action: action, Filter: admin.Filter{Route: "orders"}, Each: func(m admin.Touched) {
						if !m.Changed {
							t.Errorf("%s: %s", action, m.Left)
						}
					}}
					request.Filter.IDs = append(request.Filter.IDs, m.ID)
					if result, err := admin.New(memstore.NewAdmin(store)).Act(t.Context(), request); err != nil || result.Changed != 1 {
						t.Errorf("%s: %+v, %v", action, result, err)
					}
				}
				first, last := message("k", 1), message("k", 4)
				first.ID[0], last.ID[0] = 1, 4
				enqueue(t, store, first, message("k", 2), message("k", 3), last)
				for _, m := range []outbox.Message{first, last} {
					time.Sleep(c.after)
					act(admin.Retry, m)
					act(admin.Discard, m)
					time.Sleep(time.Minute)
					if got := strings.Join(payloads(broker.Messages("orders")), " "); got != "2 3" {
						t.Errorf("arrived %q", got)
					}
				}
				if s := r.Stats().Routes[0]; s.Retried+s.Failed > 0 || s.BreakerOpen || parkedAs(store) != "1 discarded, 4 discarded" {
					t.Errorf("parked: %s; %+v", parkedAs(store), s)
				}
				if err := stop(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// A call times out, and its messages wait to be sent alone. A newer message that is always refused
// must not take all the probes.
func TestProbesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store, broker := memstore.New(memstore.Options{Shards: 1}), membroker.New()
		begun := time.Now()
		_, stop := start(t, relay.Config{Store: store, Routes: []relay.Route{inBatches(broker, func(ctx context.Context, n int) error {
			switch {
			case n == 2:
				return outbox.Unavailable(errAway)
			case time.Since(begun) < 5*time.Second:
				return faults["hangs"](ctx)
			}
			return nil
		})}})
		ownKeys(t, store, 1, 1)
		time.Sleep(7 * time.Second)
		ownKeys(t, store, 2, 2)
		time.Sleep(5 * time.Second)
		wantInOrder(t, broker.Messages("orders"), 1)
		_ = stop() // the first may have arrived twice
	})
}
