package contract

import "context"

// AckWatcher is called before a consumer acknowledges messages. The consumer calls end with the result.
type AckWatcher func(messages int) (end func(error))

type ackWatcherKey struct{}

// WithAckWatcher returns a context for Consume, so that consumers need no setting for tracing.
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
