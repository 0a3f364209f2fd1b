package pgstore

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/db/pgtx"
)

// endStalledSQL ends a session that has locked the cursor's row, and whose client has stopped in
// the middle of a request or of its answer. The server's limit for idle transactions does not apply
// then, because it runs only between two requests.
//
// Only our own programs write to the table cursor like that. A person's session in psql is idle
// instead, and stays. A row that is being inserted cannot be seen, so then the lock on the table
// counts. A role may end only its own sessions.
const endStalledSQL = `SELECT a.pid, pg_terminate_backend(a.pid) FROM pg_stat_activity AS a
	WHERE a.datname = current_database() AND a.usename = current_user AND a.backend_xid IS NOT NULL
		AND a.state = 'active' AND a.wait_event IN ('ClientRead', 'ClientWrite') AND a.state_change < clock_timestamp() - $4 * interval '1 microsecond'
		AND a.pid IN (SELECT pid FROM pg_locks WHERE relation = $3::text::regclass AND mode IN ('RowShareLock', 'RowExclusiveLock'))
		AND (SELECT bool_or(c.xmax = a.backend_xid) FROM {s}.cursor AS c WHERE c.route = $1 AND $2::int IN (c.shard, -1)) IS NOT FALSE`

// allShards stands for every shard of a route.
const allShards = -1

// takeoverMode is for a transaction that waits so long for a lock, and whose commit waits for the disk.
func takeoverMode(wait time.Duration) pgtx.Mode {
	return pgtx.Bookkeeping.With(pgtx.LockWaitSQL(wait)).With(durableSQL)
}

// takeOver runs take, which locks the cursor at, in a transaction. It does not wait long for a lock,
// because the holder may have frozen. If the server cannot notice that, takeOver ends the holder's
// session and tries again.
func (s Schema) takeOver(ctx context.Context, db DB, at RouteShard, lease time.Duration, take func(pgx.Tx) error) error {
	wait := pgtx.PatienceFor(lease) / 2
	try := func() error { return pgtx.Run(ctx, db, takeoverMode(wait), lease, take) }
	err := try()
	if sqlState(err) != lockNotAvailable {
		return err
	}
	// If this fails, or finds nothing, the server may still have ended the holder meanwhile.
	_, _ = db.Exec(ctx, s.sql(endStalledSQL), at.Route, at.Shard, s.Table("cursor"), (wait / 2).Microseconds())
	if err = try(); sqlState(err) == lockNotAvailable {
		return fmt.Errorf("another session holds a lock, and postrider status names it: %w", err)
	}
	return err
}
