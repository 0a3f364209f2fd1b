package relay

import (
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

func TestCallClock(t *testing.T) {
	const s = time.Second
	zero := time.Now()
	for name, c := range map[string]struct {
		renewed, leave, now, want time.Duration // since zero; 0: it does not happen
	}{
		"a new lease":                        {want: 14 * s},
		"in the margin":                      {now: 14 * s, want: 0},
		"after the lease":                    {now: 20 * s, want: -6 * s},
		"a renewal gives more time":          {renewed: 75 * s, now: 60 * s, want: 14 * s},
		"a handover ends before the lease":   {renewed: 75 * s, leave: 65 * s, now: 60 * s, want: 5 * s},
		"the lease ends before the handover": {leave: 30 * s, now: 10 * s, want: 4 * s},
	} {
		clock := callClock{margin: s, leaseEnd: zero.Add(15 * s)}
		if c.leave > 0 {
			clock.limitTo(zero.Add(c.leave))
		}
		if c.renewed > 0 {
			clock.renewed(zero.Add(c.renewed))
		}
		if got := clock.timeLeft(zero.Add(c.now)); got != c.want {
			t.Errorf("%s: %v are left, want %v", name, got, c.want)
		}
	}
}

type limited struct {
	outbox.Publisher
	calls   int
	timeout time.Duration
}

func (l limited) CallLimits(int) (int, time.Duration) { return l.calls, l.timeout }

func TestCallRules(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		publisher outbox.Publisher
		timeout   time.Duration
		want      callRules
	}{
		"a broker":                  {struct{ outbox.Publisher }{}, 3 * s, callRules{perMessage: false, concurrency: 8, grace: 3 * s, noTimeout: false}},
		"its own timeout":           {limited{calls: 16, timeout: 30 * s}, 0, callRules{perMessage: true, concurrency: 16, grace: 30 * s, noTimeout: false}},
		"no timeout, and no places": {limited{}, 0, callRules{perMessage: true, concurrency: 1, grace: 10 * s, noTimeout: true, unbounded: true}},
		"the route's timeout wins":  {limited{calls: 2, timeout: 30 * s}, 3 * s, callRules{perMessage: true, concurrency: 2, grace: 3 * s, noTimeout: false}},
	} {
		if got := callRulesOf(&Route{Publisher: c.publisher, Concurrency: 8, PublishTimeout: c.timeout}, resolvePublisher(c.publisher).limiter, 20*s); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
