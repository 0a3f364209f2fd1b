package mysqlstore

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/connect/mysqlurl"
)

// ErrReadOnly means that the server does not accept writes. It is a replica, or the old primary of
// a switchover.
var ErrReadOnly = errors.New("the server is read-only: connect to the primary")

const (
	// sessionSQL makes a connection independent of the server's defaults.
	sessionSQL = `SET NAMES utf8mb4, autocommit = 1, completion_type = 0, time_zone = '+00:00', sql_mode = 'ANSI_QUOTES,STRICT_ALL_TABLES',
		sql_safe_updates = 0, sql_auto_is_null = 0, sql_select_limit = 18446744073709551615, sql_big_selects = 1, unique_checks = 1,
		innodb_lock_wait_timeout = 10, lock_wait_timeout = 10, ` + patientSQL + `;
		SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED`

	// No lock outlives a lease. MySQL has no time-out for idle transactions, so each transaction
	// shortens those of its connection. They end a client that freezes between two requests, while it
	// sends one, or while it reads an answer.
	impatientSQL = `SET wait_timeout = %[1]d, net_read_timeout = %[1]d, net_write_timeout = %[1]d;`
	patientSQL   = `wait_timeout = 600, net_read_timeout = 30, net_write_timeout = 60`
	// longestPatience is that time in seconds, unless a lease is shorter.
	longestPatience = 5

	rollbackTimeout = 2 * time.Second
)

// connector opens the Store's own connections. If one of them shows that the server has failed or
// was replaced, it drops all of them. New ones then follow the DNS name or the proxy.
type connector struct {
	driver.Connector
	logger     mysql.Logger // may be nil
	timeout    time.Duration
	origins    origins
	latest     atomic.Int64 // the origin of the newest connection
	generation atomic.Int64 // connections of earlier generations are not used again
	patience   atomic.Int64 // see impatientSQL
	silence    atomic.Int64 // how long a socket waits before it asks the server; 0 until a relay uses the Store
	asking     sync.Mutex   // one socket asks at a time
}

func newConnector(config *mysql.Config) (*connector, error) {
	config = config.Clone()
	config.InterpolateParams, config.MultiStatements, config.ClientFoundRows, config.CheckConnLiveness = true, true, true, true
	config.ParseTime, config.Loc = false, time.UTC
	watchSockets(config)
	base, err := mysql.NewConnector(config)
	c := &connector{Connector: base, logger: config.Logger, timeout: mysqlurl.LoginTimeout(config)}
	c.patience.Store(longestPatience)
	return c, err
}

func (c *connector) Connect(ctx context.Context) (driver.Conn, error) {
	login, cancel := context.WithTimeout(ctx, c.timeout) // the driver limits only the dial
	defer cancel()
	s := &socket{connector: c, endStatement: func() {}}
	opened, err := c.Connector.Connect(context.WithValue(login, socketKey{}, s))
	const wrongLogin = 1045
	if hasCode(err, wrongLogin) && c.logger != nil {
		c.logger.Print(err) // the driver has no other hook that tells a source of tokens to renew them
	}
	if err != nil {
		if end, ok := ctx.Deadline(); ok && !time.Now().Before(end) {
			<-ctx.Done() // a dial notices the deadline a moment before the context does
		}
		return nil, err
	}
	conn := &conn{driverConn: opened.(driverConn), connector: c, socket: s}
	origin, _, err := conn.runAndIdentify(login, sessionSQL)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	if c.latest.Swap(origin) != origin {
		c.generation.Add(1)
	}
	conn.generation = c.generation.Load()
	return conn, nil
}

// driverConn has the methods of the driver's connections that a Store needs.
type driverConn interface {
	driver.Conn
	driver.ConnPrepareContext
	driver.ExecerContext
	driver.QueryerContext
	driver.NamedValueChecker
	driver.Pinger
	driver.SessionResetter
	driver.Validator
}

type conn struct {
	driverConn
	connector     *connector
	socket        *socket
	generation    int64
	inTransaction bool // it may be in one
}

func (c *conn) IsValid() bool {
	return !c.inTransaction && c.generation == c.connector.generation.Load() && c.driverConn.IsValid()
}

