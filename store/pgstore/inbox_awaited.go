package pgstore

import (
	"context"
	"database/sql"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// briefStatement is how long isInDriver waits.
const briefStatement = 50 * time.Millisecond

// isInDriver reports whether a statement is running on conn. database/sql lets only one call into the driver at a time.
func isInDriver(conn *sql.Conn) bool {
	entered := make(chan struct{})
	go func() {
		defer close(entered)
		_ = conn.Raw(func(any) error { return nil })
	}()
	select {
	case <-entered:
		return false
	case <-time.After(briefStatement):
		return true
	}
}

// driverCalls counts the calls of pgx that are running on a connection. pgx knows that too, but another goroutine
// may not ask it.
type driverCalls struct{ running atomic.Int32 }

func (c *driverCalls) enter() *driverCalls {
	c.running.Add(1)
	return c
}

func (c *driverCalls) leave() { c.running.Add(-1) }

func (c *driverCalls) areRunning() bool { return c.running.Load() > 0 }

// awaitedTx counts the calls in which a handler waits for the server.
type awaitedTx struct {
	pgx.Tx
	calls *driverCalls
}

func (tx awaitedTx) Begin(ctx context.Context) (pgx.Tx, error) {
	defer tx.calls.enter().leave()
	nested, err := tx.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return awaitedTx{nested, tx.calls}, nil
}

func (tx awaitedTx) Commit(ctx context.Context) error {
	defer tx.calls.enter().leave()
	return tx.Tx.Commit(ctx)
}

func (tx awaitedTx) Rollback(ctx context.Context) error {
	defer tx.calls.enter().leave()
	return tx.Tx.Rollback(ctx)
}

func (tx awaitedTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	defer tx.calls.enter().leave()
	return tx.Tx.Exec(ctx, sql, args...)
}

func (tx awaitedTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error) {
	defer tx.calls.enter().leave()
	return tx.Tx.CopyFrom(ctx, table, columns, source)
}

// Query waits for the first row. So does QueryRow.
func (tx awaitedTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	defer tx.calls.enter().leave()
	return tx.Tx.Query(ctx, sql, args...)
}

func (tx awaitedTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	defer tx.calls.enter().leave()
	return tx.Tx.QueryRow(ctx, sql, args...)
}

func (tx awaitedTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	defer tx.calls.enter().leave()
	return awaitedBatch{tx.Tx.SendBatch(ctx, batch), tx.calls}
}

type awaitedBatch struct {
	pgx.BatchResults
	calls *driverCalls
}

func (b awaitedBatch) Exec() (pgconn.CommandTag, error) {
	defer b.calls.enter().leave()
	return b.BatchResults.Exec()
}

func (b awaitedBatch) Query() (pgx.Rows, error) {
	defer b.calls.enter().leave()
	return b.BatchResults.Query()
}

func (b awaitedBatch) QueryRow() pgx.Row {
	defer b.calls.enter().leave()
	return b.BatchResults.QueryRow()
}

func (b awaitedBatch) Close() error {
	defer b.calls.enter().leave()
	return b.BatchResults.Close()
}
