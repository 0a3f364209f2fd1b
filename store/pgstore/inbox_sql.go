package pgstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/pgtx"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/store/internal/places"
)

// SQLInbox is Inbox for database/sql. Both use the same table, so a consumer can switch between
// them. DB is required. An empty Schema means DefaultSchema. SQLInbox is safe for concurrent use.
//
// If DB comes from stdlib.OpenDBFromPool, call its SetMaxOpenConns with the pool's size.
type SQLInbox struct {
	DB     *sql.DB
	Schema Schema
}

var (
	_ inbox.Store[*sql.Tx] = SQLInbox{}
	_ inbox.Forgetter      = SQLInbox{}
	_ inbox.Reserver       = SQLInbox{}
)

// Reserve implements inbox.Reserver; see Inbox.Reserve. The size of the pool is that of
// DB.SetMaxOpenConns.
func (i SQLInbox) Reserve(ctx context.Context) (release func(), err error) {
	return places.Take(ctx, i)
}

// PoolLimit tells a relay which pool Reserve limits, and how. Applications do not need it.
func (i SQLInbox) PoolLimit() (pool any, connections, handlers int) {
	return places.SQLLimit(i.DB)
}

// InTx runs fn in a new transaction; see Inbox.InTx.
func (i SQLInbox) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	var ended endedTx
	done := false
	connect, stopWatching := i.watchedConnect(ctx)
	defer stopWatching()
	handler := sqltx.Handler{DB: i.DB, Connect: connect, Who: "pgstore: inbox", Interrupter: pgxInterrupter, DisableCancel: pgxDisableCancel}
	rollbackErr, err := handler.Run(ctx, timed(&ended.took, func(tx *sql.Tx) error {
		err := fn(tx)
		done = err == nil
		return err
	}))
	if sqlState(rollbackErr) != "" { // the server says why it has ended the session
		err = fmt.Errorf("%w; the handler returned: %w", rollbackErr, err)
	}
	ended.err, ended.broke = err, rollbackErr != nil || (done && isBroken(err))
	return ended.classify(ctx, func(ctx context.Context, statement string, args ...any) pgx.Row {
		return i.DB.QueryRowContext(ctx, statement, args...)
	})
}

// pgxInterrupter implements sqltx.Handler.Interrupter for the driver of pgx.
func pgxInterrupter(driverConn any) func() {
	if conn := pgConnOf(driverConn); conn != nil {
		return func() { severConn(conn) }
	}
	return nil
}

// pgxDisableCancel implements sqltx.Handler.DisableCancel for the driver of pgx.
func pgxDisableCancel(driverConn any) (enable func()) {
	if conn := pgConnOf(driverConn); conn != nil {
		return pgtx.DisableCancel(conn)
	}
	return func() {}
}

// pgConnOf returns nil for a connection of another driver.
func pgConnOf(driverConn any) *pgconn.PgConn {
	switch conn := driverConn.(type) {
	case interface{ Conn() *pgx.Conn }:
		return conn.Conn().PgConn()
	case interface{ Raw() driver.Conn }: // a wrapper such as that of github.com/XSAM/otelsql
		return pgConnOf(conn.Raw())
	}
	return nil
}

// Record records in tx that the consumer has handled the message; see Inbox.Record.
func (i SQLInbox) Record(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (bool, error) {
	query := func(statement string, args ...any) pgx.Row { return tx.QueryRowContext(ctx, statement, args...) }
	if message := contract.TransactionOf(ctx); message != nil && message.Batch != nil {
		return tryRecordBatch(i.Schema, consumer, message.Batch, query)
	}
	if contract.IsNoWait(ctx) {
		return tryRecord(i.Schema, consumer, id, query)
	}
	n, err := sqltx.Affected(tx.ExecContext(ctx, i.Schema.sql(recordHandledSQL), consumer, id))
	return n == 1, explainNoInbox(i.Schema, err)
}

// Forget deletes the consumer's records that are older than the given duration; see Inbox.Forget.
func (i SQLInbox) Forget(ctx context.Context, consumer string, older time.Duration) (int64, error) {
	return forgetInPages(consumer, func() (int64, error) {
		return sqltx.Affected(i.DB.ExecContext(ctx, i.Schema.sql(forgetHandledSQL), consumer, older.Microseconds(), forgetPage))
	})
}
