package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func TestHotKeyDelaysNoOther(t *testing.T) {
	testsize.Slow(t)
	withNeighbour(t, "nothing is written", func(n *neighbourhood) {
		n.burst(2000, ofKey("hot"))
		n.start()
		time.Sleep(time.Second)
		n.wantQuietWithin(2 * receiverTime)
		n.wantAllAfter(1900 * receiverTime)
		n.wantParking(false)
	})
	withNeighbour(t, "large messages", func(n *neighbourhood) {
		n.config.Limits.InFlightBytes = 200 << 10
		n.burst(300, ofKey("hot"), func(m *outbox.Message) { m.Headers = map[string]string{"h": strings.Repeat("x", 4<<10)} })
		n.start()
		time.Sleep(time.Second)
		n.wantQuietWithin(2 * receiverTime)
		n.wantAllAfter(200 * receiverTime)
	})
	withNeighbour(t, "scheduled", func(n *neighbourhood) {
		n.burst(1000, ofKey("hot"), inASecond)
		n.start()
		time.Sleep(2 * time.Second)
		n.wantQuietWithin(2 * receiverTime)
		n.wantAllAfter(1000 * receiverTime)
	})
	withNeighbour(t, "scheduled behind deferred", func(n *neighbourhood) {
		n.burst(800, ofKey("hot"))
		n.burst(800, ofKey("hot"), inASecond)
		n.start()
		time.Sleep(3 * time.Second)
		n.wantQuietWithin(2 * receiverTime)
		n.wantAllAfter(1600 * receiverTime)
	})
	withNeighbour(t, "a store that cannot reload", func(n *neighbourhood) {
		n.config.Store = &faultyStore{Store: n.store}
		n.burst(1000, ofKey("hot"))
		n.start()
		time.Sleep(time.Second)
		n.wantQuietWithin(2 * receiverTime)
		n.wantAllAfter(1000 * receiverTime)
	})
	withNeighbour(t, "scattered messages are parked", func(n *neighbourhood) {
		for range 1500 {
			n.burst(1, ofKey("hot"))
			n.burst(2)
		}
		n.start()
		time.Sleep(6 * time.Second)
		n.wantQuietWithin(2 * receiverTime)
		n.wantParking(true)
		n.wantAllAfter(1300 * receiverTime)
	})
	withNeighbour(t, "a single run", func(n *neighbourhood) {
		for i := range 5 {
			n.burst(500, ofKey(fmt.Sprint("hot", i)))
		}
		r, err := relay.New(n.config)
		if err != nil {
			n.Fatal(err)
		}
		began := time.Now()
		result, err := r.RunOnce(n.Context())
		if took := time.Since(began); err != nil || result.Sent != 2500 || result.More || took > 600*receiverTime {
			n.Errorf("%+v after %v: %v", result, took, err)
		}
	})
}

func TestBacklogAtFullSpeedIsNotParked(t *testing.T) {
	withNeighbour(t, "many keys", func(n *neighbourhood) {
		n.burst(3200, func(m *outbox.Message) { m.Key = fmt.Sprint(n.enqueued % 100) })
		n.start()
		n.wantAllAfter(210 * receiverTime)
		n.wantParking(false)
	})
}

func TestExplicitParkedPendingBinds(t *testing.T) {
	withNeighbour(t, "hot key", func(n *neighbourhood) {
		var logged lines
		n.config.Limits.ParkedPending, n.config.Logger = 500, slog.New(slog.NewTextHandler(&logged, nil))
		n.burst(2000, ofKey("hot"))
		n.start()
		time.Sleep(2 * time.Second)
		if s := n.stats(); len(logged.with("stops reading")) != 1 || s.Received-s.Sent > 500+400 {
			n.Errorf("the route should have stopped reading: %+v", s)
		}
		if !n.stats().ReadingStopped.IsZero() {
			n.Error("a backlog that flows must not fail the readiness check")
		}
		if n.wantAllAfter(2000 * receiverTime); len(logged.with("reads again")) != 1 {
			n.Error("the limit is still reported")
		}
	})
}

