package relay_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/outbox"
)

func TestDeniedKeyWaits(t *testing.T) {
	for _, c := range []struct {
		attempts int
		stopped  time.Duration
		counts   bool
	}{{0, time.Hour, false}, {0, 24 * time.Hour, true}, {defaults.MaxAttempts, time.Hour, true}} {
		withNeighbour(t, fmt.Sprint(c), func(n *neighbourhood) {
			n.route.Retry.MaxAttempts = c.attempts
			n.noisy = func(context.Context, outbox.Message) error {
				return outbox.Ambiguous(outbox.Refused(contract.Denied(errors.New("403"))))
			}
			n.burst(3, ofKey("denied"))
			for _, seconds := range []int{10, 900} {
				n.start()
				for range seconds {
					n.burst(1, isQuiet)
					time.Sleep(time.Second)
				}
				if troubles := n.report().Troubles; seconds > 10 && !c.counts && (len(troubles) != 1 || !troubles[0].Alarm || n.stats().Alarm) {
					n.Errorf("only the report should have an alarm: %+v", troubles)
				}
				_ = n.stop()
				time.Sleep(c.stopped)
			}
			if s := n.stats(); (s.Failed > 0) != (c.attempts > 0) || (s.Retried > 0) != c.counts {
				n.Fatalf("%+v", s)
			}
			if c.counts {
				return
			}
			if p := n.store.Parked("orders")[0]; p.State != outbox.StatePending || p.Error != "403" {
				n.Errorf("an operator sees %+v", p)
			}
			n.noisy = nil
			n.start()
			n.wantAllAfter(time.Second)
		})
	}
}
