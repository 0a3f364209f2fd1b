package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/storetext"
)

// inboxHoldersSQL finds the oldest transactions that have written to the inbox, and for which another
// writer of the inbox waits, or which have been idle for $2. Every role sees the waits. The idle time
// of another role's session needs pg_read_all_stats.
const inboxHoldersSQL = `WITH l AS MATERIALIZED (SELECT * FROM pg_locks), writer AS (
		SELECT l.pid, l.virtualtransaction FROM l JOIN pg_class AS c ON c.oid = l.relation
		WHERE l.mode = 'RowExclusiveLock' AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
			AND c.relnamespace = to_regnamespace($1) AND c.relname = 'inbox')
	SELECT a.pid, writer.virtualtransaction, coalesce(a.application_name, ''), coalesce(a.usename::text, ''), ` + sessionStateSQL + `, a.xact_start
	FROM writer JOIN pg_stat_activity AS a USING (pid)
	WHERE NOT EXISTS (SELECT FROM l WHERE l.pid = a.pid AND NOT l.granted)
		AND (a.state = 'idle in transaction' AND a.state_change <= clock_timestamp() - $2 * interval '1 microsecond'
			OR a.pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM l JOIN writer USING (pid) WHERE l.waitstart < clock_timestamp() - interval '1 second'))
	ORDER BY a.xact_start, a.pid LIMIT 5`

// idleConsumer is how long a consumer's transaction may be idle before it is reported.
const idleConsumer = 30 * time.Second

// findInboxHolders names the sessions of consumers that may be frozen. No finding is Bad, because a
// slow handler looks the same.
func findInboxHolders(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	found, err := inboxHolders(ctx, tx, schema, idleConsumer)
	s.Found = append(s.Found, found...)
	return err
}

func inboxHolders(ctx context.Context, db Querier, schema Schema, idle time.Duration) ([]admin.Finding, error) {
	rows, err := db.Query(ctx, inboxHoldersSQL, schema.quoted(), idle.Microseconds())
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (admin.Finding, error) {
		var l locker
		var began *time.Time
		err := row.Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began)
		l.Since = valueOrZero(began)
		return storetext.PostgresInboxHolder(l.transaction()), err
	})
}
