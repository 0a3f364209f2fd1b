package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// timerFixture is a store that counts its passes, and a destination that records what it gets.
type timerFixture struct {
	*memstore.Store
	t           *testing.T
	began       time.Time
	log         *lines
	passes      atomic.Int64
	answer      atomic.Pointer[func(context.Context) (timers.Pass, error)] // replaces the store's pass
	slowAcquire time.Duration

	mu   sync.Mutex
	sent []string // payloads, with their times
}

func withTimers(t *testing.T, test func(*testing.T, *timerFixture)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		test(t, &timerFixture{Store: memstore.New(memstore.Options{}), t: t, began: time.Now(), log: &lines{}})
	})
}

func (f *timerFixture) Timers() timers.Firer { return f }

func (f *timerFixture) Fire(ctx context.Context) (timers.Pass, error) {
	f.passes.Add(1)
	if answer := f.answer.Load(); answer != nil {
		return (*answer)(ctx)
	}
	return f.fire(ctx)
}

func (f *timerFixture) fire(ctx context.Context) (timers.Pass, error) {
	return f.Store.Timers().Fire(ctx)
}

func (f *timerFixture) Acquire(ctx context.Context, claim storage.Claim) (storage.Lease, error) {
	if claim.Route == "broken" {
		return nil, &storage.ShardError{Err: errTest}
	}
	if f.slowAcquire > 0 {
		time.Sleep(f.slowAcquire)
	}
	return f.Store.Acquire(ctx, claim)
}

func (f *timerFixture) Publish(_ context.Context, msgs []outbox.Message) []outbox.Result {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, m := range msgs {
		f.sent = append(f.sent, fmt.Sprintf("%s at %v", m.Payload, time.Since(f.began)))
	}
	return make([]outbox.Result, len(msgs))
}

func (f *timerFixture) answerWith(answer func(context.Context) (timers.Pass, error)) {
	f.answer.Store(&answer)
}

func (f *timerFixture) always(pass timers.Pass, err error) {
	f.answerWith(func(context.Context) (timers.Pass, error) { return pass, err })
}

// lock schedules timers in a transaction that stays open. Their payloads are their keys.
func (f *timerFixture) lock(in time.Duration, keys ...string) *memstore.Tx {
	tx := f.Begin()
	for _, key := range keys {
		m := outbox.Message{Topic: "orders", Key: key, Payload: []byte(key), NotBefore: time.Now().Add(in)}
		if err := outbox.NewWriter(f.Store).Schedule(f.t.Context(), tx, outbox.Timer{Message: m}); err != nil {
			f.t.Error(err)
		}
	}
	return tx
}

func (f *timerFixture) schedule(in time.Duration, keys ...string) {
	if err := f.lock(in, keys...).Commit(); err != nil {
		f.t.Error(err)
	}
}

func timerKeys(n int) (keys []string) {
	for i := range n {
		keys = append(keys, fmt.Sprint("k", i))
	}
	return keys
}

// start runs a relay until the test ends.
func (f *timerFixture) start(routes ...relay.Route) *relay.Relay {
	r, stop := start(f.t, relay.Config{Store: f, Routes: routes, Logger: slog.New(slog.NewTextHandler(f.log, nil))})
	f.t.Cleanup(func() { _ = stop() })
	return r
}

func (f *timerFixture) sentCount() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	return len(f.sent)
}

func (f *timerFixture) wantSent(want ...string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	if !slices.Equal(f.sent, want) {
		f.t.Errorf("sent %q, want %q", f.sent, want)
	}
}

func startingNow(route relay.Route) relay.Route {
	route.Start = relay.StartNow
	return route
}

func TestTimersFireAtTheirTime(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.schedule(2300*time.Millisecond, "first")
		f.schedule(2700*time.Millisecond, "second")
		r := f.start(orders(f))
		time.Sleep(10 * time.Second)
		f.schedule(0, "past")
		time.Sleep(time.Second)
		f.wantSent("first at 2.3s", "second at 2.7s", "past at 10.7s")
		if got := r.Stats().Timers; got != (relay.TimerStats{Fired: 3}) {
			t.Errorf("stats: %+v", got)
		}
		f.log.want(t)
	})
}

