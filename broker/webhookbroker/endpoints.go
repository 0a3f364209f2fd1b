package webhookbroker

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/postrider/postrider/outbox"
)

// endpoints holds what a Publisher knows of each of its paths. It keeps only those that are in use,
// throttled or stopped, so any number of keys may stand in the path.
type endpoints struct {
	maxCalls int

	mu    sync.Mutex
	known map[string]*endpoint
}

// endpoint is one path. The mutex of endpoints guards all fields but calls.
type endpoint struct {
	calls     chan struct{} // has an element for each running request
	users     int           // requests that run or wait, and timers
	stopped   bool          // by the answer 410
	notBefore time.Time     // by Retry-After
	throttled error         // the answer that had Retry-After
}

// enter waits until the path may get one more request. Call leave when that has ended. The error
// is ctx.Err(), or says why the path gets no request now.
func (all *endpoints) enter(ctx context.Context, path string) (leave func(), err error) {
	var e *endpoint
	all.change(path, func(known *endpoint) { e = known; e.users++ })
	unuse := func() { all.change(path, func(e *endpoint) { e.users-- }) }
	select {
	case e.calls <- struct{}{}:
	case <-ctx.Done():
		unuse()
		return nil, ctx.Err()
	}
	leave = func() { <-e.calls; unuse() }
	all.change(path, func(e *endpoint) { err = e.refusal() })
	if err != nil {
		leave()
		return nil, err
	}
	return leave, nil
}

func (e *endpoint) refusal() error {
	switch {
	case e.stopped:
		return outbox.Permanent(errGone)
	case time.Now().Before(e.notBefore):
		return outbox.Unavailable(fmt.Errorf("not sent before %s: %w", e.notBefore.UTC().Format(time.RFC3339), e.throttled))
	}
	return nil
}

func (all *endpoints) stop(path string) {
	all.change(path, func(e *endpoint) { e.stopped = true })
}

func (all *endpoints) reopen(path string) {
	all.change(path, func(e *endpoint) { e.stopped = false })
}

// throttle keeps requests from a path for some time.
func (all *endpoints) throttle(path string, wait time.Duration, answer error) {
	all.change(path, func(e *endpoint) {
		if until := time.Now().Add(wait); until.After(e.notBefore) {
			e.notBefore, e.throttled = until, answer
			e.users++
			time.AfterFunc(wait, func() { all.change(path, func(e *endpoint) { e.users-- }) })
		}
	})
}

// change calls f under the mutex. Afterwards it forgets the endpoint if there is nothing to know.
func (all *endpoints) change(path string, f func(*endpoint)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	e := all.known[path]
	if e == nil {
		e = &endpoint{calls: make(chan struct{}, all.maxCalls)}
		all.known[path] = e
	}
	if f(e); e.users == 0 && !e.stopped {
		delete(all.known, path)
	}
}
