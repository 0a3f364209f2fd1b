package contract

import (
	"context"
	"errors"
)

// Erasable is an admin.Store in a database. Only memstore cannot erase. Store is erasure.Store.
type Erasable[Store any] interface {
	// Eraser returns the store's erasure operations.
	Eraser() Store
}

// TopicHistory reports whether a route has, or may have had, a message's topic at any time since the
// message was enqueued.
type TopicHistory func(shard int, seq int64, topic string) bool

// ErrRevoked accompanies storage.ErrFenced if an operator has revoked the lease, to discard or erase
// messages that it may have in memory. No other relay can take the shard before the lease's deadline.
var ErrRevoked = errors.New("an operator revoked it")

// ErrDiskFull accompanies a store's error if the database server has said that it has no space left.
var ErrDiskFull = errors.New("the database has no space left")

// ErrLocked accompanies an error of a lease's HandBack if the database server has ended a wait for a lock.
var ErrLocked = errors.New("the database has stopped waiting for a lock")

type withoutTimersKey struct{}

// WithoutTimers marks the context of a call of a store's Status that has no use for Status.Timers.
// The dashboard sets it.
func WithoutTimers(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutTimersKey{}, true)
}

// IsWithoutTimers reports whether ctx comes from WithoutTimers.
func IsWithoutTimers(ctx context.Context) bool { return ctx.Value(withoutTimersKey{}) != nil }