func TestTimersCostOnePassASecond(t *testing.T) {
	for name, prepare := range map[string]func(*timerFixture){
		"none":    func(*timerFixture) {},
		"waiting": func(f *timerFixture) { f.schedule(time.Hour, "k") },
		"locked":  func(f *timerFixture) { f.schedule(0, "k"); f.lock(0, "k") },
		"busy":    func(f *timerFixture) { f.always(timers.Pass{Busy: true, Waiting: true}, nil) },
		"broken":  func(f *timerFixture) { f.always(timers.Pass{Broken: make([]timers.Timer, 1), Waiting: true}, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			withTimers(t, func(t *testing.T, f *timerFixture) {
				prepare(f)
				f.start(threeRoutes()...)
				time.Sleep(time.Minute - time.Millisecond)
				if got := f.passes.Load(); got != 60 {
					t.Errorf("%d passes in a minute", got)
				}
			})
		})
	}
}

func TestBacklogOfTimersIsPacedAndIgnoresDestinations(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		const backlog = 6000
		f.schedule(time.Second, timerKeys(backlog)...)
		away := answering(membroker.New(), func(context.Context, outbox.Message) error { return outbox.Unavailable(errTest) })
		away.Name = "away"
		r := f.start(orders(f), away)
		time.Sleep(time.Second + 100*time.Millisecond)
		if fired := r.Stats().Timers.Fired; fired > backlog/2 {
			t.Errorf("%d timers have fired within 100 ms", fired)
		}
		time.Sleep(backlog*time.Second/10_000 - 100*time.Millisecond)
		if got := f.sentCount(); got != backlog {
			t.Errorf("%d of %d were sent in the time for 10,000 a second", got, backlog)
		}
	})
}

func TestRelayWithAPausedRouteFiresTimers(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		if _, err := memstore.NewAdmin(f.Store).SetPaused(t.Context(), "orders", true, &admin.Entry{}); err != nil {
			t.Fatal(err)
		}
		f.schedule(0, "k")
		f.start(startingNow(orders(f)))
		time.Sleep(2 * time.Second)
		if got := len(f.Messages()); got != 1 {
			t.Errorf("%d messages are enqueued", got)
		}
	})
}

func TestNewRouteThatStartsNowGetsOverdueTimers(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.slowAcquire = 1500 * time.Millisecond
		f.schedule(-time.Hour, "k")
		f.start(startingNow(orders(f)))
		time.Sleep(3 * time.Second)
		f.wantSent("k at 2s")
	})
}

func TestRouteThatCannotBeginStopsNoTimerForLong(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.schedule(0, "k")
		broken := startingNow(orders(f))
		broken.Name = "broken"
		r := f.start(orders(f), broken)
		time.Sleep(4 * defaults.Lease)
		if got := r.Stats().Timers.Fired; got != 1 {
			t.Errorf("%d timers have fired", got)
		}
	})
}

func TestMissingPrivilegesOnTimersAreNoFailure(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.always(timers.Pass{}, fmt.Errorf("fire: %w", timers.ErrDenied))
		f.schedule(0, "k")
		r := f.start(orders(f))
		time.Sleep(10*time.Minute - time.Second)
		if passes, stats := f.passes.Load(), r.Stats().Timers; passes != 10 || stats != (relay.TimerStats{}) {
			t.Errorf("%d passes in ten minutes, with %+v", passes, stats)
		}
		f.answer.Store(nil)
		time.Sleep(2 * time.Second)
		f.schedule(3*time.Second, "later")
		time.Sleep(5 * time.Second)
		f.wantSent("k at 10m0s", "later at 10m4s")
		f.log.want(t, []string{"level=INFO", "fires no timers"}, []string{"level=INFO", "can be fired again"})
	})
}

func TestLastingFailureToFireIsLoggedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		err  error
		want [][]string
	}{
		"table":  {errTest, [][]string{{"level=WARN", "timers cannot be fired", "fix=", "postrider doctor"}, {"level=INFO", "can be fired again"}}},
		"outage": {err: &storage.UnreachableError{Err: errTest}},
	} {
		t.Run(name, func(t *testing.T) {
			withTimers(t, func(t *testing.T, f *timerFixture) {
				f.always(timers.Pass{}, c.err)
				f.schedule(0, "k")
				r := f.start(orders(f))
				time.Sleep(5 * time.Minute)
				if got := r.Stats().Timers; got.Failures < 10 || got.Failures > 100 || got.LastError == "" {
					t.Errorf("after five minutes: %+v", got)
				}
				f.answer.Store(nil)
				time.Sleep(6 * time.Second)
				if got := r.Stats().Timers; got.Fired != 1 || got.LastError != "" {
					t.Errorf("afterwards: %+v", got)
				}
				f.log.want(t, c.want...)
			})
		})
	}
}

