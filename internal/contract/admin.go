package contract

import (
	"context"
	"errors"
	"time"
)

// AdminCapabilities is what an admin.Store can do. A field is nil if the store lacks the interface. Only the
// outermost value counts: a wrapper that changes or hides messages is never bypassed.
//
// The type parameters are the interfaces of package admin with these names, and timers.Table[admin.Entry].
// Outside that package, call full.ResolveAdmin.
type AdminCapabilities[ContentReader, Historian, KeyReader, TailReader, UnroutedReader, TimerTable any] struct {
	Contents    ContentReader
	History     Historian
	Keys        KeyReader
	Tails       TailReader
	Unrouted    UnroutedReader
	Revocations RevocationReader
	Topics      TopicHistoryReader
	Timers      TimerKeeper
	Roles       ActChecker
}

// Resolve sets the fields. Packages admin, dashboard and erasure look for optional interfaces only through it.
func (can *AdminCapabilities[C, H, K, T, U, _]) Resolve(store any) {
	can.Contents, _ = store.(C)
	can.History, _ = store.(H)
	can.Keys, _ = store.(K)
	can.Tails, _ = store.(T)
	can.Unrouted, _ = store.(U)
	can.Revocations, _ = store.(RevocationReader)
	can.Topics, _ = store.(TopicHistoryReader)
	can.Timers, _ = store.(TimerKeeper)
	can.Roles, _ = store.(ActChecker)
}

// TimerTable returns nil if the store keeps no timers.
func (can *AdminCapabilities[_, _, _, _, _, Table]) TimerTable() (table Table) {
	if can.Timers != nil {
		table, _ = can.Timers.Timers().(Table)
	}
	return table
}

// ActChecker is an optional interface of an admin.Store whose database has roles. The program makes the
// dashboard read-only for a role that may not act.
type ActChecker interface {
	// MayAct reports whether the role may perform an operator's actions.
	MayAct(ctx context.Context) (bool, error)
}

// OriginReader is an optional interface of an admin.Store. The program requires it on MySQL.
type OriginReader interface {
	// Origin returns a value that changes after a failover or a restart of the server.
	Origin(ctx context.Context) (int64, error)
}

// Erasable is an optional interface of an admin.Store. "postrider erase" requires it. Store is erasure.Store.
type Erasable[Store any] interface {
	// Eraser returns the store's erasure operations.
	Eraser() Store
}

// Reshardable is an optional interface of an admin.Store. "postrider reshard" requires it. Store is reshard.Store.
type Reshardable[Store any] interface {
	// Resharder returns the store's operations for more shards.
	Resharder() Store
}

// Vacuumer is an optional interface of an erasure.Store whose file keeps deleted data. "postrider erase" asks for it.
type Vacuumer interface {
	// Renumbered returns the tables whose rowids a rewrite of the file would change.
	Renumbered(ctx context.Context) ([]string, error)
	// Vacuum rewrites the file without that data. It fails if there is such a table.
	Vacuum(ctx context.Context) error
}

// TopicHistory reports whether a route has, or may have had, a message's topic at any time since the
// message was enqueued.
type TopicHistory func(shard int, seq int64, topic string) bool

// TopicHistoryReader is an optional interface of an admin.Store. With it, the dashboard keeps payloads
// hidden after a route's topics change.
type TopicHistoryReader interface {
	TopicHistory(ctx context.Context, route string) (TopicHistory, error)
}

// ErrRevoked accompanies relay.ErrFenced if an operator has revoked the lease, to discard or erase
// messages that it may have in memory. No other relay can take the shard before the lease's deadline.
var ErrRevoked = errors.New("an operator revoked it")

// ErrDiskFull accompanies a store's error if the database server has said that it has no space left.
var ErrDiskFull = errors.New("the database has no space left")

// ErrLocked accompanies an error of CallKeeper's HandBack if the database server has ended a wait for a lock.
var ErrLocked = errors.New("the database has stopped waiting for a lock")

// RevocationReader is an optional interface of an admin.Store. With it, a discard waits for the relays
// whose leases it has revoked.
type RevocationReader interface {
	// RevokedUntil returns the end of the shard's lease if that may be revoked and has not expired, or else
	// the zero time. A revoked lease cannot be renewed, so a changed result means that it was replaced.
	RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error)
}

type withoutTimersKey struct{}

// WithoutTimers marks the context of a call of a store's Status that has no use for Status.Timers.
// The dashboard sets it.
func WithoutTimers(ctx context.Context) context.Context {
	return context.WithValue(ctx, withoutTimersKey{}, true)
}

// IsWithoutTimers reports whether ctx comes from WithoutTimers.
func IsWithoutTimers(ctx context.Context) bool { return ctx.Value(withoutTimersKey{}) != nil }
