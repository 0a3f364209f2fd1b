package pacing

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

const (
	firstStorePause = 100 * time.Millisecond
	// MaxStorePause is the longest wait between two tries. Together with a try that takes 5 s,
	// messages flow again within 10 s after the store is back.
	MaxStorePause = 4 * time.Second
	// maxDoublings is enough to reach MaxStorePause, and keeps the shift from overflowing.
	maxDoublings = 10
	// mostAsking is the maximum number of routes and shards that call the store at the same time. With thousands of
	// them, the requests for new leases would delay the renewal of leases. With only a few, the store could not batch
	// them.
	mostAsking = 256
)

// StorePause returns the wait after the given number of failures in a row, which is at least one.
func StorePause(failures int) time.Duration {
	doublings := min(failures-1, maxDoublings)
	return backoff.Jittered(min(firstStorePause<<doublings, MaxStorePause))
}

// StoreBackoff protects an unavailable store from too many requests. While the store fails, only one caller at a time
// calls it, and the wait between requests grows. This holds for any number of routes and shards. It is safe for
// concurrent use.
type StoreBackoff struct {
	answer error         // an error that counts as a success, because the store has answered
	turn   chan struct{} // of capacity one; holds a value while a caller asks a failing store
	asking chan struct{} // of capacity mostAsking; holds a value for each caller that asks the store

	mu       sync.Mutex
	failures int       // in a row
	until    time.Time // no request before this time
	total    uint64    // all failures
}

// NewStoreBackoff returns a StoreBackoff for a store that works. An error that matches answer counts
// as a success, because the store has answered.
func NewStoreBackoff(answer error) *StoreBackoff {
	return &StoreBackoff{
		answer: answer,
		turn:   make(chan struct{}, 1),
		asking: make(chan struct{}, mostAsking),
	}
}

// Do calls ask when it is the caller's turn, and returns its error. If ctx ends before, it returns
// the error of ctx.
func (b *StoreBackoff) Do(ctx context.Context, ask func() error) error {
	select {
	case b.asking <- struct{}{}:
		defer func() { <-b.asking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if b.Unavailable() {
		select {
		case b.turn <- struct{}{}:
			defer func() { <-b.turn }()
		case <-ctx.Done():
			return ctx.Err()
		}
		// The previous holder of the turn may have found that the store works again.
		if wait := b.pauseLeft(); wait > 0 {
			waited := backoff.Pause(ctx, wait)
			if !waited {
				return ctx.Err()
			}
		}
	}
	err := ask()
	b.note(ctx, err)
	return err
}

// pauseLeft returns the time until the next request. It is not positive if one may begin now.
func (b *StoreBackoff) pauseLeft() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failures == 0 {
		return 0
	}
	return time.Until(b.until)
}

// note records the result of a request. A success ends the backoff, and a failure may lengthen it.
func (b *StoreBackoff) note(ctx context.Context, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	switch {
	case err == nil || errors.Is(err, b.answer):
		b.failures = 0
	case ctx.Err() != nil: // this error says nothing about the store
	default:
		b.total++
		// Calls that ran at the same time and failed together count as one failure.
		if b.failures == 0 || !now.Before(b.until) {
			b.failures++
			b.until = now.Add(StorePause(b.failures))
		}
	}
}

// Answered records that the store has answered a request outside Do. It ends the backoff if no caller is in Do and
// the last pause has been over for MaxStorePause. Otherwise a failure could be reported forever, because a relay
// whose share is empty or paused makes no further request through Do.
func (b *StoreBackoff) Answered() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.asking) == 0 && time.Since(b.until) > MaxStorePause {
		b.failures = 0
	}
}

// Unavailable reports whether the latest request has failed.
func (b *StoreBackoff) Unavailable() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.failures > 0
}

// Failures returns the total number of failed requests.
func (b *StoreBackoff) Failures() uint64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.total
}