func TestBrokenTimersAreLoggedSparingly(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		broken := timers.Timer{Error: "a header is repeated"}
		f.always(timers.Pass{Broken: []timers.Timer{broken, broken}}, nil)
		f.start(orders(f))
		time.Sleep(15 * time.Minute)
		line := []string{"level=WARN", "count=2", "a header is repeated", "fix=", "postrider status"}
		f.log.want(t, line, line)
	})
}

func TestOnceSendsDueTimers(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.schedule(0, timerKeys(2500)...)
		f.schedule(time.Hour, "later")
		got, _, err := runOnce(t, f, orders(f))
		if err != nil || got.Sent != 2500 || got.More || !got.NextDue.Equal(f.began.Add(time.Hour)) {
			t.Errorf("%+v, %v", got, err)
		}
	})
}

func TestOnceReportsTimersThatHandlersSchedule(t *testing.T) {
	for _, in := range []time.Duration{0, time.Minute} {
		withTimers(t, func(t *testing.T, f *timerFixture) {
			enqueue(t, f.Store, message("k", 1))
			got, _, err := runOnce(t, f, answering(membroker.New(), func(context.Context, outbox.Message) error {
				f.schedule(in, "next")
				return nil
			}))
			if err != nil || got.Sent != 1 || got.More != (in == 0) || got.NextDue.Sub(f.began).Round(time.Minute) != in {
				t.Errorf("with a timer in %v: %+v, %v", in, got, err)
			}
		})
	}
}

func TestOnceReportsMoreIfItsLastPassHasNoAnswer(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.answerWith(func(context.Context) (timers.Pass, error) {
			f.always(timers.Pass{}, context.DeadlineExceeded)
			return timers.Pass{}, nil
		})
		if got, _, _ := runOnce(t, f, orders(f)); !got.More {
			t.Errorf("the pass may have committed, but the result is %+v", got)
		}
	})
}

func TestOnceSkipsNoTimerOfARouteThatStartsNow(t *testing.T) {
	withTimers(t, func(t *testing.T, f *timerFixture) {
		f.schedule(0, "before the first run")
		if got, _, err := runOnce(t, f, startingNow(orders(f))); err != nil || !got.More {
			t.Errorf("first run: %+v, %v", got, err)
		}
		f.schedule(0, "before the second run")
		if got, _, err := runOnce(t, f, startingNow(orders(f))); err != nil || got.Sent != 2 || got.More {
			t.Errorf("second run: %+v, %v", got, err)
		}
	})
}

func TestOnceSendsWhateverHappensToTimers(t *testing.T) {
	// first replaces only the first pass.
	first := func(pass timers.Pass, err error) func(*timerFixture) {
		return func(f *timerFixture) {
			f.answerWith(func(context.Context) (timers.Pass, error) {
				f.answer.Store(nil)
				return pass, err
			})
		}
	}
	// slow is an endless backlog, or a store that hangs.
	slow := func(d time.Duration) func(*timerFixture) {
		return func(f *timerFixture) {
			f.answerWith(func(ctx context.Context) (timers.Pass, error) {
				if err := taking(d)(ctx, outbox.Message{}); err != nil {
					return timers.Pass{}, err
				}
				return timers.Pass{Fired: 1, More: true}, nil
			})
		}
	}
	for name, c := range map[string]struct {
		prepare       func(*timerFixture)
		more, failure bool
	}{
		"denied":        {prepare: func(f *timerFixture) { f.always(timers.Pass{}, timers.ErrDenied) }},
		"locked":        {prepare: func(f *timerFixture) { f.schedule(0, "k"); f.lock(0, "k") }},
		"one failure":   {prepare: first(timers.Pass{}, errTest)},
		"another relay": {prepare: first(timers.Pass{Busy: true}, nil), more: true},
		"backlog":       {prepare: slow(time.Second), more: true},
		"failure":       {prepare: func(f *timerFixture) { f.always(timers.Pass{}, errTest) }, more: true, failure: true},
		"hanging":       {prepare: slow(time.Hour), more: true, failure: true},
	} {
		t.Run(name, func(t *testing.T) {
			withTimers(t, func(t *testing.T, f *timerFixture) {
				c.prepare(f)
				enqueue(t, f.Store, message("k", 1))
				got, _, err := runOnce(t, f, orders(f))
				reported := err != nil && strings.HasPrefix(err.Error(), "timers cannot be fired: ")
				if got.Sent != 1 || got.More != c.more || reported != c.failure || (err != nil) != c.failure {
					t.Errorf("%+v, %v", got, err)
				}
				if name == "locked" && !got.NextDue.Equal(time.Now().Add(time.Second)) {
					t.Errorf("a locked timer is due in %v", time.Until(got.NextDue))
				}
			})
		})
	}
}
