package mysqlstore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/sqltx"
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
// ignores the error of a deadlock, nothing is committed, and the error is ErrTransactionEnded. fn
// must not run statements that commit implicitly, such as CREATE TABLE or TRUNCATE.
//
// The error has the class outbox.ClassUnavailable if the connection breaks, or if the server shuts
// down, is read-only, or is out of connections, memory or disk.
func (i Inbox) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	if i.DB == nil {
		return errors.New("mysqlstore: inbox: DB is nil")
	}
	var took time.Duration
	broke, err := runHandler(ctx, i.DB, func(tx *sql.Tx) error {
		began := time.Now()
		err := fn(tx)
		took = time.Since(began)
		return err
	})
	if _, classified := errors.AsType[*outbox.Error](err); err == nil || classified {
		return err
	}
	// The driver also closes the connection when a statement's context ends.
	ended := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	if broke && !ended {
		if setting := exceededLimit(ctx, i.DB, took); setting != "" { // it would happen again, so it is no outage
			return fmt.Errorf("the transaction was ended because the handler exceeded %s; make it faster, or raise that setting: %w", setting, err)
		}
	}
	if broke && !ended || hasCode(err, unavailableCodes...) {
		return outbox.TimedOut(err) // one message may be the cause
	}
	return err
}

// idleLimitsSQL reads the settings that end an idle session, in seconds. Only MariaDB has those for transactions.
const idleLimitsSQL = `SHOW SESSION VARIABLES WHERE Variable_name IN ('wait_timeout', 'idle_transaction_timeout', 'idle_write_transaction_timeout')`

// limitLookupTimeout limits exceededLimit, because the server may be unavailable.
const limitLookupTimeout = 2 * time.Second

// exceededLimit returns the setting that explains why a handler of this duration has lost its connection, or "".
// The error does not tell, because the server may close the connection without a message.
func exceededLimit(ctx context.Context, db *sql.DB, took time.Duration) (setting string) {
	if took < time.Second {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, limitLookupTimeout)
	defer cancel()
	_ = sqltx.EachRow(ctx, db, idleLimitsSQL, nil, func(scan func(...any) error) error {
		var name string
		var seconds float64
		err := scan(&name, &seconds)
		if seconds > 0 && seconds <= took.Seconds() {
			setting = name
		}
		return err
	})
	return setting
}

// runHandler does the work of InTx. broke says that the transaction has lost its connection.
func runHandler(ctx context.Context, db *sql.DB, fn func(*sql.Tx) error) (broke bool, err error) {
	conn, err := db.Conn(ctx)
	if err != nil {
		return false, fmt.Errorf("mysqlstore: inbox: connect: %w", err)
	}
	var lock sessionLock
	message := contract.TransactionOf(ctx)
	if message != nil && message.InRelay {
		lock = newSessionLock()
	}
	defer func() {
		sqltx.Discard(conn)
		cancelled := ctx.Err() != nil || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
		if lock != "" && broke && cancelled {
			lock.kill(ctx, db)
		}
	}()
	var tx *sql.Tx
	if _, err = conn.ExecContext(ctx, borrowSessionSQL+lock.takeSQL()); err == nil {
		// database/sql would roll back when ctx ends, without telling when and whether that worked.
		tx, err = conn.BeginTx(context.WithoutCancel(ctx), nil)
	}
	if err != nil {
		return isBroken(err), fmt.Errorf("mysqlstore: inbox: begin: %w", err)
	}
	rollBack := sync.OnceValue(tx.Rollback)
	defer func() { _ = rollBack() }() // for a panic
	defer context.AfterFunc(ctx, func() { _ = rollBack() })()
	if lock != "" {
		message.Abandon = func() bool {
			var closed sync.WaitGroup
			closed.Go(func() { // meanwhile, because the KILL may need its place in the pool
				_ = rollBack()
				sqltx.Discard(conn)
			})
			lock.kill(ctx, db)
			closed.Wait()
			return true
		}
	}

	var endErr error
	handlerFailed := false
	err = inOneTransaction(ctx, tx, "postrider_inbox", func() error {
		err := fn(tx)
		handlerFailed = err != nil
		return err
	})
	if err != nil {
		endErr = rollBack()
		if sqltx.NoteRollback(ctx, endErr) && !handlerFailed {
			err = contract.ErrRolledBack
		}
	} else if endErr = tx.Commit(); endErr != nil {
		err = fmt.Errorf("mysqlstore: inbox: commit: %w", endErr)
	}
	// After an error of the end, turning autocommit on could commit. After a switchover, only a new
	// connection reaches the new primary.
	if endErr == nil && !hasCode(err, readOnlyCodes...) {
		if _, err := conn.ExecContext(ctx, returnSessionSQL+lock.releaseSQL()); err == nil {
			_ = conn.Close()
		}
	}
	return isBroken(endErr), err
}

const (
	// killTimeout limits the wait for a second connection and its KILL.
	killTimeout = 5 * time.Second
)

// sessionLock is the name of a user lock that identifies a handler's session. Unlike a connection ID, it
// cannot mean another session after a restart or a failover. The empty name stands for no lock.
type sessionLock string

func newSessionLock() sessionLock { return sessionLock("postrider handler " + uuid.NewString()) }

// takeSQL and releaseSQL continue a SET statement.
func (l sessionLock) takeSQL() string    { return l.assignSQL(`GET_LOCK('%s', 0)`) }
func (l sessionLock) releaseSQL() string { return l.assignSQL(`RELEASE_LOCK('%s')`) }

func (l sessionLock) assignSQL(call string) string {
	if l == "" {
		return ""
	}
	return ", @postrider_lock = " + fmt.Sprintf(call, l)
}

// kill ends the session that has the lock, if there is one. The driver only closes its socket, and the
// server would finish the statement with all its locks. A user may always kill its own sessions.
func (l sessionLock) kill(ctx context.Context, db *sql.DB) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), killTimeout)
	defer cancel()
	conn, err := db.Conn(ctx)
	if err != nil {
		return
	}
	defer conn.Close()
	var id sql.NullInt64
	if conn.QueryRowContext(ctx, fmt.Sprintf(`SELECT IS_USED_LOCK('%s')`, l)).Scan(&id) == nil && id.Valid {
		_, _ = conn.ExecContext(ctx, fmt.Sprintf(`KILL CONNECTION %d`, id.Int64)) // it may just have ended
	}
}
