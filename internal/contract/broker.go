package contract

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// RouteNamer is an optional interface of an outbox.Publisher. Without it, relay.Route.To has no default.
type RouteNamer interface {
	// RouteTo returns the destination as the program postrider stores it, without secrets. A URL without a
	// host means that the publisher does not know it.
	RouteTo() string
}

// QueryOmitter is an optional interface of an outbox.Publisher whose destination is stored without its query.
type QueryOmitter interface {
	// OmitsQuery reports whether the destination has a query.
	OmitsQuery() bool
}

type denied struct{ error }

func (d denied) Unwrap() error { return d.error }

// Denied marks the answers "unauthorized" and "forbidden". The class of err stays. The message waits for
// somebody to fix a credential or a permission before it spends attempts.
func Denied(err error) error { return denied{err} }

// IsDenied reports whether err has the mark of Denied.
func IsDenied(err error) bool {
	_, ok := errors.AsType[denied](err)
	return ok
}

type throttled struct{ error }

func (t throttled) Unwrap() error { return t.error }

// Throttled marks the answer "too many requests". The class of err stays. If the publisher is an
// outbox.CallLimiter, the relay lowers its rate for that destination.
func Throttled(err error) error { return throttled{err} }

// IsThrottled reports whether err has the mark of Throttled.
func IsThrottled(err error) bool {
	_, ok := errors.AsType[throttled](err)
	return ok
}

type (
	stepKey        struct{}
	stepCounterKey struct{}
)

// WithStepCounter returns a context in which StepContext counts the steps that are running.
func WithStepCounter(ctx context.Context, running *atomic.Int32) context.Context {
	return context.WithValue(ctx, stepCounterKey{}, running)
}

// WithStepTimeout returns a context for a Publish call that may have no deadline, because the
// innermost publisher limits its own time. A wrapper's own work gets timeout from StepContext.
// The relay sets it, and package largepayload reads it.
func WithStepTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, stepKey{}, timeout)
}

// StepContext returns the context for what a wrapper does before it publishes, such as an upload.
// Cancel it as soon as that work is done.
func StepContext(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := limitStep(ctx)
	running, ok := ctx.Value(stepCounterKey{}).(*atomic.Int32)
	if !ok {
		return ctx, cancel
	}
	running.Add(1)
	return ctx, sync.OnceFunc(func() {
		cancel()
		running.Add(-1)
	})
}

func limitStep(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout, ok := ctx.Value(stepKey{}).(time.Duration)
	if _, limited := ctx.Deadline(); limited || !ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}

// AckWatcher is called before a consumer acknowledges messages. The consumer calls end with the result.
type AckWatcher func(messages int) (end func(error))

type ackWatcherKey struct{}

// WithAckWatcher returns a context for Consume, so that consumers need no setting for tracing.
// Package tracing sets it.
func WithAckWatcher(ctx context.Context, w AckWatcher) context.Context {
	return context.WithValue(ctx, ackWatcherKey{}, w)
}

// BeginAck calls the watcher of ctx, if it has one.
func BeginAck(ctx context.Context, messages int) (end func(error)) {
	if w, ok := ctx.Value(ackWatcherKey{}).(AckWatcher); ok {
		return w(messages)
	}
	return func(error) {}
}
