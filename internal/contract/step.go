package contract

import (
	"context"
	"time"
)

type stepKey struct{}

// WithStepTimeout returns a context for a Publish call that may have no deadline, because the
// innermost publisher limits its own time. A wrapper's own work gets timeout from StepContext.
func WithStepTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, stepKey{}, timeout)
}

// StepContext returns the context for what a wrapper does before it publishes, such as an upload.
func StepContext(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout, ok := ctx.Value(stepKey{}).(time.Duration)
	if _, limited := ctx.Deadline(); limited || !ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, timeout)
}
