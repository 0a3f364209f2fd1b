package pgtx

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// A limit is a setting of the server: its name, and an expression for its present value in
// milliseconds. Their names do not depend on search_path.
const (
	// idleLimit ends a client that sends no next statement.
	idleLimit = `('idle_in_transaction_session_timeout', pg_catalog.date_part('epoch', pg_catalog.current_setting('idle_in_transaction_session_timeout')::pg_catalog.interval) OPERATOR(pg_catalog.*) 1000)`
	// writeLimit ends a client that does not take a large result. Only Linux has it, and other
	// systems would log each attempt (PostgreSQL documentation, "Connection Settings").
	writeLimit = `('tcp_user_timeout', CASE WHEN pg_catalog.version() OPERATOR(pg_catalog.~) 'linux' THEN pg_catalog.current_setting('tcp_user_timeout')::pg_catalog.float8 END)`
	// lockLimit ends a statement that waits for a lock.
	lockLimit = `('lock_timeout', pg_catalog.date_part('epoch', pg_catalog.current_setting('lock_timeout')::pg_catalog.interval) OPERATOR(pg_catalog.*) 1000)`

	silenceLimits = idleLimit + ", " + writeLimit
)

// lowerSQL returns a statement that lowers limits to ms, a number or a query for one. It leaves a
// stricter setting as it is. 0 means no limit. If local is true, they end with the transaction.
func lowerSQL(limits string, ms any, local bool) string {
	return fmt.Sprintf(`SELECT pg_catalog.set_config(name, ms::pg_catalog.text, %t) FROM (SELECT (%v)::pg_catalog.int4) AS wanted (ms), (VALUES %s) AS setting (name, has)
		WHERE has OPERATOR(pg_catalog.=) 0 OR has OPERATOR(pg_catalog.>) ms`, local, ms, limits)
}

// FitLeases lowers the limits of a transaction if the relays' leases are shorter than Patience.
// cursors is the quoted name of the table cursor. A command does not know the relays' settings, but
// a relay at work has at least two thirds of its lease left.
func FitLeases(ctx context.Context, tx pgx.Tx, cursors string) error {
	ms := fmt.Sprintf(`SELECT greatest(%d, least(%d, max(date_part('epoch', lease_until) - date_part('epoch', now())) * 1000)) FROM %s WHERE lease_until > now()`,
		leastPatience.Milliseconds(), Patience.Milliseconds(), cursors)
	_, err := tx.Exec(ctx, lowerSQL(silenceLimits, ms, true))
	return err
}

// LimitLockWait makes the statements of a transaction fail if they wait longer for a lock.
func LimitLockWait(ctx context.Context, tx pgx.Tx, wait time.Duration) error {
	_, err := tx.Exec(ctx, LockWaitSQL(wait))
	return err
}

// LockWaitSQL returns the statement of LimitLockWait.
func LockWaitSQL(wait time.Duration) string { return lowerSQL(lockLimit, wait.Milliseconds(), true) }

// LimitSession makes the server end a session that does not take the result of a single statement.
// Such a statement keeps migrations from its tables. Do not use it behind a pooler.
func LimitSession(ctx context.Context, conn *pgx.Conn) error {
	_, err := conn.Exec(ctx, lowerSQL(writeLimit, Patience.Milliseconds(), false))
	return err
}

// SendEach sends each statement of a batch as a request of its own. The limit for idle
// transactions does not run between the statements of one request.
func SendEach(ctx context.Context, tx pgx.Tx, batch *pgx.Batch) error {
	for _, q := range batch.QueuedQueries {
		if err := tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{q}}).Close(); err != nil {
			return err
		}
	}
	return nil
}

// These are for SQL that we print for people to run. They have no semicolon at their end.
const (
	// BeginScript begins a transaction and limits it.
	BeginScript = string(Write) + "; " + LimitScript
	// LimitScript limits a transaction to Patience. Scripts have no large results, so one limit is enough.
	LimitScript = `SELECT set_config('idle_in_transaction_session_timeout', '5s', true) ` +
		`WHERE current_setting('idle_in_transaction_session_timeout')::interval NOT BETWEEN '1ms' AND '5s'`
)
