package recordtest

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"strings"
	"sync/atomic"
	"testing"
)

// OpenCounted returns a pool of two connections that counts its statements. It is closed when the test ends.
func OpenCounted(t *testing.T, base driver.Connector, statements *atomic.Int64) *sql.DB {
	db := sql.OpenDB(countedConnector{base, statements})
	db.SetMaxOpenConns(2)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

type countedConnector struct {
	driver.Connector
	statements *atomic.Int64
}

func (c countedConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	return countedConn{conn, c.statements}, err
}

// countedConn hides the driver's optional methods, so that each statement passes one of its own.
type countedConn struct {
	driver.Conn
	statements *atomic.Int64
}

func (c countedConn) Prepare(query string) (driver.Stmt, error) {
	c.statements.Add(1)
	return c.Conn.Prepare(query)
}

func (c countedConn) ExecContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Result, error) {
	if len(args) > 0 {
		return nil, driver.ErrSkip // Prepare follows
	}
	c.statements.Add(1 + int64(strings.Count(query, ";")))
	return c.Conn.(driver.ExecerContext).ExecContext(ctx, query, nil)
}

func (c countedConn) BeginTx(ctx context.Context, options driver.TxOptions) (driver.Tx, error) {
	c.statements.Add(2) // with its end
	return c.Conn.(driver.ConnBeginTx).BeginTx(ctx, options)
}
