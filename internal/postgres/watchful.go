package postgres

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
)

const (
	// DefaultSilence is the default timeout of [Watchful]: how long a statement waits for any data
	// from the server. None of a relay's statements takes that long, and a lease takeover waits
	// only for a running [Cursor.Settle].
	DefaultSilence = 5 * time.Second
	// connectTimeout is how long one attempt to connect to one address takes at most, if no other
	// setting limits it.
	connectTimeout = 5 * time.Second
	// maxPatience is how many times as long a relay waits if the server is slow. A pooler may hide
	// a dead server behind connections that work, so this is also what a failover may cost there.
	maxPatience = 4
	// impatientAfter is how long after the last slow answer a relay counts the server as fast.
	impatientAfter = time.Minute
	// userTimeout is how long sent data may go unacknowledged. It is long, because it also ends a large
	// request that a healthy server does not read while it waits for a lock.
	userTimeout = 2 * time.Minute
)

// Watchful configures a pool to close unresponsive connections. pgstore.Watchful documents it.
func Watchful(config *pgxpool.Config, silence time.Duration) {
	if silence == 0 {
		silence = DefaultSilence
	}
	conns := &watchedConns{silence: silence}
	c := config.ConnConfig
	if c.ConnectTimeout == 0 {
		c.ConnectTimeout = connectTimeout
	}
	lossLimit := userTimeout
	if ms, err := strconv.Atoi(c.RuntimeParams["tcp_user_timeout"]); err == nil {
		lossLimit = time.Duration(ms) * time.Millisecond
	}
	dial := c.DialFunc
	c.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		setUserTimeout(conn, lossLimit)
		return conns.watch(conn), nil
	}
	exemptHandlers(config)
	keep := c.OnPgError
	c.OnPgError = func(conn *pgconn.PgConn, err *pgconn.PgError) bool {
		if slices.Contains(hostileSessionCodes, err.Code) && !isExempt(conn) && !isOwnTimeout(conn, err) {
			return false
		}
		return keep == nil || keep(conn, err)
	}
}

// hostileSessionCodes are errors that another session might not get: query_canceled,
// lock_not_available and read_only_sql_transaction (PostgreSQL documentation, "Error Codes").
var hostileSessionCodes = []string{"57014", "55P03", "25006"}

// expectTimeouts keeps a watched connection open after a statement timeout, until restore is called. It
// lowers the timeout that the caller wants to set, so that it comes before the connection counts as silent.
func expectTimeouts(conn *pgx.Conn, timeout time.Duration) (_ time.Duration, restore func()) {
	var c *watchedConn
	if conn != nil {
		c = findWatched(conn.PgConn().Conn())
	}
	if c == nil {
		return timeout, func() {}
	}
	c.limited.Store(true)
	return max(min(timeout, c.pool.silence*4/5), time.Millisecond), func() { c.limited.Store(false) }
}

func isOwnTimeout(conn *pgconn.PgConn, err *pgconn.PgError) bool {
	c := findWatched(conn.Conn())
	return c != nil && c.limited.Load() && err.Code == queryCanceled
}

// watchedConns are the open connections of one pool.
type watchedConns struct {
	silence time.Duration

	mu       sync.Mutex
	open     map[*watchedConn]struct{}
	gaveUpAt time.Time // the last connection
	patience int       // how many times silence to wait, if the server is slow
	slowAt   time.Time // when the server was last slow
}

// limit is how long to wait for the next sign of life.
func (w *watchedConns) limit() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.patience == 0 || time.Since(w.slowAt) > impatientAfter {
		w.patience = 1
	}
	return w.silence * time.Duration(w.patience)
}

// answered notes how long the server took.
func (w *watchedConns) answered(after time.Duration) {
	if after < w.silence/2 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.slowAt = time.Now()
}

// gaveUp notes that a connection was silent for too long. If it was opened after the last such one,
// and the server has answered on it before, then the server is not away but slow.
func (w *watchedConns) gaveUp(openedAt time.Time, heard bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if heard && !w.gaveUpAt.IsZero() && openedAt.After(w.gaveUpAt) && time.Since(w.gaveUpAt) < impatientAfter {
		w.patience = min(2*max(w.patience, 1), maxPatience)
		w.slowAt = time.Now()
	}
	w.gaveUpAt = time.Now()
}

func (w *watchedConns) watch(conn net.Conn) *watchedConn {
	now := time.Now()
	c := &watchedConn{Conn: conn, pool: w, openedAt: now, receivedAt: now}
	c.timer = time.AfterFunc(w.silence, c.closeIfSilent)
	c.timer.Stop()
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open == nil {
		w.open = map[*watchedConn]struct{}{}
	}
	w.open[c] = struct{}{}
	return c
}

