// Package places limits how many handlers of this process use one connection pool at the same time.
package places

import (
	"context"
	"database/sql"
	"sync"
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

// Of returns how many of a pool's connections handlers may hold. A quarter stays free, and at least
// one. A pool of one connection has to share it.
func Of(connections int) int { return max(connections-max(connections/4, 1), 1) }

// TakeOf is Take for a pool of database/sql. A pool without a limit always has a place.
func TakeOf(ctx context.Context, db *sql.DB) (release func(), err error) {
	if db != nil {
		if size := db.Stats().MaxOpenConnections; size > 0 {
			return Take(ctx, db, Of(size))
		}
	}
	return func() {}, nil
}

// Take waits for one of the n places of a pool, until ctx ends. Callers get them in the order in
// which they came. Call release once.
func Take[Pool any](ctx context.Context, pool *Pool, n int) (release func(), err error) {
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
