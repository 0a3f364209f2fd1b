package relay_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/testkit/membroker"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestASlowJobNeitherOverlapsNorPilesUp(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.job, f.giveUp = func(string) error { time.Sleep(140 * time.Second); return nil }, true
		f.start(f.config("* * * * *"))
		time.Sleep(11 * time.Minute)
		f.wantRuns("00:01, 00:03, 00:05, 00:08, 00:10")
		f.wantParked(outbox.StateExpired, 5)
	})
}

func TestARunThatAlwaysFailsEndsAsFailedAndBlocksNothing(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.job = func(string) error { return errTest }
		config := f.config("* * * * *")
		config.Routes[0].Retry = relay.RetryPolicy{MaxAttempts: 3, Initial: 70 * time.Second, Factor: 1, Jitter: -1}
		f.start(config)
		time.Sleep(6 * time.Minute)
		f.wantRuns("00:01, 00:01, 00:01, 00:03, 00:03, 00:03, 00:05")
		f.wantParked(outbox.StateFailed, 2)
		if lines := f.log.with("block"); len(lines) > 0 {
			t.Errorf("the log says %q", lines)
		}
	})
}

func TestAFailedRunBlocksNoRouteToABroker(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		broker := membroker.New()
		config := f.config("* * * * *")
		config.Routes[0].Publisher = &membroker.Publisher{Broker: broker, Before: func(_ context.Context, m outbox.Message) error {
			if strings.Contains(string(m.Payload), "00:01:00") {
				return outbox.Permanent(errTest)
			}
			return nil
		}}
		f.start(config)
		time.Sleep(150 * time.Second)
		if got := payloads(broker.Messages("cleanup")); len(got) != 1 || got[0] != `{"at":"2000-01-01T00:02:00Z"}` {
			t.Errorf("the broker has %q", got)
		}
	})
}

func TestASnoozedRunHasBegun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		var calls atomic.Int64
		f.job = func(string) error {
			if calls.Add(1) == 1 {
				return outbox.Snooze(90*time.Second, nil)
			}
			return nil
		}
		f.work("* * * * *", 170*time.Second)
		f.wantRuns("00:01, 00:01, 00:02")
	})
}

// The stop sets the run aside without a result, because it cancels its second call before anything is sent.
func TestASnoozedRunStaysBegun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		var calls atomic.Int64
		config := f.config("1,2 * * * *")
		config.Routes[0].Publisher = cancellable{func(ctx context.Context, m outbox.Message) error {
			err := f.handle(ctx, nil, m)
			switch calls.Add(1) {
			case 1:
				return outbox.Snooze(50*time.Second, nil)
			case 2:
				<-ctx.Done()
				return outbox.Unsent(outbox.Unavailable(ctx.Err()))
			}
			return err
		}}
		config.Drain = time.Second
		stop := f.start(config)
		time.Sleep(125 * time.Second)
		stop()
		f.start(config)
		time.Sleep(time.Minute)
		f.wantRuns("00:01, 00:01, 00:01, 00:02")
	})
}

// The worker has no schedule, so it learns of the newer runs only from their messages.
func TestAWorkerThatWasAwayGetsOnlyTheNewestRun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.start(f.config(""))
		clock := f.config("* * * * *")
		clock.Routes[0] = orders(&timerFixture{})
		stop := f.start(clock)
		time.Sleep(time.Second)
		if _, err := f.operator().Pause(t.Context(), "cleanup", "", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(210 * time.Second)
		stop()
		time.Sleep(10 * time.Minute) // the next time passes without a run
		if _, err := f.operator().Resume(t.Context(), "cleanup", "", ""); err != nil {
			t.Fatal(err)
		}
		time.Sleep(5 * time.Second)
		f.wantRuns("00:03")
		f.retry(outbox.StateExpired)
		time.Sleep(5 * time.Second)
		f.wantRuns("00:03, 00:01, 00:02")
	})
}

