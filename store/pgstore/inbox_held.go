package pgstore

import (
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
)

// An INSERT cannot skip a row that another transaction is inserting, and nobody can see whose row
// it is. So the handler of a route also takes an advisory lock for its record, in the same
// statement. The primary key alone still decides whether a message was handled.
const (
	recordLockKey = `hashtextextended('postrider inbox ' || $3::text || ' ' || $1::text || ' ' || $2::uuid::text, 0)`

	tryRecordSQL = `WITH try AS MATERIALIZED (SELECT pg_try_advisory_xact_lock(` + recordLockKey + `) AS free),
		added AS (INSERT INTO {s}.inbox (consumer, id) SELECT $1::text, $2::uuid FROM try WHERE free ON CONFLICT DO NOTHING RETURNING 1)
		SELECT free, EXISTS (SELECT FROM added) FROM try`

	recordHolderSQL = `SELECT pid, l.virtualtransaction, coalesce(a.application_name, ''), coalesce(a.usename::text, ''), coalesce(a.state, ''), a.xact_start
		FROM pg_locks AS l JOIN pg_stat_activity AS a USING (pid)
		WHERE l.granted AND l.locktype = 'advisory' AND a.datname = current_database() AND (l.classid::bigint << 32 | l.objid::bigint) = ` + recordLockKey
)

// tryRecord is Record for contract.WithNoWait. query runs a statement in the handler's transaction.
// It uses the statement for batches, which also does not wait for a record that a batch holds.
func tryRecord(schema Schema, consumer string, id uuid.UUID, query func(statement string, args ...any) pgx.Row) (first bool, err error) {
	return tryRecordBatch(schema, consumer, &contract.Batch{IDs: []uuid.UUID{id}}, query)
}

// recordResult is the result of tryRecordSQL.
type recordResult struct {
	free, first bool
	err         error
}

// explain turns the result into that of Record.
func (r recordResult) explain(schema Schema, consumer string, id uuid.UUID, query func(statement string, args ...any) pgx.Row) (first bool, err error) {
	if r.err != nil || r.free {
		return r.first, explainNoInbox(schema, r.err)
	}
	var l locker
	var began *time.Time
	if query(recordHolderSQL, consumer, id, schema.Name()).Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began) != nil {
		return false, contract.ErrRecordHeld // most likely it has just ended
	}
	l.Since = valueOrZero(began)
	return false, fmt.Errorf("%w: %s; if that process is frozen, resume or stop it, or run: "+endTransactionSQL, contract.ErrRecordHeld, l.Holder, l.PID, l.id)
}
