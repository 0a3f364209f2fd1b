package relay

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

const (
	retryInitial = 100 * time.Millisecond
	// retryMax is the longest wait between two tries. Together with a try that takes 5 s,
	// messages flow again within 10 s after the store is back.
	retryMax       = 4 * time.Second
	acquireTimeout = 30 * time.Second
	// mostAsking is the maximum number of routes and shards that ask the store at the same
	// time. With thousands of them, the requests for new leases would delay the renewing of
	// leases. With only a few, the store could not take them in batches.
	mostAsking = 256
)

// pauseAfter returns the wait after the given number of failures in a row.
func pauseAfter(failures int) time.Duration {
	return backoff.Jittered(min(retryInitial<<min(failures-1, 10), retryMax))
}

// storeBackoff protects a store that is away from too many requests. While the store fails,
// only one caller at a time asks it, and the wait between requests grows. This holds for
// any number of routes and shards.
type storeBackoff struct {
	turn chan struct{} // of capacity one; holds a value while a caller asks a failing store
	room chan struct{} // of capacity mostAsking; holds a value for each caller that asks the store

	mu       sync.Mutex
	failures int       // in a row
	until    time.Time // no request before this time
	total    uint64    // all failures
}

func (g *storeBackoff) open() {
	g.turn, g.room = make(chan struct{}, 1), make(chan struct{}, mostAsking)
}

// do calls f, which asks the store. ErrHeld counts as success, because the store has
// answered.
func (g *storeBackoff) do(ctx context.Context, f func() error) error {
	select {
	case g.room <- struct{}{}:
		defer func() { <-g.room }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if g.away() {
		select {
		case g.turn <- struct{}{}:
			defer func() { <-g.turn }()
		case <-ctx.Done():
			return ctx.Err()
		}
		// The caller before this one may have found that the store works again.
		g.mu.Lock()
		wait := time.Until(g.until)
		if g.failures == 0 {
			wait = 0
		}
		g.mu.Unlock()
		if wait > 0 && !backoff.Pause(ctx, wait) {
			return ctx.Err()
		}
	}
	err := f()
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	switch {
	case err == nil || errors.Is(err, ErrHeld):
		g.failures = 0
	case ctx.Err() != nil: // this error says nothing about the store
	default:
		g.total++
		// Calls that ran at the same time and failed together count as one failure.
		if g.failures == 0 || !now.Before(g.until) {
			g.failures++
			g.until = now.Add(pauseAfter(g.failures))
		}
	}
	return err
}

func (g *storeBackoff) away() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.failures > 0
}

func (g *storeBackoff) count() uint64 {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.total
}