func TestAnApplicationsMessageIsNoRun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.job = func(at string) error {
			if at == "Dec31 00:00" {
				return outbox.Permanent(errTest)
			}
			return nil
		}
		f.start(f.config("* * * * *"))
		time.Sleep(70 * time.Second)
		rerun := schedules.Run{Topic: "cleanup", At: time.Date(1999, 12, 31, 0, 0, 0, 0, time.UTC)}.Message() // it gets a new id
		enqueue(t, f.Store, rerun)
		time.Sleep(time.Minute)
		f.wantRuns("00:01, Dec31 00:00")
		f.wantParked(outbox.StateBlocked, 1)
	})
}

func TestARetriedRunDoesNotOverlapAnother(t *testing.T) {
	for name, retryAt := range map[string]time.Duration{"during the next": 130 * time.Second, "just before the next": 110 * time.Second} {
		t.Run(name, func(t *testing.T) {
			withSchedules(t, func(t *testing.T, f *scheduleFixture) {
				var calls atomic.Int64
				f.job = func(string) error {
					if calls.Add(1) == 1 {
						return outbox.Permanent(errTest)
					}
					time.Sleep(20 * time.Second)
					return nil
				}
				f.start(f.config("* * * * *"))
				time.Sleep(retryAt)
				f.retry(outbox.StateFailed)
				time.Sleep(175*time.Second - retryAt)
				if retryAt < 2*time.Minute {
					f.wantRuns("00:01, 00:01, 00:02")
				} else {
					f.wantRuns("00:01, 00:02, 00:01")
				}
			})
		})
	}
}

func TestARunThatCrashesItsProcessEndsAsFailed(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		for range 8 {
			store, dead := &faultyStore{Store: f.Store}, &atomic.Bool{}
			config := f.config("* * * * *")
			config.Store, config.Routes[0].Retry.MaxAttempts = store, 2
			config.Routes[0].Publisher = mortal{&membroker.Publisher{Broker: membroker.New(), Before: func(context.Context, outbox.Message) error {
				store.die()
				dead.Store(true)
				return outbox.Unavailable(errAway)
			}}, dead}
			stop := f.start(config)
			time.Sleep(70 * time.Second)
			stop()
		}
		first := f.Parked("cleanup")[0]
		if first.State != outbox.StateFailed || !strings.Contains(string(first.Message.Payload), "00:01:00") {
			t.Errorf("the run %s is %s", first.Message.Payload, first.State)
		}
	})
}

func TestARetriedRunOutlastsACancelledCall(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		var calls atomic.Int64
		config := f.config("1,2 * * * *")
		config.Routes[0].Publisher = cancellable{func(ctx context.Context, m outbox.Message) error {
			err := f.handle(ctx, nil, m)
			switch calls.Add(1) {
			case 1:
				return outbox.Permanent(errTest)
			case 3:
				<-ctx.Done()
				return outbox.Unavailable(ctx.Err())
			}
			return err
		}}
		config.Drain = time.Second
		stop := f.start(config)
		time.Sleep(150 * time.Second)
		f.retry(outbox.StateFailed)
		time.Sleep(5 * time.Second)
		stop()
		f.start(config)
		time.Sleep(time.Minute)
		f.wantRuns("00:01, 00:02, 00:01, 00:01")
	})
}

func TestARunWhoseLeftCallHasNoResultHasBegun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		var calls atomic.Int64
		config := f.config("1,2 * * * *")
		config.Routes[0].Publisher = cancellable{func(ctx context.Context, m outbox.Message) error {
			err := f.handle(ctx, nil, m)
			if calls.Add(1) == 1 {
				<-ctx.Done()
				return outbox.Unavailable(ctx.Err())
			}
			return err
		}}
		config.Drain = time.Minute
		stop := f.start(config)
		time.Sleep(90 * time.Second)
		f.start(config)
		time.Sleep(time.Second)
		stop()
		time.Sleep(time.Minute)
		f.wantRuns("00:01, 00:01, 00:02")
	})
}

// cancellable is like a webhook with a long timeout.
type cancellable struct {
	send func(context.Context, outbox.Message) error
}

func (c cancellable) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return []outbox.Result{{Err: c.send(ctx, msgs[0])}}
}

func (cancellable) CallLimits(concurrency int) (int, time.Duration) { return concurrency, time.Hour }
