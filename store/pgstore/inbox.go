package pgstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/places"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/outbox"
)

const (
	recordHandledSQL = `INSERT INTO {s}.inbox (consumer, id) VALUES ($1, $2) ON CONFLICT DO NOTHING`
	forgetHandledSQL = `DELETE FROM {s}.inbox WHERE ctid = ANY (ARRAY(SELECT ctid FROM {s}.inbox
		WHERE consumer = $1 AND handled_at <= statement_timestamp() - $2 * interval '1 microsecond' ORDER BY handled_at LIMIT $3))`
)

// undefinedTable is PostgreSQL's code for a missing table (documentation, "Error Codes").
const undefinedTable = "42P01"

// undefinedFunction is its code for a missing function.
const undefinedFunction = "42883"

// forgetPage is how many records one transaction deletes.
const forgetPage = 1000

// Inbox records which messages consumers have handled, in the same transaction as the handler's own
// writes. Pass it to inbox.New. An empty Schema means DefaultSchema. Inbox is safe for concurrent
// use.
type Inbox struct {
	DB     DB
	Schema Schema
}

var (
	_ inbox.Store[pgx.Tx] = Inbox{}
	_ inbox.Forgetter     = Inbox{}
	_ inbox.Reserver      = Inbox{}
)

// Reserve implements inbox.Reserver. If DB is a *pgxpool.Pool, the handlers together leave a
// quarter of its connections free, and at least one unless the pool has only one. Any other DB has
// no limit.
func (i Inbox) Reserve(ctx context.Context) (release func(), err error) {
	return places.Take(ctx, i)
}

// PoolLimit tells a relay which pool Reserve limits, and how. Applications do not need it.
func (i Inbox) PoolLimit() (pool any, connections, handlers int) {
	if pool, ok := i.DB.(*pgxpool.Pool); ok && pool != nil {
		return places.Limit(pool, int(pool.Stat().MaxConns()))
	}
	return nil, 0, 0
}

// InTx runs fn in a new transaction. Errors that the statements did not cause have the class
// outbox.ClassUnavailable: the server is shutting down, is out of connections, memory or disk, or
// is a read-only standby, or the connection broke.
func (i Inbox) InTx(ctx context.Context, fn func(pgx.Tx) error) error {
	if message := contract.TransactionOf(ctx); message != nil {
		var ended endedTx
		ended.broke, ended.err = i.runHandler(ctx, message, timed(&ended.took, fn))
		return ended.classify(ctx, i.DB.QueryRow)
	}
	done, closed := false, false
	work := func(tx pgx.Tx) error {
		conn := tx.Conn()
		err := fn(tx)
		done, closed = err == nil, conn != nil && conn.IsClosed()
		return err
	}
	var err error
	if pool, isPool := i.DB.(*pgxpool.Pool); isPool && contract.IsNoWait(ctx) {
		err = runBrief(ctx, pool, work)
	} else {
		err = pgx.BeginFunc(ctx, i.DB, work)
	}
	return classifyInboxError(ctx, err, closed || done && isBroken(err))
}

// isBroken reports whether an error of the driver means that the connection broke. It must not get
// a handler's error, which may be about another connection.
func isBroken(err error) bool {
	_, network := errors.AsType[*net.OpError](err)
	return network || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, pgconn.ErrConnClosed) || errors.Is(err, driver.ErrBadConn)
}

// classifyInboxError gives errors about the server their class. broke says that the transaction has
// lost its connection.
func classifyInboxError(ctx context.Context, err error, broke bool) error {
	if _, classified := errors.AsType[*outbox.Error](err); err == nil || classified {
		return err
	}
	// The driver also closes the connection when a statement's context ends.
	ended := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if code := postgres.SQLState(err); isServers(code) || code == "" && broke && !ended {
		// One message may be the cause, for example if its query takes all the memory.
		return outbox.TimedOut(err)
	}
	return err
}

// isServers reports whether an error code is about the server (PostgreSQL documentation, "Error
// Codes"). Class 08 is about connections and class 53 about resources. Codes with 57P mean that
// the server is being shut down. A standby answers a write with 25006.
func isServers(code string) bool {
	return strings.HasPrefix(code, "08") || strings.HasPrefix(code, "53") || strings.HasPrefix(code, "57P") || code == "25006"
}

