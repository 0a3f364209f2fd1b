package relay

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// watchEvery is the longest time between two looks at the clock of a running call. A timer alone
// would miss that the machine has slept.
const watchEvery = 250 * time.Millisecond

const lapsedError = "the relay cancelled the call: it could not renew its lease in time, and the message is delivered again"

// callRules say how a route calls its publisher. They never change.
type callRules struct {
	// perMessage means that the publisher is an outbox.CallLimiter. Each message or handler's batch has its
	// own call, and a call may take longer than a lease.
	perMessage  bool
	concurrency int           // calls to one destination at a time
	grace       time.Duration // how long a stop or a handover waits for a running call
	noTimeout   bool          // a call has no time limit, so a discard cancels it

	unbounded bool // no timeout bounds a call, so a handover never cancels one
	batchSize int  // of a handler; see contract.Inbox
}

// callRulesOf returns the rules of a route whose defaults are filled in. limiter may be nil.
func callRulesOf(r *Route, limiter outbox.CallLimiter, lease time.Duration) callRules {
	if limiter == nil {
		return callRules{concurrency: r.Concurrency, grace: r.PublishTimeout}
	}
	calls, timeout := limiter.CallLimits(r.Concurrency)
	rules := callRules{perMessage: true, concurrency: max(calls, 1), grace: r.PublishTimeout, noTimeout: timeout == 0 && r.PublishTimeout == 0}
	rules.unbounded = timeout == 0
	orDefault(&rules.grace, max(timeout, lease/2))
	return rules
}

// graceTime returns how long running calls may continue after a pause, or a handover that waits for them, has begun.
func (r *route) graceTime() time.Duration {
	drain := r.relay.explicit.drain
	return max(r.rules.grace, drain-recordingTime(drain))
}

// limitCallsWhilePaused limits the time of running calls while the route is paused, and only then.
func (r *route) limitCallsWhilePaused(clock *callClock) {
	_, paused := r.share.state()
	switch {
	case !paused:
		clock.limitTo(time.Time{})
	case clock.graceEnd.IsZero():
		clock.limitTo(time.Now().Add(r.graceTime()))
	}
}

// callClock says how long the running calls of one lease may go on. It does no I/O and has no lock.
type callClock struct {
	margin   time.Duration // unused time at the end of the lease
	leaseEnd time.Time     // by the last renewal that succeeded
	graceEnd time.Time     // zero: the relay keeps the shard
}

// renewed notes that the lease now lasts until end.
func (c *callClock) renewed(end time.Time) { c.leaseEnd = end }

// limitTo notes that the relay gives the shard up. Renewals no longer let calls go on after end.
func (c *callClock) limitTo(end time.Time) { c.graceEnd = end }

// timeLeft returns the time after which calls must be cancelled, unless the lease is renewed before.
func (c *callClock) timeLeft(now time.Time) time.Duration {
	left := untilByBothClocks(c.leaseEnd, now) - c.margin
	if !c.graceEnd.IsZero() {
		left = min(left, c.graceEnd.Sub(now))
	}
	return left
}

// lapsed reports whether the lease has no time left for calls.
func (c *callClock) lapsed(now time.Time) bool { return untilByBothClocks(c.leaseEnd, now) <= c.margin }

// untilByBothClocks returns the time until end on the monotonic clock or on the wall clock,
// whichever is shorter. They differ after the machine has slept.
func untilByBothClocks(end, now time.Time) time.Duration {
	return min(end.Sub(now), end.Round(0).Sub(now.Round(0)))
}

// newContext returns the context of a call that begins now. left is the result of publishTime.
// Call end when Publish has returned: it notes in the call how its time went.
func (c *call) newContext(msgs []outbox.Message, left time.Duration) (ctx context.Context, end func()) {
	w := c.queue.w
	r := w.r
	if !r.rules.perMessage {
		ctx, cancel := context.WithTimeout(r.relay.publishing, left)
		return ctx, func() {
			c.late = ctx.Err() != nil
			c.cut = left < r.PublishTimeout || ctx.Err() == context.Canceled
			cancel()
		}
	}
	ctx = contract.WithStepTimeout(r.relay.publishing, r.relay.config.Lease/2)
	ctx = contract.WithStepCounter(ctx, w.succession.steps)
	var cancel context.CancelFunc
	if r.PublishTimeout > 0 {
		ctx, cancel = context.WithTimeout(ctx, r.PublishTimeout)
	} else {
		ctx, cancel = context.WithCancel(ctx)
	}
	ctx = c.reserved.inContext(ctx)
	watch := c.watch(ctx, msgs, cancel, left)
	return ctx, func() {
		c.late = ctx.Err() != nil
		c.cut = ctx.Err() == context.Canceled
		c.withdrawn = c.cut
		cancel()
		watch.Stop()
	}
}

// watch cancels a call when the worker's clock has no time left. It needs nothing from the
// store, so it also works while a renewal hangs.
func (c *call) watch(ctx context.Context, msgs []outbox.Message, cancel func(), left time.Duration) (watch *time.Timer) {
	w := c.queue.w
	log := w.callLogger(msgs)
	began := time.Now()
	told := ""
	warn := func(text, fix string) {
		log().Warn(text, "running", time.Since(began).Round(time.Second), "fix", fix)
	}
	watch = time.AfterFunc(time.Hour, func() {
		if ctx.Err() != nil {
			return
		}
		w.r.mu.Lock()
		now, clock := time.Now(), c.clock()
		left, lapsed := clock.timeLeft(now), clock.lapsed(now)
		discarded := (w.r.rules.noTimeout && w.hasDiscarded(c)) || c.holder().succession.inherited[c].cancel || c.lostRow
		c.lapsed = lapsed
		w.r.mu.Unlock()
		if left <= 0 || discarded {
			if lapsed {
				w.r.throttle(c) // before the first call ends, because it counts them
			}
			if cancel(); lapsed {
				warn(lapsedError, "check that the database is reachable and has free connections, or raise lease")
			}
			return
		}
		if text, fix := describeLongCall(contract.ProgressOf(ctx), len(msgs), began, now); text != "" && text != told && w.r.mayWarnOfCall(now) {
			told = text
			defer warn(text, fix) // last, because a log may block
		}
		watch.Reset(min(left, watchEvery))
	})
	watch.Reset(min(left, watchEvery)) // only now, because the function above reads watch
	return watch
}

// clock returns the clock of the lease that covers the call. The caller holds the route's mutex.
func (c *call) clock() *callClock {
	if c.left != nil {
		return &c.left.clock
	}
	return &c.holder().clock
}

// timeLeftFor returns how long a call may go on, unless its lease is renewed.
func (r *route) timeLeftFor(c *call) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	return c.clock().timeLeft(time.Now())
}

// timeLeft returns how long the worker's calls may go on, unless the lease is renewed.
func (w *worker) timeLeft() time.Duration {
	w.r.mu.Lock()
	defer w.r.mu.Unlock()
	return w.succession.currentWorker().clock.timeLeft(time.Now())
}

// publishTime returns how long a Publish call that begins now may take if the lease is not
// renewed. It must end a little before the lease does.
func (r *route) publishTime(deadline, now time.Time) time.Duration {
	left := untilByBothClocks(deadline, now) - leaseMargin(r.relay.config.Lease)
	if r.PublishTimeout == 0 {
		return left
	}
	return min(left, r.PublishTimeout)
}