func TestRefusedBurstDelaysNoOther(t *testing.T) {
	testsize.Slow(t)
	refuse := func(context.Context, outbox.Message) error { return errGateway }
	for _, bad := range []int{200, 5000} {
		withNeighbour(t, fmt.Sprint(bad), func(n *neighbourhood) {
			n.noisy = refuse
			n.burst(bad)
			n.start()
			time.Sleep(10 * time.Second)
			for range 5 {
				n.wantQuietWithin(3 * receiverTime)
			}
		})
	}
	for _, keyless := range []bool{false, true} {
		withNeighbour(t, fmt.Sprint("the good ones are deferred too, keyless: ", keyless), func(n *neighbourhood) {
			key := func(m *outbox.Message) {
				if keyless {
					m.Key = ""
				}
			}
			n.noisy, n.config.Limits.InFlightMessages = refuse, 100
			n.burst(2000, key)
			time.Sleep(time.Second)
			n.burst(70, key, isQuiet)
			n.start()
			time.Sleep(40 * time.Second)
			if s := n.stats(); s.Sent != 70 {
				n.Errorf("%+v", s)
			}
		})
	}
	withNeighbour(t, "timeouts", func(n *neighbourhood) {
		n.noisy = func(ctx context.Context, _ outbox.Message) error { <-ctx.Done(); return outbox.TimedOut(ctx.Err()) }
		n.burst(50)
		n.start()
		time.Sleep(16 * time.Second) // the first calls must time out
		for range 20 {
			n.wantQuietWithin(2 * receiverTime)
		}
	})
	withNeighbour(t, "a single run", func(n *neighbourhood) {
		n.noisy = refuse
		n.burst(200)
		time.Sleep(time.Second)
		n.burst(40, isQuiet)
		if result, _, _ := runOnce(n.T, n.store, *n.route); result.Sent != 40 {
			n.Errorf("%+v", result)
		}
	})
	withNeighbour(t, "a real outage gets few requests", func(n *neighbourhood) {
		end := time.Now().Add(2 * time.Minute)
		n.noisy = func(context.Context, outbox.Message) error {
			if time.Now().Before(end) {
				return errGateway
			}
			return nil
		}
		n.start()
		for time.Now().Before(end) {
			n.burst(2)
			time.Sleep(100 * time.Millisecond)
		}
		if calls := n.calls.Load(); calls > 100 {
			n.Errorf("%d requests in two minutes", calls)
		}
		if n.wantAllAfter(17 * time.Second); n.stats().Retried > 0 {
			n.Errorf("attempts were spent: %+v", n.stats())
		}
	})
}

func TestRetriesLeaveRateForOthers(t *testing.T) {
	withNeighbour(t, "rate", func(n *neighbourhood) {
		n.route.Rate, n.route.Retry.MaxAttempts, n.route.Retry.Max = 50, 100, time.Second
		n.noisy = func(context.Context, outbox.Message) error { return errAway }
		n.burst(200)
		n.start()
		time.Sleep(10 * time.Second)
		n.wantQuietWithin(5 * receiverTime)
	})
}

func TestBacklogFlowsAfterTwoCrashes(t *testing.T) {
	withNeighbour(t, "many keys", func(n *neighbourhood) {
		n.config.Limits.InFlightMessages, n.config.Lease = 0, time.Second
		n.burst(5000)
		for range 2 {
			store := &faultyStore{Store: n.store}
			n.config.Store = store
			n.start()
			time.Sleep(500 * time.Millisecond)
			store.die()
			_ = n.stop()
			time.Sleep(2 * time.Second)
		}
		n.config.Store = n.store
		n.start()
		time.Sleep(5 * time.Second)
		if s := n.stats(); s.Sent < 2000 {
			n.Errorf("%d messages were sent in five seconds", s.Sent)
		}
	})
}
