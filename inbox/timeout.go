package inbox

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/postrider/postrider/outbox"
)

// Timeout returns a Middleware that cancels the handler's context after d.
//
// In a consumer it still waits for the handler to return, because the work of a handler that
// ignores its context cannot be undone. If a late handler returns no error, the message is done.
//
// In Inbox.Publisher, the wait for a database connection does not count, and a handler that ignores
// its context is abandoned. There it replaces the default of 10 minutes, which NoTimeout turns off.
func Timeout(d time.Duration) Middleware {
	if d == NoTimeout {
		return withoutDefaultTimeout
	}
	return timeoutWithCause(d, tookLongerThan(d))
}

func timeoutWithCause(d time.Duration, tooLong error) Middleware {
	return func(handle Handler) Handler {
		return func(ctx context.Context, m outbox.Message) error {
			ctx, cancel := withTimeout(ctx, d, tooLong)
			defer cancel()
			err := handle(ctx, m)
			cause := context.Cause(ctx)
			if errors.Is(err, context.DeadlineExceeded) && errors.Is(cause, context.DeadlineExceeded) && !errors.Is(err, cause) {
				return fmt.Errorf("%w (%w)", cause, err)
			}
			return err
		}
	}
}

// longestPause limits the wait for a connection under a shorter timeout, because the connection may be
// dead. The message then spends no attempt.
const longestPause = time.Minute

var errNoConnection = fmt.Errorf("the handler got no database connection in time: %w", context.DeadlineExceeded)

// withTimeout is context.WithTimeoutCause. Around the handler of a Publisher, its clock can be paused.
func withTimeout(parent context.Context, d time.Duration, cause error) (context.Context, context.CancelFunc) {
	c := callOf(parent)
	if c == nil || c.inEffect.Load() {
		return context.WithTimeoutCause(parent, d, cause)
	}
	t := &pausableTimeout{outer: timeoutOf(parent), parent: parent, cause: cause, deadline: time.Now().Add(d)}
	t.Context, t.cancel = context.WithCancelCause(parent)
	signal, cancelSignal := context.WithCancel(t.Context)
	t.signal = signal
	t.timer = time.AfterFunc(d, t.expire)
	deadline, _ := t.Deadline()
	c.progress.SetDeadline(deadline)
	return t, func() {
		t.timer.Stop()
		t.cancel(nil)
		cancelSignal()
	}
}

// pausableTimeout is a context whose deadline moves by the time for which it is paused.
type pausableTimeout struct {
	context.Context // has the cause
	cancel          context.CancelCauseFunc
	// signal ends with Context. Because Done returns another channel than that of Context, package context
	// gives derived contexts the result of Err, and not context.Canceled.
	signal context.Context
	parent context.Context
	outer  *pausableTimeout // of an earlier Timeout; may be nil
	cause  error
	timer  *time.Timer

	mu       sync.Mutex
	deadline time.Time
	paused   bool
	left     time.Duration // while it is paused
}

type timeoutKey struct{}

// timeoutOf returns the innermost pausableTimeout, or nil.
func timeoutOf(ctx context.Context) *pausableTimeout {
	t, _ := ctx.Value(timeoutKey{}).(*pausableTimeout)
	return t
}

func (t *pausableTimeout) Value(key any) any {
	if key == (timeoutKey{}) {
		return t
	}
	return t.Context.Value(key)
}

func (t *pausableTimeout) Done() <-chan struct{} { return t.signal.Done() }

// AfterFunc spares each derived context a goroutine; see context.AfterFunc.
func (t *pausableTimeout) AfterFunc(f func()) (stop func() bool) {
	return context.AfterFunc(t.signal, f)
}

func (t *pausableTimeout) Err() error {
	err := t.signal.Err()
	if err != nil && errors.Is(context.Cause(t.signal), context.DeadlineExceeded) {
		return context.DeadlineExceeded
	}
	return err
}

func (t *pausableTimeout) Deadline() (time.Time, bool) {
	t.mu.Lock()
	own := t.deadline
	t.mu.Unlock()
	if earlier, ok := t.parent.Deadline(); ok && earlier.Before(own) {
		return earlier, true
	}
	return own, true
}

func (t *pausableTimeout) expire() {
	t.mu.Lock()
	cause := t.cause
	if t.paused {
		cause = errNoConnection
	}
	t.mu.Unlock()
	t.cancel(cause)
}

// pause stops this clock and the outer ones, unless they have run out. t may be nil.
func (t *pausableTimeout) pause() {
	if t == nil {
		return
	}
	t.outer.pause()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paused || !t.timer.Stop() {
		return
	}
	t.paused, t.left = true, time.Until(t.deadline)
	t.runFor(max(t.left, longestPause))
}

// resume starts the clocks again, and returns the new deadline.
func (t *pausableTimeout) resume() time.Time {
	if t.outer != nil {
		t.outer.resume()
	}
	t.mu.Lock()
	if t.paused && t.timer.Stop() {
		t.paused = false
		t.runFor(t.left)
	}
	t.mu.Unlock()
	deadline, _ := t.Deadline()
	return deadline
}

func (t *pausableTimeout) runFor(d time.Duration) {
	t.deadline = time.Now().Add(d)
	t.timer.Reset(d)
}

// ranOut reports whether ctx has ended because this clock or an outer one ran out while it was not paused.
// t may be nil.
func (t *pausableTimeout) ranOut(ctx context.Context) bool {
	return t != nil && (errors.Is(context.Cause(ctx), t.cause) || t.outer.ranOut(ctx))
}
