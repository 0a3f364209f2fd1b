package pgdb

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/postgres/pginbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/pgstore"
)

// Inbox implements database.Database.
func (p *DB) Inbox() inbox.Forgetter { return pgstore.Inbox{DB: p.Pool, Schema: p.Schema} }

// Records implements database.Database.
func (p *DB) Records() *sideeffect.Records {
	return sideeffect.NewRecords(pgstore.Inbox{DB: p.Pool, Schema: p.Schema})
}

// ExpireLeases implements database.Database.
func (p *DB) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := p.Pool.Exec(ctx, `UPDATE `+p.Schema.Table("cursor")+` SET token = gen_random_uuid(), lease_until = clock_timestamp()
		WHERE route = $1 AND owner = $2 AND lease_until > clock_timestamp()`, route, owner)
	return err
}

// A handler's transaction holds an advisory lock for its inbox record; see tryRecord in package pgstore.
// A role may terminate its own sessions, and those of others with pg_signal_backend (PostgreSQL
// documentation, "Server Signaling Functions"). It sees xact_start only in its own, unless it has pg_read_all_stats.
// A commit that waits for a standby is left alone, for the reason that pgtx.DisableCancel gives.
const terminateHandlerSQL = `SELECT coalesce(bool_or(pg_catalog.pg_terminate_backend(pid)), false)
	FROM pg_catalog.pg_locks AS l JOIN pg_catalog.pg_stat_activity AS a USING (pid)
	WHERE l.granted AND l.locktype = 'advisory' AND a.datname = pg_catalog.current_database()
		AND (l.classid::bigint << 32 | l.objid::bigint) = pg_catalog.hashtextextended($1::text, 0)
		AND a.wait_event IS DISTINCT FROM 'SyncRep'
		AND a.xact_start <= pg_catalog.clock_timestamp() - $2::bigint * interval '1 millisecond'`

// reset_val is the value from the server, database and role, without the relay's own change. Both settings
// are in milliseconds. transaction_timeout exists since PostgreSQL 17.
const exceededLimitSQL = `SELECT coalesce(min(name || ' of ' || reset_val || ' ms'), '') FROM pg_catalog.pg_settings
	WHERE CASE WHEN name IN ('idle_in_transaction_session_timeout', 'transaction_timeout') THEN reset_val::bigint END BETWEEN 1 AND $1::bigint
		AND pg_catalog.pg_postmaster_start_time() < pg_catalog.now() - $1::bigint * interval '1 millisecond'`

var _ database.HandlerSessions = (*DB)(nil)

// TerminateHandler implements database.HandlerSessions.
func (p *DB) TerminateHandler(ctx context.Context, consumer string, id uuid.UUID, minAge time.Duration) (terminated bool, err error) {
	lock := pginbox.LockName(p.Schema.Name(), consumer, id)
	err = p.Pool.QueryRow(ctx, terminateHandlerSQL, lock, minAge.Milliseconds()).Scan(&terminated)
	return terminated, err
}

// EndLeftSession implements database.HandlerSessions.
func (p *DB) EndLeftSession(consumer string, ids []uuid.UUID, from, to time.Time) {
	pginbox.EndLeftSession(p.Pool, p.Schema.Name(), consumer, ids, from, to)
}

// ExceededLimit implements database.HandlerSessions.
func (p *DB) ExceededLimit(ctx context.Context, age time.Duration) (limit string, err error) {
	err = p.Pool.QueryRow(ctx, exceededLimitSQL, age.Milliseconds()).Scan(&limit)
	return limit, err
}
