package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres"
)

// growAgainAfter is how long a pool does not try for an extra connection after it has failed to get one.
const growAgainAfter = 2 * time.Second

// Pool is a postgres.DB whose size changes. It has one connection while its database is idle, and
// otherwise as many as the budget allows. It opens extra connections in the background. So statements
// go on over the working ones while the server refuses logins.
//
// The size of a pool of pgx is fixed. So Pool consists of lanes: pools with one connection each.
type Pool struct {
	model  *pgxpool.Pool
	budget *Budget // nil: there is none

	// budget.mu guards these two.
	busy   bool
	extras int

	mu      sync.Mutex // lock it before budget.mu
	idle    func() bool
	most    int
	lanes   []*lane
	waiting []chan *lane
	growAt  time.Time
	closed  bool
}

var (
	_ postgres.ConfiguredPool = (*Pool)(nil)
	_ postgres.ResettablePool = (*Pool)(nil)
)

// lane is also the tracer of its pool. That is how it learns when it is free again.
type lane struct {
	gate
	of   *Pool
	pool *pgxpool.Pool

	// of.mu guards these two.
	taken bool
	conn  *pgx.Conn // nil: it has none
}

// NewPool returns a Pool with the settings and at most the size of model. It does not connect. budget
// may be nil.
func NewPool(model *pgxpool.Pool, budget *Budget) *Pool {
	p := &Pool{model: model, budget: budget, most: int(model.Stat().MaxConns()), idle: func() bool { return true }}
	if budget != nil {
		budget.change(func() { budget.pools = append(budget.pools, p) })
	}
	return p
}

// SetIdle sets the function that reports whether the database is idle. Until then it is.
func (p *Pool) SetIdle(idle func() bool) { p.change(func() { p.idle = idle }) }

// change calls fn with the lock. Then it gives free lanes to the statements that wait, and opens or
// closes connections.
func (p *Pool) change(fn func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if fn(); p.closed {
		return
	}
	used := count(p.lanes, func(l *lane) bool { return l.conn != nil || l.taken })
	size := p.size(used)
	for _, l := range slices.Backward(p.lanes) {
		if used > size && l.conn != nil && !l.taken {
			l.reset()
			used--
		}
	}
	for _, l := range p.lanes {
		if len(p.waiting) > 0 && l.conn != nil && !l.taken {
			p.give(l)
		}
	}
	switch connects := count(p.lanes, func(l *lane) bool { return l.conn == nil && l.taken }); {
	case len(p.waiting) == 0:
	case used == 0: // the statement connects by itself, so that it gets the error
		p.give(p.unused())
	case used < size && connects == 0 && time.Now().After(p.growAt):
		l := p.unused()
		l.taken = true
		p.size(used + 1)
		go func() { _ = l.pool.Ping(context.Background()) }() // TraceAcquireEnd sees the error
	}
}

// size returns how many lanes may be in use. Hold mu.
func (p *Pool) size(used int) int {
	switch busy := !p.idle(); {
	case p.budget != nil:
		return min(p.budget.size(p, busy, used), p.most)
	case busy:
		return p.most
	}
	return 1
}

func (p *Pool) give(l *lane) {
	l.taken = true
	p.waiting[0] <- l
	p.waiting = p.waiting[1:]
}

// unused returns a free lane without a connection. Hold mu.
func (p *Pool) unused() *lane {
	if i := slices.IndexFunc(p.lanes, func(l *lane) bool { return l.conn == nil && !l.taken }); i >= 0 {
		return p.lanes[i]
	}
	l := &lane{of: p}
	l.gate = gate{p.budget, func() { p.change(l.reset) }}
	c := p.model.Config()
	c.MaxConns, c.MinConns, c.MinIdleConns, c.ConnConfig.Tracer = 1, 0, 0, l
	l.pool, _ = pgxpool.NewWithConfig(context.Background(), c) // it fails only for a size below 1
	p.lanes = append(p.lanes, l)
	return l
}

