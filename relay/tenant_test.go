package relay_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

func ofTenant(name string) func(*outbox.Message) {
	return func(m *outbox.Message) { m.Headers = map[string]string{"Tenant": name} }
}

func withTenants(t *testing.T, name string, test func(*neighbourhood)) {
	withNeighbour(t, name, func(n *neighbourhood) {
		n.route.TenantHeader = "tenant"
		test(n)
	})
}

func TestTenantsTakeTurns(t *testing.T) {
	testsize.Slow(t)
	withTenants(t, "an import gets the rest, without writes", func(n *neighbourhood) {
		n.burst(4000, ofTenant("big"))
		n.start()
		time.Sleep(time.Second)
		n.wantQuietWithin(3 * receiverTime)
		n.wantAllAfter(2100 * time.Millisecond)
		n.wantParking(false)
	})
	withTenants(t, "a scheduled campaign", func(n *neighbourhood) {
		n.burst(4000, ofTenant("big"), inASecond)
		n.start()
		time.Sleep(2 * time.Second)
		n.wantQuietWithin(3 * receiverTime)
		n.wantAllAfter(2400 * time.Millisecond)
	})
	withTenants(t, "a hot key inside a backlog", func(n *neighbourhood) {
		n.burst(1000, ofTenant("big"))
		n.burst(1000, ofTenant("big"), ofKey("hot"))
		n.start()
		time.Sleep(3 * time.Second)
		n.wantQuietWithin(2*receiverTime, ofTenant("big"))
		n.wantAllAfter(900 * receiverTime)
	})
	withTenants(t, "the order of a key wins", func(n *neighbourhood) {
		for i := range 3 {
			n.burst(1000, ofTenant(fmt.Sprint(i)), func(m *outbox.Message) { m.Key = fmt.Sprint(n.enqueued * 7 % 900) })
		}
		n.start()
		n.wantAllAfter(4 * time.Second)
	})
	withTenants(t, "interleaved backlogs", func(n *neighbourhood) {
		for range 2000 {
			n.burst(3, ofTenant("big"))
			n.burst(1, ofTenant("medium"))
		}
		n.start()
		time.Sleep(2 * time.Second)
		for range 3 {
			n.wantQuietWithin(3 * receiverTime)
		}
		n.wantAllAfter(2500 * time.Millisecond)
		n.wantParking(true)
	})
	withTenants(t, "a slow tenant does not collect all calls", func(n *neighbourhood) {
		n.noisy = taking(time.Second)
		n.burst(1000, ofTenant("slow"))
		n.burst(1000, isQuiet)
		n.start()
		time.Sleep(4 * time.Second)
		if s := n.stats(); s.Sent < 1000 {
			n.Errorf("%d messages were sent", s.Sent)
		}
	})
	withTenants(t, "a retry passes the snoozes of another tenant", func(n *neighbourhood) {
		due := time.Now().Add(5 * time.Second)
		n.noisy = func(_ context.Context, m outbox.Message) error {
			switch wait := time.Until(due); {
			case wait > 0 && m.Key == "small":
				return outbox.Snooze(wait+time.Second, nil)
			case wait > 0:
				return outbox.Snooze(wait, nil)
			}
			time.Sleep(time.Second)
			return nil
		}
		n.burst(1000, ofTenant("big"))
		n.burst(1, ofKey("small"))
		n.start()
		time.Sleep(12 * time.Second)
		if !slices.Contains(payloads(n.broker.Messages("orders")), "1001") {
			n.Errorf("it still waits: %+v", n.stats())
		}
		n.wantAllAfter(time.Minute)
	})
	withTenants(t, "more tenants than room", func(n *neighbourhood) {
		for i := range 800 {
			n.burst(5, ofTenant(fmt.Sprint(i)))
		}
		n.start()
		n.wantAllAfter(5300 * time.Millisecond)
		n.wantParking(false)
	})
}

func TestReportNamesTheLargestBacklogs(t *testing.T) {
	withTenants(t, "keys and tenants", func(n *neighbourhood) {
		release := make(chan struct{})
		n.noisy = func(context.Context, outbox.Message) error { <-release; return nil }
		n.burst(500, ofTenant("b"), ofKey("hot"))
		n.burst(900, ofTenant("a"))
		n.burst(10, ofTenant("small"))
		n.start()
		time.Sleep(10 * time.Second)
		if got := fmt.Sprint(n.report().Backlogs); got != "[{orders [{hot 500}] [{a 900} {b 500}] tenant false false}]" {
			n.Error(got)
		}
		close(release)
		if n.wantAllAfter(20 * time.Second); len(n.report().Backlogs) > 0 {
			n.Errorf("still reported: %v", n.report().Backlogs)
		}
	})
}

// The trials at the start of each lease are all spent on the backlog.
func TestPoisonBehindADeferredBacklogIsFound(t *testing.T) {
	withTenants(t, "another tenant", func(n *neighbourhood) {
		n.config.Lease, n.route.Retry.MaxAttempts, n.route.Rate = 5*time.Second, 2, 20
		n.burst(3000, ofTenant("big"))
		n.burst(1, ofKey("poison"))
		for range 6 {
			store, died := &faultyStore{Store: n.store}, make(chan struct{}, 10)
			n.config.Store, n.noisy = store, func(_ context.Context, m outbox.Message) error {
				if m.Key == "poison" {
					store.die()
					died <- struct{}{}
				}
				return nil
			}
			n.start()
			select {
			case <-died:
			case <-time.After(30 * time.Second):
			}
			_ = n.stop()
			time.Sleep(6 * time.Second)
		}
		var failed []string
		for _, p := range n.store.Parked("orders") {
			if p.State == outbox.StateFailed {
				failed = append(failed, p.Message.Key)
			}
		}
		if fmt.Sprint(failed) != "[poison]" {
			n.Errorf("failed: %v", failed)
		}
	})
}

func TestMisspelledTenantHeaderIsLogged(t *testing.T) {
	for header, want := range map[string]int{"tenant": 0, "tennant": 1} {
		withNeighbour(t, header, func(n *neighbourhood) {
			var logged lines
			n.route.TenantHeader, n.config.Logger = header, slog.New(slog.NewTextHandler(&logged, nil))
			n.burst(300, ofTenant("a"))
			n.start()
			if n.wantAllAfter(time.Second); len(logged.with("tenant header")) != want {
				n.Errorf("want %d warnings", want)
			}
		})
	}
}
