package contract

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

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