// take waits for a lane, and returns its pool for one call. If ctx ends or p is closed, that call fails.
func (p *Pool) take(ctx context.Context) *pgxpool.Pool {
	got := make(chan *lane, 1)
	p.change(func() {
		if p.waiting = append(p.waiting, got); p.closed {
			close(got)
		}
	})
	var l *lane
	select {
	case l = <-got:
	case <-ctx.Done():
		p.change(func() { p.waiting = slices.DeleteFunc(p.waiting, func(other chan *lane) bool { return other == got }) })
		if len(got) > 0 {
			l = <-got
		}
	}
	if l == nil {
		return p.model
	}
	return l.pool
}

// reset closes the connection after its statement. Hold of.mu.
func (l *lane) reset() {
	l.conn = nil
	l.pool.Reset()
}

func (l *lane) TraceConnectEnd(ctx context.Context, end pgx.TraceConnectEndData) {
	if l.gate.TraceConnectEnd(ctx, end); end.Err != nil {
		return
	}
	closed := end.Conn.PgConn().CleanupDone()
	l.of.change(func() { l.conn = end.Conn })
	go func() {
		<-closed
		l.of.change(func() { l.forget(end.Conn) })
	}()
}

func (l *lane) forget(conn *pgx.Conn) {
	if l.conn == conn {
		l.conn = nil
	}
}

func (*lane) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	return ctx
}

func (l *lane) TraceAcquireEnd(ctx context.Context, _ *pgxpool.Pool, end pgxpool.TraceAcquireEndData) {
	if end.Err != nil {
		l.of.change(func() {
			if l.taken = false; ctx.Err() == nil {
				l.of.growAt = time.Now().Add(growAgainAfter)
			}
		})
	}
}

func (l *lane) TraceRelease(_ *pgxpool.Pool, released pgxpool.TraceReleaseData) {
	l.of.change(func() {
		if l.taken = false; released.Conn.IsClosed() {
			l.forget(released.Conn)
		}
	})
}

// trim closes the connections that the pool may no longer have, and reports whether one is left.
func (p *Pool) trim() (connected bool) {
	p.model.Reset()
	p.change(func() { connected = slices.ContainsFunc(p.lanes, func(l *lane) bool { return l.conn != nil }) })
	return connected
}

// Reset closes all connections. New ones are opened when they are needed.
func (p *Pool) Reset() {
	p.change(func() {
		for _, l := range p.lanes {
			l.reset()
		}
	})
}

// Config returns a copy of the settings for new connections.
func (p *Pool) Config() *pgxpool.Config { return p.model.Config() }

// Close closes all connections, and the model.
func (p *Pool) Close() {
	p.model.Close()
	p.change(func() {
		if !p.closed {
			for _, got := range p.waiting {
				close(got)
			}
		}
		p.closed, p.waiting = true, nil
	})
	for _, l := range p.lanes {
		l.pool.Close()
	}
	if b := p.budget; b != nil {
		b.change(func() {
			b.book(p, false, 0)
			b.pools = slices.DeleteFunc(b.pools, func(other *Pool) bool { return other == p })
		})
	}
}

// Begin implements postgres.DB, like the following methods.
func (p *Pool) Begin(ctx context.Context) (pgx.Tx, error) { return p.take(ctx).Begin(ctx) }

func (p *Pool) BeginTx(ctx context.Context, opts pgx.TxOptions) (pgx.Tx, error) {
	return p.take(ctx).BeginTx(ctx, opts)
}

func (p *Pool) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	return p.take(ctx).SendBatch(ctx, batch)
}

func (p *Pool) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return p.take(ctx).Exec(ctx, sql, args...)
}

func (p *Pool) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return p.take(ctx).Query(ctx, sql, args...)
}

func (p *Pool) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return p.take(ctx).QueryRow(ctx, sql, args...)
}
