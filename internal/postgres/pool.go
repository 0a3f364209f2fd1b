package postgres

import (
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/batching"
)

// LeasePool is the state that all leases of one poll.Store share. poll adds it to the pool that it
// passes to Acquire, as the outermost wrapper, so a user's wrapper cannot hide it. This package
// uses each part that the pool has.
type LeasePool interface {
	BatchingPool
	LockLimitingPool
}

// BatchingPool is an optional interface of a DB. Without it, each lease sends its own statements.
type BatchingPool interface {
	// Batches returns the queue in which leases combine their statements. It is always the same.
	Batches() *batching.Queue
}

// LockLimitingPool is an optional interface of a DB. Without it, calls that wait for locked
// cursors can occupy all connections.
type LockLimitingPool interface {
	// LockWaits returns a semaphore, always the same. Its capacity is the number of calls that may
	// wait in the server for a cursor's row.
	LockWaits() chan struct{}
}

// ConfiguredPool is an optional interface of a DB. With it, poll notices that the address
// leads to a new primary.
type ConfiguredPool interface {
	// Config returns a copy of the settings for new connections.
	Config() *pgxpool.Config
}

// ResettablePool is an optional interface of a DB. With it, poll drops connections that may
// lead to a former primary or hold outdated query plans.
type ResettablePool interface {
	// Reset makes later statements run on new connections.
	Reset()
}

// LimitedPool is an optional interface of a DB. With it, poll's connection for notifications stays a part of
// the pool. Otherwise it comes in addition, because others may need all of the pool.
type LimitedPool interface {
	LimitsAllConnections()
}
