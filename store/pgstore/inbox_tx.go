package pgstore

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

// cancelTimeout limits the request that cancels an abandoned statement.
const cancelTimeout = 5 * time.Second

var errUnfinished = errors.New("the handler returned while a query of its transaction was unfinished: " +
	"close all rows and batch results, and wait for goroutines that use the transaction")

// handlerTx is the transaction that a handler gets. It defers a Commit, because the handler may fail after it.
type handlerTx struct {
	pgx.Tx
	schema     Schema
	message    *contract.Transaction
	db         pgtx.DB       // has begun it
	pooled     *pgxpool.Conn // nil unless the inbox has acquired the connection itself
	record     *recordResult // not nil if the record was sent with BEGIN, until Record has taken it
	deadline   claimDeadline
	rolledBack bool
	severed    bool
}

// Commit notes that the handler wants to commit. That happens if it returns nil.
func (tx *handlerTx) Commit(context.Context) error {
	if tx.rolledBack || tx.message.CommitDeferred {
		return pgx.ErrTxClosed
	}
	if conn := tx.Conn(); conn != nil && conn.PgConn().TxStatus() == txFailed {
		return pgx.ErrTxCommitRollback
	}
	tx.message.CommitDeferred = true
	return nil
}

// Rollback does nothing after Commit, as in pgx, so that a handler may defer it.
func (tx *handlerTx) Rollback(ctx context.Context) error {
	if tx.message.CommitDeferred {
		return pgx.ErrTxClosed
	}
	tx.rolledBack = true
	return tx.Tx.Rollback(ctx)
}

// Values of pgconn.PgConn.TxStatus.
const (
	txNone   = 'I'
	txFailed = 'E'
)

// runHandler is InTx for the transaction of a message. broke says that it has lost its connection.
func (i Inbox) runHandler(ctx context.Context, message *contract.Transaction, fn func(pgx.Tx) error) (broke bool, err error) {
	tx := &handlerTx{schema: i.Schema, message: message, db: i.DB}
	defer tx.release(ctx)
	defer func() { err = tx.deadline.explain(err) }()
	if err := i.begin(ctx, tx); err != nil {
		return false, err
	}
	conn := tx.Conn()
	if conn != nil {
		message.Abandon = func() bool { return tx.sever(conn) }
	}
	err = fn(tx)
	if tx.severed {
		return false, err
	}
	if conn != nil && conn.PgConn().IsBusy() {
		tx.sever(conn)
		return false, errors.Join(err, errUnfinished)
	}
	closed := conn != nil && conn.IsClosed()
	if conn != nil && !closed && !tx.rolledBack { // by a statement such as COMMIT
		message.EndedByHandler = conn.PgConn().TxStatus() == txNone
	}
	if err == nil && (tx.rolledBack || message.EndedByHandler) {
		err = contract.ErrRolledBack
	}
	if err == nil {
		err = pgtx.Commit(ctx, tx.db, tx.Tx)
		return closed || isBroken(err), err
	}
	rollbackErr := tx.Tx.Rollback(ctx)
	if postgres.SQLState(rollbackErr) != "" { // the server says why it has ended the session
		err = fmt.Errorf("%w; the handler returned: %w", rollbackErr, err)
	}
	return closed || isBroken(rollbackErr), err
}

// begin begins the transaction. On a pool, a relay's handler of one message gets its record in the same
// round trip.
func (i Inbox) begin(ctx context.Context, tx *handlerTx) (err error) {
	pool, isPool := i.DB.(*pgxpool.Pool)
	if !isPool {
		tx.Tx, err = i.DB.Begin(ctx)
		return err
	}
	message := tx.message
	if message.InRelay {
		tx.pooled, err = acquire(ctx, pool, pool.Acquire)
	} else {
		tx.pooled, err = pool.Acquire(ctx)
	}
	if err != nil {
		return err
	}
	conn := tx.pooled.Conn()
	tx.db = conn
	store, ok := message.Store.(Inbox)
	isSureToLock := ok && store == i && message.InRelay
	if isSureToLock {
		tx.deadline.start(pool, conn.PgConn())
		message.Claimed = tx.deadline.stop
	}
	if !isSureToLock || message.Batch != nil {
		tx.Tx, err = conn.Begin(ctx)
		return err
	}
	var record recordResult
	var batch pgx.Batch
	batch.BeginTx(pgx.TxOptions{})
	id := message.ID.String() // pgx encodes a uuid.UUID through driver.Valuer, which is much slower
	batch.Queue(i.Schema.SQL(tryRecordSQL), message.Consumer, id, i.Schema.Name())
	results := conn.SendBatch(ctx, &batch)
	tx.Tx, tx.record = results.Tx(), &record
	if _, err = results.Exec(); err == nil {
		record.scan(results.QueryRow())
	}
	if closeErr := results.Close(); record.err == nil {
		record.err = closeErr
	}
	return explainNoInbox(i.Schema, err)
}

