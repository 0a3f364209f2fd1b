package contract

import "context"

// Sizes replaces built-in limits of a relay, so that the simulation reaches them with few messages. A zero
// field keeps the limit.
type Sizes struct {
	BatchBytes   int64 // of a handler's batch
	RunBytes     int64 // of an ordered batch
	ReloadBytes  int64 // of deferred messages that are read at once
	SettleRows   int   // rows that one settle writes
	ListPage     int   // parked messages that one statement lists
	Destinations int   // idle destinations that a route remembers
	Fragments    int   // ranges of unsettled numbers from which deferred messages are parked
}

type sizesKey struct{}

// WithSizes returns the context for a relay with other limits.
func WithSizes(ctx context.Context, sizes Sizes) context.Context {
	return context.WithValue(ctx, sizesKey{}, sizes)
}

// SizesOf returns the zero Sizes unless ctx comes from WithSizes.
func SizesOf(ctx context.Context) Sizes {
	sizes, _ := ctx.Value(sizesKey{}).(Sizes)
	return sizes
}
