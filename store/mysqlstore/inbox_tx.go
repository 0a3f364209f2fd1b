package mysqlstore

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"

	"github.com/postrider/postrider/outbox"
)

const (
	// borrowSessionSQL turns autocommit off. If a handler then ignores a deadlock, its later
	// statements begin a new transaction, which can be rolled back.
	borrowSessionSQL = `SET @postrider_autocommit = @@autocommit, autocommit = 0`
	returnSessionSQL = `SET autocommit = @postrider_autocommit`
)

// unavailableCodes are errors about the server, not about a statement.
var unavailableCodes = append([]uint16{
	1021, 1114, // the disk is full
	1037, 1041, // out of memory
	1040, 1203, // too many connections
	1053, // shutting down
}, readOnlyCodes...)

// InTx runs fn in a transaction. It commits if fn returns nil, and otherwise rolls back. If fn
// ignores the error of a deadlock, nothing is committed, and the error is ErrTransactionEnded.
// fn must not run statements that commit by themselves, such as CREATE TABLE or TRUNCATE.
//
// The error has the class outbox.ClassUnavailable if the connection breaks, or if the server shuts
// down, is read-only, or lacks connections, memory or disk.
func (i Inbox) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	if i.DB == nil {
		return errors.New("mysqlstore: inbox: DB is nil")
	}
	broke, err := runHandler(ctx, i.DB, fn)
	if _, classified := errors.AsType[*outbox.Error](err); err == nil || classified {
		return err
	}
	// The driver also closes the connection when a statement's context ends.
	ended := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if broke && !ended || hasCode(err, unavailableCodes...) {
		return outbox.TimedOut(err) // one message may be the cause
	}
	return err
}

// runHandler does the work of InTx. broke says that the transaction has lost its connection.
func runHandler(ctx context.Context, db *sql.DB, fn func(*sql.Tx) error) (broke bool, err error) {
	conn, err := db.Conn(ctx)
	if err != nil {
		return false, fmt.Errorf("mysqlstore: inbox: connect: %w", err)
	}
	defer discardConn(conn)
	var tx *sql.Tx
	if _, err = conn.ExecContext(ctx, borrowSessionSQL); err == nil {
		// database/sql would roll back when ctx ends, without telling when and whether that worked.
		tx, err = conn.BeginTx(context.WithoutCancel(ctx), nil)
	}
	if err != nil {
		return isBroken(err), fmt.Errorf("mysqlstore: inbox: begin: %w", err)
	}
	rollBack := sync.OnceValue(tx.Rollback)
	defer func() { _ = rollBack() }() // for a panic
	defer context.AfterFunc(ctx, func() { _ = rollBack() })()

	var endErr error
	if err = inOneTransaction(ctx, tx, "postrider_inbox", func() error { return fn(tx) }); err != nil {
		endErr = rollBack()
	} else if endErr = tx.Commit(); endErr != nil {
		err = fmt.Errorf("mysqlstore: inbox: commit: %w", endErr)
	}
	// After an error of the end, turning autocommit on could commit. After a switchover, only a new
	// connection reaches the new primary.
	if endErr == nil && !hasCode(err, readOnlyCodes...) {
		if _, err := conn.ExecContext(ctx, returnSessionSQL); err == nil {
			_ = conn.Close()
		}
	}
	return isBroken(endErr), err
}

// discardConn ends a session, so that its settings and locks do not return to the pool. After
// conn.Close it does nothing.
func discardConn(conn *sql.Conn) {
	_ = conn.Raw(func(any) error { return driver.ErrBadConn })
}
