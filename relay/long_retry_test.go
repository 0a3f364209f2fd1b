package relay_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// failFor makes every call with the key fail for this long.
func (d *deployment) failFor(length time.Duration, key string) {
	end := time.Now().Add(length)
	d.handle = func(m outbox.Message, _ int) (time.Duration, error) {
		if m.Key == key && time.Now().Before(end) {
			return 20 * time.Millisecond, errTest
		}
		return 0, nil
	}
}

// withIdleDeployment polls and renews rarely, so that hours of fake time are cheap.
func withIdleDeployment(t *testing.T, test func(*deployment)) {
	withDeployment(t, 1, func(d *deployment) {
		d.config.Lease, d.config.MaxPollInterval = time.Minute, time.Second
		d.route.Retry = relay.RetryPolicy{}
		test(d)
	})
}

func TestAnOutageOfAnHourBlocksNoKey(t *testing.T) {
	withIdleDeployment(t, func(d *deployment) {
		d.failFor(time.Hour, "anna")
		old := d.startWorker()
		d.send("anna", "anna", "bob")
		time.Sleep(30 * time.Minute)
		_ = old.stop()
		d.startWorker()
		d.send("anna")
		time.Sleep(2 * time.Hour)
		if parked := parkedAs(d.store); parked != "" {
			t.Errorf("still parked: %s", parked)
		}
		wantInOrder(t, d.committed, d.enqueued)
	})
}

func TestOnlyAFailureThatWouldBlockAKeyIsRetriedForHours(t *testing.T) {
	for _, c := range []struct {
		name, key string
		change    func(*relay.Route)
		attempts  int
	}{
		{"no options", "anna", func(*relay.Route) {}, 25},
		{"no key", "", func(*relay.Route) {}, 10},
		{"release", "anna", func(r *relay.Route) { r.OnFailure = relay.Release }, 10},
		{"no order", "anna", func(r *relay.Route) { r.Order = relay.OrderNone }, 10},
		{"the default attempts, stated", "anna", func(r *relay.Route) { r.Retry.MaxAttempts = 10 }, 10},
		{"a longest wait", "anna", func(r *relay.Route) { r.Retry.Max = 5 * time.Minute }, 10},
	} {
		t.Run(c.name, func(t *testing.T) {
			withIdleDeployment(t, func(d *deployment) {
				c.change(&d.route)
				d.failFor(48*time.Hour, c.key)
				d.startWorker()
				id := d.send(c.key)
				shortest, longest := 6*time.Minute, 11*time.Minute
				if c.attempts == 25 {
					shortest, longest = 10*time.Hour, 16*time.Hour
				}
				time.Sleep(longest)
				calls, parked := d.callsWith(id), d.store.Parked(d.route.Name)
				if len(calls) != c.attempts || parked[0].State != outbox.StateFailed {
					t.Fatalf("after %d calls: %s", len(calls), parkedAs(d.store))
				}
				last := calls[c.attempts-1]
				if took := last.began.Sub(calls[0].began); took < shortest || !last.attempt.Last || calls[c.attempts-2].attempt.Last {
					t.Errorf("the last attempt is %+v, after %v", last.attempt, took)
				}
			})
		})
	}
}

func TestAnOperatorEndsALongRetry(t *testing.T) {
	for action, committed := range map[admin.Action]int{admin.Retry: 2, admin.Release: 1, admin.Discard: 1} {
		t.Run(string(action), func(t *testing.T) {
			withIdleDeployment(t, func(d *deployment) {
				log := &lines{}
				d.config.Logger = slog.New(slog.NewTextHandler(log, nil))
				d.failFor(11*time.Minute, "anna")
				d.startWorker()
				d.send("anna", "anna")
				operator := admin.New(memstore.NewAdmin(d.store))
				heldAfter := func(wait time.Duration) admin.Held {
					time.Sleep(wait)
					status, err := operator.Status(context.Background(), admin.StatusOptions{})
					if err != nil {
						t.Fatal(err)
					}
					return status.Routes[0].HeldByRetries
				}
				const warning = "keep failing their attempts, and block their keys"
				if held := heldAfter(6 * time.Minute); held.Keys != 0 || len(log.with(warning)) != 0 {
					t.Errorf("after 6 minutes: %+v, %q", held, log.with(warning))
				}
				if held := heldAfter(5 * time.Minute); held != (admin.Held{Keys: 1, Messages: 1}) || len(log.with(warning)) != 1 {
					t.Errorf("after 11 minutes: %+v, %q", held, log.with(warning))
				}
				filter := admin.Filter{Route: d.route.Name, States: []outbox.State{outbox.StateRetrying}}
				if result, err := operator.Act(context.Background(), admin.Request{Action: action, Filter: filter}); err != nil || result.Changed != 1 {
					t.Fatalf("%+v, %v", result, err)
				}
				if held := heldAfter(5 * time.Second); held.Keys != 0 {
					t.Errorf("afterwards: %+v", held)
				}
				d.mu.Lock()
				defer d.mu.Unlock()
				if len(d.committed) != committed {
					t.Errorf("%d messages have committed, and these are parked: %s", len(d.committed), parkedAs(d.store))
				}
			})
		})
	}
}
