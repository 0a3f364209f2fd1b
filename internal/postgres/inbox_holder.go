package postgres

import (
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/contract"
)

const (
	// RecordLockKey is the key of the advisory lock that a handler holds with its inbox record. $1 is the consumer, $2 the
	// message's ID and $3 the schema.
	RecordLockKey = `hashtextextended('postrider inbox ' || $3::text || ' ' || $1::text || ' ' || $2::uuid::text, 0)`

	recordHolderSQL = `SELECT pid, l.virtualtransaction, coalesce(a.application_name, ''), coalesce(a.usename::text, ''), ` + sessionStateSQL + `, a.xact_start
		FROM pg_locks AS l JOIN pg_stat_activity AS a USING (pid)
		WHERE l.granted AND l.locktype = 'advisory' AND a.datname = current_database() AND (l.classid::bigint << 32 | l.objid::bigint) = ` + RecordLockKey
)

// ExplainHeldRecord returns a contract.ErrRecordHeld that names the transaction which holds an inbox record.
func ExplainHeldRecord(schema Schema, consumer string, id uuid.UUID, query func(statement string, args ...any) pgx.Row) error {
	var l locker
	var began *time.Time
	if query(recordHolderSQL, consumer, id, schema.Name()).Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began) != nil {
		return contract.ErrRecordHeld // most likely it has just ended
	}
	if l.State == storefindings.AwaitsStandby {
		return fmt.Errorf("%w: its commit waits for a synchronous standby, so bring that back", contract.ErrRecordHeld)
	}
	l.Since = valueOrZero(began)
	return fmt.Errorf("%w: %s; if that process is frozen, resume or stop it, or run: %s", contract.ErrRecordHeld, l.Holder, l.transaction().EndSQL())
}
