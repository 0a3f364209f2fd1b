package contract

import "github.com/postrider/postrider/internal/batching"

// LeasePool is the state that all leases of one poll.Store share. poll adds it to the pool that it
// passes to postgres.Acquire, as the outermost wrapper, so a user's wrapper cannot hide it. pgstore
// uses each part that the pool has.
type LeasePool interface {
	BatchingPool
	LockLimitingPool
}

// BatchingPool is an optional interface of a postgres.DB. Without it, each lease sends its own statements.
// Package postgres asks for it.
type BatchingPool interface {
	// Batches returns the queue in which leases combine their statements. It is always the same.
	Batches() *batching.Queue
}

// LockLimitingPool is an optional interface of a postgres.DB. Without it, calls that wait for locked
// cursors can occupy all connections.
// Package postgres asks for it.
type LockLimitingPool interface {
	// LockWaits returns a semaphore, always the same. Its capacity is the number of calls that may
	// wait in the server for a cursor's row.
	LockWaits() chan struct{}
}

// ConfiguredPool is an optional interface of a postgres.DB. With it, poll notices that the address
// leads to a new primary. Config is *pgxpool.Config.
type ConfiguredPool[Config any] interface {
	// Config returns a copy of the settings for new connections.
	Config() Config
}

// ResettablePool is an optional interface of a postgres.DB. With it, poll drops connections that may
// lead to a former primary or hold outdated query plans.
type ResettablePool interface {
	// Reset makes later statements run on new connections.
	Reset()
}

// LimitedPool is an optional interface of a postgres.DB. With it, poll's connection for notifications stays a part of
// the pool. Otherwise it comes in addition, because others may need all of the pool.
type LimitedPool interface {
	LimitsAllConnections()
}