// Record records in tx that the consumer has handled the message. It returns false if that was
// already recorded. If another transaction is recording the same message, Record waits for it to
// end, except when it is called for a route's handler. The error wraps ErrNoSchema if the table is
// missing.
func (i Inbox) Record(ctx context.Context, tx pgx.Tx, consumer string, id uuid.UUID) (bool, error) {
	query := func(statement string, args ...any) pgx.Row { return tx.QueryRow(ctx, statement, args...) }
	if own, ok := tx.(*handlerTx); ok && own.record != nil {
		record := own.record
		own.record = nil
		return record.explain(i.Schema, consumer, id, query)
	}
	if own, ok := tx.(*handlerTx); ok && own.message.Batch != nil {
		return tryRecordBatch(i.Schema, consumer, own.message.Batch, query)
	}
	if contract.IsNoWait(ctx) {
		return tryRecord(i.Schema, consumer, id, query)
	}
	tag, err := tx.Exec(ctx, i.Schema.SQL(recordHandledSQL), consumer, id)
	return tag.RowsAffected() == 1, explainNoInbox(i.Schema, err)
}

// explainNoInbox turns the error about a missing table into ErrNoSchema.
func explainNoInbox(schema Schema, err error) error {
	if postgres.SQLState(err) == undefinedTable {
		return fmt.Errorf("%w (schema %s)", ErrNoSchema, schema.Name())
	}
	return err
}

// Forget deletes the consumer's records that are older than the given duration. It returns how many
// it deleted, even if it also returns an error. It requires the DELETE privilege on the table. It
// implements inbox.Forgetter.
func (i Inbox) Forget(ctx context.Context, consumer string, older time.Duration) (n int64, err error) {
	return forgetInPages(consumer, older, func() (int64, error) {
		tag, err := i.DB.Exec(ctx, i.Schema.SQL(forgetHandledSQL), consumer, older.Microseconds(), forgetPage)
		return tag.RowsAffected(), err
	})
}

// forgetInPages calls deletePage until a page is not full. It returns the sum of the pages.
func forgetInPages(consumer string, older time.Duration, deletePage func() (int64, error)) (n int64, err error) {
	if err := contract.CheckInboxRetention("the argument older of Forget", older); err != nil {
		return 0, fmt.Errorf("delete old inbox records of consumer %s: %w", consumer, err)
	}
	for {
		deleted, err := deletePage()
		if err != nil {
			return n, fmt.Errorf("delete old inbox records of consumer %s: %w", consumer, err)
		}
		n += deleted
		if deleted < forgetPage {
			return n, nil
		}
	}
}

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
	handler := sqltx.Handler{DB: i.DB, Who: "pgstore: inbox", Interrupter: pgxInterrupter, DisableCancel: pgxDisableCancel}
	var deadline claimDeadline
	message := contract.TransactionOf(ctx)
	if pool := poolBehind(message); pool != nil {
		handler.Connect, handler.Ended, message.Claimed = i.connectWithin(&deadline, pool), deadline.stop, deadline.stop
	}
	rollbackErr, err := handler.Run(ctx, timed(&ended.took, func(tx *sql.Tx) error {
		err := fn(tx)
		done = err == nil
		return err
	}))
	if postgres.SQLState(rollbackErr) != "" { // the server says why it has ended the session
		err = fmt.Errorf("%w; the handler returned: %w", rollbackErr, err)
	}
	if err != nil && (deadline.expired.Load() || ctx.Err() != nil) {
		deadline.endLeftSession(i.Schema, message)
	}
	ended.err, ended.broke = deadline.explain(err), rollbackErr != nil || (done && isBroken(err))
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
	n, err := sqltx.Affected(tx.ExecContext(ctx, i.Schema.SQL(recordHandledSQL), consumer, id))
	return n == 1, explainNoInbox(i.Schema, err)
}

// Forget deletes the consumer's records that are older than the given duration; see Inbox.Forget.
func (i SQLInbox) Forget(ctx context.Context, consumer string, older time.Duration) (int64, error) {
	return forgetInPages(consumer, older, func() (int64, error) {
		return sqltx.Affected(i.DB.ExecContext(ctx, i.Schema.SQL(forgetHandledSQL), consumer, older.Microseconds(), forgetPage))
	})
}
