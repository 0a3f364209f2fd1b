package relay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/relay/internal/admission"
)

// A handler's call may take minutes and ignore its cancellation, so a rebalance never cancels one. The route gives
// a surplus shard up only at a moment when no call of it runs. To get there, it starts no calls on the shard
// while the running ones are short. A shard with a long call is served as usual.

// handoverTick is how often a route with surplus shards looks at their calls.
const handoverTick = 100 * time.Millisecond

// shortCall is the longest time for which a running call keeps the other keys of its shard waiting,
// in a rebalance or a stop.
func (r *Relay) shortCall() time.Duration { return min(2*time.Second, r.config.Lease/4) }

// handOverLoop gives up surplus shards until ctx ends.
func (r *route) handOverLoop(ctx context.Context) {
	for {
		select {
		case <-r.share.excess:
		case <-ctx.Done():
			return
		}
		for r.handOver() && backoff.Pause(ctx, handoverTick) {
		}
	}
}

// shardLoad describes the running calls of a worker.
type shardLoad struct {
	w       *worker
	calls   int
	longest time.Duration
}

// handOver takes the next step towards the route's quota. It reports whether there were surplus shards.
func (r *route) handOver() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, surplus := time.Now(), r.share.surplus()
	saturated := r.isSaturated(now)
	for i, load := range r.easiestFirst(now) {
		w := load.w
		endsSoon := load.longest < r.relay.shortCall()
		isWorthWaiting := saturated && !r.isHung(load)
		w.closing = i < surplus && (endsSoon || isWorthWaiting)
		if !w.closing {
			w.kick()
		} else if load.calls == 0 {
			r.share.release(w.shard)
		}
	}
	return surplus > 0
}

// easiestFirst returns the workers in the order in which they are likely to fall idle. Among equals, the shard
// that was taken last comes first.
func (r *route) easiestFirst(now time.Time) (loads []shardLoad) {
	for _, w := range slices.Backward(r.workers) {
		if w.ctx.Err() != nil {
			continue
		}
		load := shardLoad{w: w}
		for _, c := range w.runningCalls() {
			load.calls++
			load.longest = max(load.longest, now.Sub(c.began))
		}
		loads = append(loads, load)
	}
	effort := func(load shardLoad) int {
		switch {
		case load.longest < r.relay.shortCall():
			return min(load.calls, 1)
		case r.isHung(load):
			return r.Concurrency + 2
		}
		return load.calls + 1
	}
	slices.SortStableFunc(loads, func(a, b shardLoad) int { return cmp.Compare(effort(a), effort(b)) })
	return loads
}

func (r *route) isHung(load shardLoad) bool {
	return load.longest > admission.HungAfter*r.relay.config.Lease
}

// isSaturated reports whether no call is free, and at least half are long. Messages then wait for long calls in any
// case, and no shard would ever fall idle by itself.
func (r *route) isSaturated(now time.Time) bool {
	long := 0
	for _, w := range r.workers {
		for c := range w.succession.own {
			if now.Sub(c.began) >= r.relay.shortCall() && !c.overdue.replaced {
				long++
			}
		}
	}
	return r.freeCalls() <= 0 && 2*long >= r.Concurrency
}
