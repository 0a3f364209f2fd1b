// Package pgtx begins our own transactions on PostgreSQL. The server ends such a transaction once
// its client has frozen or vanished, so its locks do not outlive a lease.
//
// The limits are settings of the transaction, not of the session. So they work behind a pooler in
// transaction mode, and they never reach an application that shares the pool. They do not limit a
// transaction that is at work or waits for a lock.
package pgtx

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// Patience is how long the server waits for a silent client, unless leases are shorter. It is a
	// third of the default lease, so a relay that waits meanwhile keeps its lease.
	Patience = 5 * time.Second
	// leastPatience is the shortest lease that the settings allow.
	leastPatience = time.Second
)

// PatienceFor returns how long the server waits for a silent client whose leases last that long.
func PatienceFor(lease time.Duration) time.Duration { return min(max(lease, leastPatience), Patience) }

// Mode is the kind of a transaction. It never depends on the defaults of the role.
type Mode string

// The modes.
const (
	Write    Mode = "BEGIN ISOLATION LEVEL READ COMMITTED"
	Read     Mode = "BEGIN ISOLATION LEVEL READ COMMITTED READ ONLY"
	Snapshot Mode = "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY" // all statements see one state
	// Bookkeeping is Write for what a failover may lose without harm, such as a lease. Its commit can be
	// cancelled, so that a missing standby does not fill the server with sessions that nobody waits for.
	Bookkeeping Mode = Write + " /* bookkeeping */"
)

// With adds a statement without arguments, which runs in the round trip of Begin.
func (m Mode) With(statement string) Mode { return m + "; " + Mode(statement) }

// isWrite reports whether m is Write, with or without more statements.
func (m Mode) isWrite() bool {
	begin, _, _ := strings.Cut(string(m), ";")
	return Mode(begin) == Write
}

// DB is a connection or a pool of pgx.
type DB interface {
	BeginTx(ctx context.Context, opts pgx.TxOptions) (pgx.Tx, error)
}

// Begin begins a transaction and sets its limits, in one round trip. lease is how long the caller's
// leases last. A caller without leases passes Patience, and may then call FitLeases.
func Begin(ctx context.Context, db DB, mode Mode, lease time.Duration) (pgx.Tx, error) {
	limits := lowerSQL(silenceLimits, PatienceFor(lease).Milliseconds(), true)
	tx, err := db.BeginTx(ctx, pgx.TxOptions{BeginQuery: string(mode) + "; " + limits})
	if conn, ok := db.(*pgx.Conn); ok && err != nil { // a pool drops such a connection by itself
		_, _ = conn.Exec(ctx, "ROLLBACK")
	}
	return tx, err
}

// Run runs work in a transaction of Begin, and commits it if work returns nil. The error wraps
// ErrEnded if the server has ended the transaction. If the commit gets no answer, nobody knows its result.
func Run(ctx context.Context, db DB, mode Mode, lease time.Duration, work func(pgx.Tx) error) error {
	tx, err := Begin(ctx, db, mode, lease)
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx) //nolint:errcheck // if it fails, pgx closes the connection
	err = work(tx)
	switch {
	case err == nil && mode.isWrite():
		err = Commit(ctx, db, tx)
	case err == nil:
		err = tx.Commit(ctx)
	case errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, io.ErrUnexpectedEOF):
		return fmt.Errorf("%w, because the connection was lost: %w", ErrEnded, err)
	}
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && e.Code == idleTimeout {
		return fmt.Errorf("%w, because this program was suspended or cut off for too long: %w", ErrEnded, e)
	}
	return err
}

// Refused reports whether the server has answered a commit with an error, and so has saved nothing. A server that
// shuts down says FATAL, even if it has committed.
func Refused(err error) bool {
	answer, answered := errors.AsType[*pgconn.PgError](err)
	return answered && answer.SeverityUnlocalized == "ERROR"
}

// ErrEnded means that the server has ended a transaction, and has saved nothing of it.
var ErrEnded = errors.New("the database rolled the open transaction back")

// idleTimeout is idle_in_transaction_session_timeout (PostgreSQL documentation, "Error Codes").
const idleTimeout = "25P03"
