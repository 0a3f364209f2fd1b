package contract

import (
	"context"
	"time"
)

// SingleRunTimeout is how long relay.Relay.RunOnce may take by default. Runs that start each minute
// then do not overlap.
const SingleRunTimeout = 50 * time.Second

// PanicMessage is the message that a relay logs if a publisher panics. postrider prove looks for it.
const PanicMessage = "publisher panicked"

// NextDue says when the first parked message is due.
type NextDue struct {
	Any bool          // false: no message waits for a time
	In  time.Duration // by the store's clock; not positive if the message is due already
}

type singleRunKey struct{}

// WithSingleRun marks the context of a single run. Work that would repeat until the context
// ends is done once.
//
// If all calls of Receive on a lease have such a context, the lease hands out a finite number of
// messages, and never waits for one:
//   - It hands out all messages that were committed when the lease was taken. It may leave out later ones.
//   - It leaves out scheduled messages that were not due when the lease was taken, unless they
//     precede a message that it hands out.
//   - It returns no deliveries if nothing else is due now.
//
// The relay and the program set it. Leases, package largepayload and the program read it.
func WithSingleRun(ctx context.Context) context.Context {
	return context.WithValue(ctx, singleRunKey{}, true)
}

// IsSingleRun reports whether ctx comes from WithSingleRun.
func IsSingleRun(ctx context.Context) bool { return ctx.Value(singleRunKey{}) != nil }

type yieldKey struct{}

// WithYield returns a context for the relays that a fleet stops when it yields. yielded reports
// whether it has, and must be safe for concurrent use.
// The program sets it, and the relay reads it.
func WithYield(ctx context.Context, yielded func() bool) context.Context {
	return context.WithValue(ctx, yieldKey{}, yielded)
}

// HasYielded reports whether ctx comes from WithYield, and its fleet has yielded.
func HasYielded(ctx context.Context) bool {
	yielded, ok := ctx.Value(yieldKey{}).(func() bool)
	return ok && yielded()
}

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
// Only the simulation sets it.
func WithSizes(ctx context.Context, sizes Sizes) context.Context {
	return context.WithValue(ctx, sizesKey{}, sizes)
}

// SizesOf returns the zero Sizes unless ctx comes from WithSizes.
func SizesOf(ctx context.Context) Sizes {
	sizes, _ := ctx.Value(sizesKey{}).(Sizes)
	return sizes
}

type invariantReporterKey struct{}

// WithInvariantReporter returns the context for a relay that checks its invariants, and calls report for each broken
// one. report may be called concurrently and under the relay's locks, so it must not use the relay. Only tests set it.
func WithInvariantReporter(ctx context.Context, report func(error)) context.Context {
	return context.WithValue(ctx, invariantReporterKey{}, report)
}

// InvariantReporterOf returns nil unless ctx comes from WithInvariantReporter.
func InvariantReporterOf(ctx context.Context) func(error) {
	report, _ := ctx.Value(invariantReporterKey{}).(func(error))
	return report
}
