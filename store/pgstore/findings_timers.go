package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/storetext"
)

// timerHolderSQL finds the transaction whose id is the xmax of a timer. The id of a released savepoint is
// not in pg_locks. If such an id is in progress, it belongs to one of the older transactions that use the
// table, so the statement returns that one if there is no other. xmax has only the low 32 bits of an id.
const timerHolderSQL = `WITH l AS MATERIALIZED (SELECT * FROM pg_locks WHERE granted), suspect AS (
		SELECT DISTINCT a.pid, l.virtualtransaction, a.application_name, a.usename, ` + sessionStateSQL + ` AS state, a.xact_start,
			EXISTS (SELECT FROM l WHERE l.pid = a.pid AND l.transactionid = t.xmax AND l.mode = 'ExclusiveLock') AS certain
		FROM {s}.timer AS t JOIN l ON l.relation = t.tableoid AND l.mode IN ('RowShareLock', 'RowExclusiveLock')
			JOIN pg_stat_activity AS a ON a.pid = l.pid AND a.datname = current_database(),
			LATERAL (SELECT pg_snapshot_xmin(pg_current_snapshot())::text::bigint) AS oldest (id)
		WHERE t.key = $1::text AND t.topic = $2::text AND t.type = $3::text AND CASE WHEN age(t.xmax) BETWEEN 1 AND age(a.backend_xid)
			THEN pg_xact_status((oldest.id + ((t.xmax::text::bigint - oldest.id) & 4294967295))::text::xid8) = 'in progress' END)
	SELECT pid, virtualtransaction, coalesce(application_name, ''), coalesce(usename::text, ''), state, xact_start
	FROM suspect WHERE certain OR (SELECT count(*) FROM suspect) = 1`

// timerFindings names the session that has locked the first overdue timer. It reports nothing if it cannot tell.
func (a *Admin) timerFindings(ctx context.Context, timers *admin.TimerStatus) []admin.Finding {
	if timers.Overdue == 0 {
		return nil
	}
	var l locker
	var began *time.Time
	err := a.read(ctx, func(tx pgx.Tx) error {
		first := &timers.FirstOverdue
		row := tx.QueryRow(ctx, a.schema.sql(timerHolderSQL), first.Key, first.Topic, first.Type)
		return row.Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began)
	})
	if err != nil {
		return nil
	}
	l.Since = valueOrZero(began)
	return []admin.Finding{storetext.PostgresTimerHolder(l.transaction())}
}