func (c *conn) Close() error {
	defer c.socket.endStatement()
	return c.driverConn.Close()
}

func (c *conn) ResetSession(ctx context.Context) error {
	if !c.IsValid() {
		return driver.ErrBadConn
	}
	return c.driverConn.ResetSession(ctx)
}

func (c *conn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	began := time.Now()
	ctx, stop := c.socket.watchStatement(ctx)
	defer stop()
	rows, err := c.driverConn.QueryContext(ctx, query, args)
	return rows, c.noted(err, began)
}

func (c *conn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	began := time.Now()
	ctx, stop := c.socket.watchStatement(ctx)
	defer stop()
	result, err := c.driverConn.ExecContext(ctx, query, args)
	return result, c.noted(err, began)
}

// noted returns the error of a statement. It drops all connections if the server seems to be frozen,
// gone or demoted.
func (c *conn) noted(err error, began time.Time) error {
	if err != nil && c.socket.dropped.Load() {
		err = fmt.Errorf("the database connection stopped answering: %w", mysql.ErrInvalidConn)
	}
	frozen := errors.Is(err, context.DeadlineExceeded) && time.Since(began) > time.Second/2
	if frozen || errors.Is(err, mysql.ErrInvalidConn) || hasCode(err, readOnlyCodes...) {
		c.endGeneration()
	}
	return markDiskFull(err)
}

func (c *conn) endGeneration() { c.connector.generation.CompareAndSwap(c.generation, c.generation+1) }

// runAndIdentify runs statements without results, and tells which server has run them.
func (c *conn) runAndIdentify(ctx context.Context, statements string) (origin int64, readOnly bool, err error) {
	rows, err := c.QueryContext(ctx, statements+`; SELECT `+identitySQL+`, `+readOnlySQL+`, connection_id()`, nil)
	if err != nil {
		return 0, false, err
	}
	defer rows.Close()
	row := make([]driver.Value, 3)
	if err := rows.Next(row); err != nil {
		return 0, false, err
	}
	c.socket.session.Store(row[2])
	origin, err = c.connector.origins.of(fmt.Sprintf("%s", row[0]))
	return origin, fmt.Sprint(row[1]) != "0", err
}

// readOnlySQL is needed because read_only does not stop an administrator's writes. Aurora's replicas
// set only innodb_read_only.
const readOnlySQL = `concat(@@read_only, @@innodb_read_only) NOT REGEXP '^(0|OFF)+$'`

// BeginTx takes one round trip. A read-only transaction sees one snapshot. The others need a primary,
// and the origin of ctx if that has one.
func (c *conn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	begin := fmt.Sprintf(impatientSQL, c.connector.patience.Load()) + `START TRANSACTION`
	if o.ReadOnly {
		begin = fmt.Sprintf(impatientSQL, 2*longestPatience) + `SET TRANSACTION ISOLATION LEVEL REPEATABLE READ; START TRANSACTION READ ONLY`
	}
	c.inTransaction = true // after an error, the pool closes the connection
	origin, readOnly, err := c.runAndIdentify(ctx, begin)
	switch wanted, ok := ctx.Value(originKey{}).(int64); {
	case err != nil:
		return nil, err
	case readOnly && !o.ReadOnly:
		c.endGeneration()
		return nil, ErrReadOnly
	case ok && wanted != origin:
		return nil, errOtherOrigin
	}
	return transaction{c, ctx}, nil
}

// transaction does not wait for a frozen server for ever, as the driver's own would.
type transaction struct {
	conn *conn
	ctx  context.Context
}

func (t transaction) Commit() error { return t.end(t.ctx, "COMMIT") }

func (t transaction) Rollback() error {
	ctx, cancel := context.WithTimeout(context.Background(), rollbackTimeout)
	defer cancel()
	return t.end(ctx, "ROLLBACK")
}

func (t transaction) end(ctx context.Context, how string) error {
	_, err := t.conn.ExecContext(ctx, how+"; SET "+patientSQL, nil)
	t.conn.inTransaction = err != nil
	return err
}