// silentSince returns the connections that have received nothing since the given time.
func (w *watchedConns) silentSince(since time.Time) (all []*watchedConn) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c := range w.open {
		if c.silentSince(since) {
			all = append(all, c)
		}
	}
	return all
}

// watchedConn closes itself if a Read gets nothing for too long. Only one goroutine at a time may
// call Read.
type watchedConn struct {
	net.Conn
	pool     *watchedConns
	timer    *time.Timer
	openedAt time.Time
	exempt   atomic.Bool // a handler uses it, so a Read may wait for any time
	limited  atomic.Bool // its user has set statement_timeout, and handles that error

	mu           sync.Mutex
	limit        time.Duration // how long the Read that waits may wait
	heard        bool          // whether anything has come
	receivedAt   time.Time     // when the last byte came
	waitingSince time.Time     // zero if no Read waits
	gaveUp       bool          // because nothing came
}

func (c *watchedConn) Read(p []byte) (int, error) {
	limit, began := c.pool.limit(), time.Now()
	c.mu.Lock()
	c.limit = limit
	c.waitingSince = began
	c.timer.Reset(limit)
	c.mu.Unlock()
	n, err := c.Conn.Read(p)
	if n > 0 && !c.exempt.Load() {
		c.pool.answered(time.Since(began))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if n > 0 {
		c.heard = true
		c.receivedAt = time.Now()
	}
	c.waitingSince = time.Time{}
	c.timer.Stop()
	if err != nil && c.gaveUp {
		err = fmt.Errorf("%w for %v", errSilent, limit)
	}
	return n, err
}

var errSilent = errors.New("the server has not answered")

// Write counts as a sign of life. While a long write goes on, the server reads it.
func (c *watchedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.mu.Lock()
	defer c.mu.Unlock()
	if n > 0 && !c.waitingSince.IsZero() {
		c.waitingSince = time.Now()
		c.timer.Reset(c.limit)
	}
	return n, err
}

func (c *watchedConn) Close() error {
	c.timer.Stop()
	c.pool.mu.Lock()
	delete(c.pool.open, c)
	c.pool.mu.Unlock()
	return c.Conn.Close()
}

func (c *watchedConn) silentSince(t time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.receivedAt.Before(t)
}

// closeIfSilent gives up this connection, and all others that are as silent.
func (c *watchedConn) closeIfSilent() {
	if c.exempt.Load() {
		return
	}
	c.mu.Lock()
	limit, heard := c.limit, c.heard
	answered := c.waitingSince.IsZero() || time.Since(c.waitingSince) < limit
	c.mu.Unlock()
	if answered {
		return // the answer has just come
	}
	c.pool.gaveUp(c.openedAt, heard) // first, because the pool may open the next connection at once
	c.giveUp()
	for _, other := range c.pool.silentSince(time.Now().Add(-limit / 2)) {
		other.giveUp()
	}
}

// giveUp makes the Read that waits, or the next one, return an error. pgx then closes the
// connection.
func (c *watchedConn) giveUp() {
	c.mu.Lock()
	c.gaveUp = true
	c.mu.Unlock()
	_ = c.Conn.Close()
}

// exemptHandlers lifts the limits of Watchful from a connection while a route's handler has it.
// Each acquire decides anew, because a hook for the release would cost a goroutine per statement.
func exemptHandlers(config *pgxpool.Config) {
	shouldPing, prepare := config.ShouldPing, config.PrepareConn
	//lint:ignore SA1019 the pool ignores the caller's hook once PrepareConn is set
	beforeAcquire := config.BeforeAcquire
	config.ShouldPing = func(ctx context.Context, p pgxpool.ShouldPingParams) bool {
		setExempt(p.Conn, false) // the pool's ping always has the limit
		if shouldPing != nil {
			return shouldPing(ctx, p)
		}
		return p.IdleDuration > time.Second // the default of pgxpool
	}
	config.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		setExempt(conn, contract.IsHandler(ctx))
		if prepare != nil {
			return prepare(ctx, conn)
		}
		return beforeAcquire == nil || beforeAcquire(ctx, conn), nil
	}
}

func setExempt(conn *pgx.Conn, exempt bool) {
	if c := findWatched(conn.PgConn().Conn()); c != nil {
		c.exempt.Store(exempt)
	}
}

func isExempt(conn *pgconn.PgConn) bool {
	c := findWatched(conn.Conn())
	return c != nil && c.exempt.Load()
}

// findWatched looks through TLS. It returns nil if another wrapper hides the connection.
func findWatched(conn net.Conn) *watchedConn {
	if wrapper, ok := conn.(*tls.Conn); ok {
		return findWatched(wrapper.NetConn())
	}
	c, _ := conn.(*watchedConn)
	return c
}
