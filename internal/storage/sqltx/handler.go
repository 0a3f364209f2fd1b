package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"

	"github.com/postrider/postrider/internal/contract"
)

// badConnTries is how often database/sql tries a connection for a new transaction.
const badConnTries = 3

// Handler runs the transactions of an inbox.
type Handler struct {
	DB  *sql.DB
	Who string // begins the errors
	// Connect, if not nil, replaces DB.Conn.
	Connect func(context.Context) (*sql.Conn, error)
	// Ended, if not nil, runs when the transaction has ended, before another can get its connection.
	Ended func()
	// Interrupter returns a function that ends the connection's statement from another goroutine and breaks
	// the connection, or nil. Without one, an abandoned transaction ends after its statement.
	Interrupter func(driverConn any) func()
	// DisableCancel keeps the driver from cancelling the commit on the server, until enable is called. It may be nil.
	DisableCancel func(driverConn any) (enable func())
}

// Run is like the function Run, and serves the contract.Transaction of ctx. rollbackErr is the error of a
// rollback that failed.
func (h Handler) Run(ctx context.Context, fn func(*sql.Tx) error) (rollbackErr, err error) {
	if h.DB == nil {
		return nil, fmt.Errorf("%s: DB is nil", h.Who)
	}
	conn, tx, err := h.begin(ctx)
	if err != nil {
		return nil, fmt.Errorf("%s: begin: %w", h.Who, err)
	}
	defer h.release(conn)
	defer func() { _ = tx.Rollback() }() // for a panic
	if err := fn(tx); err != nil {
		rollbackErr = tx.Rollback()
		NoteRollback(ctx, rollbackErr)
		if errors.Is(rollbackErr, sql.ErrTxDone) {
			rollbackErr = nil
		}
		return rollbackErr, err
	}
	if err = h.commit(conn, tx); err == nil {
		return nil, nil
	}
	if noteEnded(ctx, err) {
		return nil, contract.ErrRolledBack
	}
	return nil, fmt.Errorf("%s: commit: %w", h.Who, err)
}

func (h Handler) release(conn *sql.Conn) {
	if h.Ended != nil {
		h.Ended()
	}
	_ = conn.Close()
}

// commit touches the driver's connection only within Raw, because database/sql may be rolling back meanwhile.
func (h Handler) commit(conn *sql.Conn, tx *sql.Tx) error {
	if h.DisableCancel == nil {
		return tx.Commit()
	}
	enable := func() {}
	_ = conn.Raw(func(driverConn any) error {
		enable = h.DisableCancel(driverConn)
		return nil
	})
	err := tx.Commit()
	_ = conn.Raw(func(any) error { // it fails only if the connection is closed
		enable()
		return nil
	})
	return err
}

func (h Handler) begin(ctx context.Context) (conn *sql.Conn, tx *sql.Tx, err error) {
	connect := h.Connect
	if connect == nil {
		connect = h.DB.Conn
	}
	for range badConnTries {
		if conn, err = connect(ctx); err != nil {
			break
		}
		if message := contract.TransactionOf(ctx); message != nil && message.InRelay {
			message.Abandon = h.abandoner(conn)
		}
		if tx, err = conn.BeginTx(ctx, nil); err == nil {
			break
		}
		h.release(conn)
		if !errors.Is(err, driver.ErrBadConn) {
			break
		}
	}
	return conn, tx, err
}

// abandoner returns contract.Transaction.Abandon. database/sql begins the rollback when the context
// ends, and closing the connection waits for it.
func (h Handler) abandoner(conn *sql.Conn) func() bool {
	var interrupt func()
	if h.Interrupter != nil {
		_ = conn.Raw(func(driverConn any) error {
			interrupt = h.Interrupter(driverConn)
			return nil
		})
	}
	return func() bool {
		if interrupt != nil {
			interrupt()
		}
		_ = conn.Close()
		return true
	}
}

// NoteRollback notes a rollback after an error in the contract.Transaction of ctx. It reports whether the
// handler had called Commit or Rollback before.
func NoteRollback(ctx context.Context, rollbackErr error) bool {
	if message := contract.TransactionOf(ctx); message != nil {
		message.RolledBackBlindly = true
	}
	return noteEnded(ctx, rollbackErr)
}

// noteEnded reports whether the error of a Commit or Rollback means that the handler has called one of
// them before. If so, it notes that in the contract.Transaction of ctx.
func noteEnded(ctx context.Context, endErr error) bool {
	message := contract.TransactionOf(ctx)
	if message == nil || !errors.Is(endErr, sql.ErrTxDone) || ctx.Err() != nil {
		return false
	}
	message.EndedByHandler = true
	return true
}
