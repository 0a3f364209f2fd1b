package postgres

import (
	"context"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
)

const (
	// inboxWritersSQL lists the transactions that have written to the inbox, and for how long each has waited for a lock.
	// One with an advisory lock belongs to a route's handler, which never waits long for an inbox record.
	inboxWritersSQL = `WITH RECURSIVE l AS MATERIALIZED (SELECT * FROM pg_locks), writer AS (
		SELECT w.pid, w.virtualtransaction, (SELECT min(waitstart) FROM l WHERE l.pid = w.pid AND NOT l.granted) AS waits_since,
			ARRAY(SELECT l.classid::bigint << 32 | l.objid::bigint FROM l WHERE l.pid = w.pid AND l.granted AND l.locktype = 'advisory') AS advisory
		FROM l AS w JOIN pg_class AS c ON c.oid = w.relation
		WHERE w.mode = 'RowExclusiveLock' AND w.database = (SELECT oid FROM pg_database WHERE datname = current_database())
			AND c.relnamespace = to_regnamespace($1) AND c.relname = 'inbox'),
		waiter AS (SELECT * FROM writer WHERE waits_since < clock_timestamp() - interval '1 second')`

	// inboxHoldersSQL finds the oldest of them for which a broker's consumer waits, or which have been idle for $2. It
	// leaves out the calls of the consumers $4 with the messages $5, by their RecordLockKey. Every role sees the waits.
	// The idle time of another role's session needs pg_read_all_stats.
	inboxHoldersSQL = inboxWritersSQL + `
	SELECT a.pid, writer.virtualtransaction, coalesce(a.application_name, ''), coalesce(a.usename::text, ''), ` + sessionStateSQL + `, a.xact_start
	FROM writer JOIN pg_stat_activity AS a USING (pid)
	WHERE writer.waits_since IS NULL
		AND (a.state = 'idle in transaction' AND a.state_change <= clock_timestamp() - $2 * interval '1 microsecond'
			OR a.pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM waiter WHERE advisory = '{}'))
		AND NOT writer.advisory && ARRAY(SELECT hashtextextended('postrider inbox ' || $3::text || ' ' || consumer || ' ' || id, 0)
			FROM unnest($4::text[], $5::text[]) AS in_time (consumer, id))
	ORDER BY a.xact_start, a.pid LIMIT 5`

	// handlerBlockersSQL finds the transactions at the head of the queues in which the other waiters stand. It also
	// returns how many wait for each, since when, and one of the tables if a lock names it.
	handlerBlockersSQL = inboxWritersSQL + `, chain (first, pid) AS (
			SELECT pid, unnest(pg_blocking_pids(pid)) FROM waiter UNION SELECT first, unnest(pg_blocking_pids(pid)) FROM chain)
	SELECT a.pid, v.virtualxid, coalesce(a.application_name, ''), coalesce(a.usename::text, ''), ` + sessionStateSQL + `, a.xact_start,
		count(*), min(waiter.waits_since),
		coalesce((SELECT min(l.relation::regclass::text) FROM l WHERE l.pid = ANY (array_agg(waiter.pid)) AND (l.locktype = 'tuple' OR NOT l.granted)), '')
	FROM chain JOIN waiter ON waiter.pid = chain.first JOIN pg_stat_activity AS a ON a.pid = chain.pid
		JOIN l AS v ON v.pid = a.pid AND v.locktype = 'virtualxid' AND v.virtualxid = v.virtualtransaction
	WHERE NOT EXISTS (SELECT FROM l WHERE l.pid = a.pid AND NOT l.granted) AND (waiter.advisory <> '{}' OR a.pid NOT IN (SELECT pid FROM writer))
	GROUP BY 1, 2, 3, 4, 5, 6 ORDER BY 8, 1 LIMIT 5`
)

// idleConsumer is how long a consumer's transaction may be idle before it is reported.
const idleConsumer = 30 * time.Second

// findInboxHolders names the sessions of consumers that may be frozen. No finding is Bad, because a
// slow handler looks the same, unless its relay reports that it is within its timeout.
func findInboxHolders(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	found, err := inboxHolders(ctx, tx, schema, idleConsumer, s.Routes)
	s.Found = append(s.Found, found...)
	return err
}

func inboxHolders(ctx context.Context, db Querier, schema Schema, idle time.Duration, routes []admin.RouteStatus) ([]admin.Finding, error) {
	consumers, ids := callsInTime(routes)
	rows, err := db.Query(ctx, inboxHoldersSQL, schema.Quoted(), idle.Microseconds(), schema.Name(), consumers, ids.Strings())
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (admin.Finding, error) {
		var l locker
		var began *time.Time
		err := row.Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began)
		l.Since = valueOrZero(began)
		return storefindings.PostgresInboxHolder(l.transaction()), err
	})
}

// callsInTime returns the consumer and the first message of each long call that is within its timeout.
func callsInTime(routes []admin.RouteStatus) (consumers []string, ids uuid.UUIDs) {
	for i := range routes {
		for _, t := range routes[i].Traffic {
			if t.Calls == nil {
				continue
			}
			for _, id := range t.Calls.Long {
				consumers, ids = append(consumers, t.Calls.Inbox), append(ids, id)
			}
		}
	}
	return consumers, ids
}

// findHandlerBlockers names the sessions for whose locks handlers wait.
func findHandlerBlockers(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	rows, err := tx.Query(ctx, handlerBlockersSQL, schema.Quoted())
	if err != nil {
		return err
	}
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (admin.Finding, error) {
		var l locker
		var began *time.Time
		var calls int64
		err := row.Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began, &calls, &l.atLeast, &l.table)
		l.Since = valueOrZero(began)
		return storefindings.PostgresHandlerBlocker(l.transaction(), calls, l.table, l.atLeast), err
	})
	s.Found = append(s.Found, found...)
	return err
}
