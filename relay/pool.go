package relay

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// longPoolWait is the wait for a connection after which the relay logs a warning.
const longPoolWait = 10 * time.Second

// handlerPool is the connection pool of a route's handler. The relay reserves a connection before the
// call begins, so the wait counts against no timeout and no message.
type handlerPool struct {
	contract.HandlerPool
	reserve  func(context.Context) (release func(), err error) // nil: the route needs no reservation
	routes   []string                                          // of this relay that use the pool
	share    chan struct{}                                     // has a value for each connection of the route; nil: it may take all
	warnedAt atomic.Int64                                      // in Unix seconds
}

// sharePools finds the routes whose handlers use the same pool, and limits each so that
// none can take all of its connections.
func sharePools(routes []*route) {
	users := map[any][]string{}
	for _, r := range routes {
		inbox, isHandler := r.can.inbox()
		if !isHandler || !r.rules.each {
			continue
		}
		if r.pool.reserve = inbox.Reserve; inbox.Pool != nil {
			r.pool.HandlerPool = inbox.Pool()
		}
		if id := r.pool.ID; id != nil {
			users[id] = append(users[id], r.Name)
		}
	}
	for _, r := range routes {
		p := &r.pool
		if p.routes = users[p.ID]; len(p.routes) > 1 && p.Handlers > 1 {
			forOthers := min(len(p.routes)-1, max(p.Handlers/4, 1))
			p.share = make(chan struct{}, p.Handlers-forOthers)
		}
	}
}

// waitForConnection reserves a connection for the call. If that fails although the worker goes on, the
// publisher tries again and reports the error.
func (r *route) waitForConnection(c *call) {
	if r.pool.reserve == nil {
		return
	}
	defer time.AfterFunc(longPoolWait, r.warnOfFullPool).Stop()
	if release, err := r.pool.take(c.outlet.w.ctx); err == nil {
		c.connection = release
	}
}

// take reserves a connection within the route's share.
func (p *handlerPool) take(ctx context.Context) (func(), error) {
	if p.share == nil {
		return p.reserve(ctx)
	}
	select {
	case p.share <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	release, err := p.reserve(ctx)
	if err != nil {
		<-p.share
		return nil, err
	}
	return func() { release(); <-p.share }, nil
}

// releaseConnection ends the call's reservation, if it has one.
func (c *call) releaseConnection() {
	if c.connection != nil {
		c.connection()
	}
}

func (r *route) warnOfFullPool() {
	p := &r.pool
	now, last := time.Now(), p.warnedAt.Load()
	if now.Sub(time.Unix(last, 0)) < remindEvery || !p.warnedAt.CompareAndSwap(last, now.Unix()) {
		return
	}
	r.log.Warn("messages are waiting because running handlers fill this route's share of the connection pool; look for a slow handler",
		"pool_connections", p.Connections, "pool_handlers", p.Handlers, "pool_routes", p.routes)
}
