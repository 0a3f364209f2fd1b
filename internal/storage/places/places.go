// Package places limits how many handlers of this process use one connection pool at the same time.
package places

import (
	"context"
	"database/sql"
	"sync"

	"github.com/postrider/postrider/internal/contract"
)

// queue holds the places of one pool. It exists only while a handler has one or waits for one.
type queue struct {
	taken chan struct{}
	users int // mu guards it
}

var (
	mu     sync.Mutex
	queues = map[any]*queue{}
)

// Limit implements contract.PoolLimiter. Handlers leave a quarter of the connections free, and at least
// one. A pool of one connection has to share it.
func Limit[Pool any](pool *Pool, size int) (id any, connections, handlers int) {
	return pool, size, max(size-max(size/4, 1), 1)
}

// SQLLimit is Limit for a pool of database/sql.
func SQLLimit(db *sql.DB) (id any, connections, handlers int) {
	if db != nil {
		if size := db.Stats().MaxOpenConnections; size > 0 {
			return Limit(db, size)
		}
	}
	return nil, 0, 0
}

// Take waits for one of the places of an inbox's pool, until ctx ends. Callers get them in the order in
// which they came. A pool without a limit always has a place. Call release once.
func Take(ctx context.Context, inbox contract.PoolLimiter) (release func(), err error) {
	pool, _, n := inbox.PoolLimit()
	if n == 0 {
		return func() {}, nil
	}
	mu.Lock()
	q := queues[pool]
	if q == nil {
		q = &queue{taken: make(chan struct{}, n)}
		queues[pool] = q
	}
	q.users++
	mu.Unlock()
	leave := func() {
		mu.Lock()
		defer mu.Unlock()
		if q.users--; q.users == 0 {
			delete(queues, pool)
		}
	}
	select {
	case q.taken <- struct{}{}:
		return func() { <-q.taken; leave() }, nil
	case <-ctx.Done():
		leave()
		return nil, ctx.Err()
	}
}
