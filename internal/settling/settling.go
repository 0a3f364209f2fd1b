// Package settling lets a tracer watch how a consumer acknowledges messages. The watcher travels
// in the context of Consume, so consumers need no setting for it.
package settling

import "context"

// Watcher is called before a consumer acknowledges messages. The consumer calls end with the result.
type Watcher func(messages int) (end func(error))

type key struct{}

// With returns a context with the watcher.
func With(ctx context.Context, w Watcher) context.Context { return context.WithValue(ctx, key{}, w) }

// Begin calls the watcher of ctx, if it has one.
func Begin(ctx context.Context, messages int) (end func(error)) {
	if w, ok := ctx.Value(key{}).(Watcher); ok {
		return w(messages)
	}
	return func(error) {}
}
