package conformance

import (
	"context"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/wrap"
	"github.com/postrider/postrider/outbox"
)

// publishSlowly publishes to a broker that answers late. A late answer is no error, and no reason to
// send a message again. A publisher with a limit on calls gets more calls than it allows.
func publishSlowly(r *brokerRig) {
	if r.Slow == nil {
		return // the broker cannot be made slow
	}
	late := time.Duration(testsize.Pick(100, 4000)) * time.Millisecond // the client of Redis waits 5 s
	calls, each := 2, 5
	if limiter, ok := wrap.As[outbox.CallLimiter](r.Publisher); ok {
		places, _ := limiter.CallLimits(calls)
		calls, each = 3*places, 1
	}
	all := r.texts(1 + calls*each)
	r.send(all[0]) // opens the connections and looks up the names
	began := time.Now()
	end := r.Slow(late)
	ctx, cancel := context.WithTimeout(r.t.Context(), 2*brokerPatience)
	defer cancel()
	var running sync.WaitGroup
	for call := range calls {
		running.Go(func() {
			for _, result := range r.Publisher.Publish(ctx, all[1+call*each:][:each]) {
				if result.Err != nil {
					r.t.Errorf("call %d, after %v: %v", call, time.Since(began), result.Err)
				}
			}
		})
	}
	running.Wait()
	took := time.Since(began)
	end()
	if r.t.Failed() {
		return
	}
	if took < late {
		r.t.Fatalf("Publish returned after %v, but the broker needs %v for an answer", took, late)
	}
	c := r.consume(nil)
	r.nothingLeft()
	exactlyOnce(r.t, all, c)
}
