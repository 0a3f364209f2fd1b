package contract

import "context"

type yieldKey struct{}

// WithYield returns a context for the relays that a fleet stops when it yields. yielded reports
// whether it has, and must be safe for concurrent use.
func WithYield(ctx context.Context, yielded func() bool) context.Context {
	return context.WithValue(ctx, yieldKey{}, yielded)
}

// HasYielded reports whether ctx comes from WithYield, and its fleet has yielded.
func HasYielded(ctx context.Context) bool {
	yielded, ok := ctx.Value(yieldKey{}).(func() bool)
	return ok && yielded()
}
