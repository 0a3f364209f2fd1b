package simulation

import (
	"cmp"
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/outbox"
)

// prefetchWait is how long a call may wait for a slot of its handler.
const prefetchWait = 100 * time.Millisecond

// waitedKey is the context key of attempt.waited.
type waitedKey struct{}

// prefetcher lets calls beyond a handler's concurrency wait, as the worker for Node.js does. Unlike that worker, it
// begins with extra calls, and also takes them if the handler is slow. The receiver sees only the calls that get a
// slot, so for the checker the others were not made.
type prefetcher struct {
	*publisher
	slots chan struct{} // each running call has one
	calls atomic.Int64  // that run or wait
	// awaited is how many calls must succeed before it takes extra ones again. As in the worker, the messages that it
	// has given back get an ordinary call meanwhile.
	awaited atomic.Int64
}

// newPrefetcher returns nil if the route gets no extra calls.
func newPrefetcher(p *publisher) *prefetcher {
	s := p.Settings
	takesTurns := s.Concurrency == 1 || s.TenantHeader != "" || s.Rate > 0 || s.TotalRate > 0
	if p.ExtraCalls == 0 || p.BatchSize > 0 || takesTurns {
		return nil
	}
	return &prefetcher{publisher: p, slots: make(chan struct{}, cmp.Or(s.Concurrency, defaults.Concurrency))}
}

func (f *prefetcher) extraCalls() int {
	if f.awaited.Load() > 0 {
		return 0
	}
	return f.ExtraCalls
}

// inSlot calls handle once a slot is free, or gives the message back.
func (f *prefetcher) inSlot(ctx context.Context, m outbox.Message, handle func(context.Context) outbox.Result) (result outbox.Result) {
	called := time.Now()
	f.watchExtraCall(f.calls.Add(1))
	defer f.calls.Add(-1)
	if result.Err = f.takeSlot(ctx, m); result.Err == nil {
		defer func() { <-f.slots }()
		if result.Err = contract.CheckStart(ctx); result.Err == nil {
			result = handle(context.WithValue(ctx, waitedKey{}, time.Since(called)))
		}
	}
	if result.Err == nil && m.Expires.IsZero() {
		f.awaited.Add(-1)
	} else {
		f.awaited.Store(int64(cap(f.slots) + f.ExtraCalls))
	}
	return result
}

func (f *prefetcher) takeSlot(ctx context.Context, m outbox.Message) error {
	select {
	case f.slots <- struct{}{}:
		return nil
	default:
	}
	w := f.p.w
	if m.Expires.IsZero() {
		select {
		case f.slots <- struct{}{}:
			return nil
		case <-ctx.Done():
			f.p.alive()
			return outbox.Unavailable(ctx.Err())
		case <-time.After(w.scale(prefetchWait)):
		}
	}
	f.p.alive() // a frozen process gives it back late
	w.note("GivenBack", true)
	w.locked(func() {
		w.logf("%s gives %s back on %s", f.p.name, w.byID[m.ID], f.Settings.Name)
	})
	return outbox.Unsent(outbox.Unavailable(contract.ErrUnstarted))
}

// watchExtraCall checks the number of calls, including one that begins.
func (f *prefetcher) watchExtraCall(calls int64) {
	w := f.p.w
	w.locked(func() {
		if calls > int64(cap(f.slots)+f.ExtraCalls) && len(f.p.faults) == 0 { // after a fault, it may have abandoned some
			w.exceeded(f.index, "%s has %d calls that run or wait", f.p.name, calls)
		}
	})
}

// generatePrefetch lets some handlers take extra calls. Each gets a backlog shortly before a step of the plan.
func generatePrefetch(r *rand.Rand, p *plan) (backlogs []step) {
	for i := range p.Routes {
		route := &p.Routes[i]
		if route.Mode != handler || r.IntN(3) > 0 {
			continue
		}
		route.ExtraCalls, route.BatchSize = pick(r, 2, 6), 0
		route.Receiver.Placeholder, route.Receiver.Latency = "", pick[time.Duration](r, 60, 150)*time.Millisecond
		s := &route.Settings
		s.Concurrency, s.TenantHeader, s.Rate, s.TotalRate = pick(r, 2, 3), "", 0, 0

		at := max(p.Steps[r.IntN(len(p.Steps))].At-upTo(r, time.Second), 0)
		backlog := load{Name: "prefetched-" + s.Name, Topics: topics[2:], Count: 60, PerTransaction: 60, Keys: pick(r, 10, 60), OwnKeys: true}
		backlogs = append(backlogs, step{at, backlog})
	}
	return backlogs
}