// sever ends the transaction from another goroutine. It reports whether the pool can replace the connection.
func (tx *handlerTx) sever(conn *pgx.Conn) (freed bool) {
	tx.severed = true
	severConn(conn.PgConn())
	tx.deadline.endLeftSession(tx.schema, tx.message)
	if tx.pooled == nil {
		return false
	}
	tx.pooled.Hijack()
	return true
}

// release rolls back what is still open, as after a panic, and returns the connection.
func (tx *handlerTx) release(ctx context.Context) {
	isHijacked := tx.severed && tx.pooled != nil // the handler's goroutines may still use it
	if tx.Tx != nil && !isHijacked {
		_ = tx.Tx.Rollback(ctx) // if it fails, pgx closes the connection
	}
	tx.deadline.stop()
	if tx.pooled != nil && !isHijacked && tx.pooled.Conn().IsClosed() {
		tx.deadline.endLeftSession(tx.schema, tx.message)
	}
	if tx.pooled != nil && !isHijacked {
		tx.pooled.Release()
	}
}

// severConn cancels the running statement and closes the socket. Another goroutine may be using conn.
//
// A server notices a closed socket only after its statement. A pooler passes a cancel request on only
// while the client is connected. So the request comes first, and no new statement can follow it.
func severConn(conn *pgconn.PgConn) {
	ctx, cancel := context.WithTimeout(context.Background(), cancelTimeout)
	defer cancel()
	socket := conn.Conn()
	_ = socket.SetWriteDeadline(time.Now())
	_ = conn.CancelRequest(ctx) // without it, the transaction still ends after the statement
	_ = socket.Close()
}

// exceededLimitSQL finds a limit that a transaction of $1 milliseconds has exceeded, unless the server has
// restarted meanwhile.
const exceededLimitSQL = `SELECT name FROM pg_settings
	WHERE CASE WHEN name IN ('idle_in_transaction_session_timeout', 'transaction_timeout') THEN setting::bigint BETWEEN 1 AND $1::bigint END
	AND pg_postmaster_start_time() < now() - $1::bigint * interval '1 millisecond' ORDER BY name LIMIT 1`

const (
	// shortestLimit is the duration below which a lost transaction is not compared with the server's limits.
	shortestLimit = 100 * time.Millisecond
	// limitLookupTimeout limits that comparison, because the server may be unavailable.
	limitLookupTimeout = 2 * time.Second
)

// endedTx is a handler's transaction that has ended.
type endedTx struct {
	err   error
	broke bool // it has lost its connection
	took  time.Duration
}

// classify gives the error its class. A transaction that exceeded a time limit looks like an outage, but
// would exceed it again. So its error stays an ordinary one. query runs on another connection.
func (tx endedTx) classify(ctx context.Context, query func(context.Context, string, ...any) pgx.Row) error {
	if tx.err == nil {
		return nil
	}
	if errors.Is(tx.err, pgx.ErrTxCommitRollback) {
		return fmt.Errorf("the handler continued after a statement had failed, so PostgreSQL rolled back all its changes; "+
			"return that error, or run the statement in a savepoint: %w", tx.err)
	}
	if setting := tx.exceededLimit(ctx, query); setting != "" {
		return fmt.Errorf("the transaction was ended because the handler exceeded %s; make it faster, or raise that setting: %w", setting, tx.err)
	}
	return classifyInboxError(ctx, tx.err, tx.broke)
}

// exceededLimit returns the setting that has ended the transaction, or "".
func (tx endedTx) exceededLimit(ctx context.Context, query func(context.Context, string, ...any) pgx.Row) (setting string) {
	// The codes are in PostgreSQL's "Error Codes". PgBouncer has one code for all errors; the texts are in its janitor.c.
	code, text := postgres.SQLState(tx.err), tx.err.Error()
	fromPooler := code == "08P01" || (tx.broke && strings.Contains(text, "08P01")) // the handler may not have wrapped it
	switch {
	case code == "25P03":
		return "idle_in_transaction_session_timeout"
	case code == "25P04":
		return "transaction_timeout"
	case fromPooler && strings.Contains(text, "idle transaction timeout"):
		return "PgBouncer's idle_transaction_timeout"
	case fromPooler && strings.Contains(text, "transaction timeout"):
		return "PgBouncer's transaction_timeout"
	case code != "" || !tx.broke || tx.took < shortestLimit || ctx.Err() != nil:
		return ""
	}
	// The server's last message was lost with the connection, or the handler has dropped it.
	ctx, cancel := context.WithTimeout(ctx, limitLookupTimeout)
	defer cancel()
	if query(ctx, exceededLimitSQL, tx.took.Milliseconds()).Scan(&setting) != nil {
		return ""
	}
	return setting
}

// timed returns fn, changed so that it notes how long it takes.
func timed[Tx any](took *time.Duration, fn func(Tx) error) func(Tx) error {
	return func(tx Tx) error {
		began := time.Now()
		err := fn(tx)
		*took = time.Since(began)
		return err
	}
}
