package postgres

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/postgres/pgtx"
)

const (
	// sessionStateSQL is the state of the session a. It is empty if the role lacks the privilege to see it.
	sessionStateSQL = `CASE a.wait_event WHEN 'SyncRep' THEN '` + storefindings.AwaitsStandby + `' ELSE coalesce(a.state, '') END`

	// lockersSQL finds the transactions that have locked rows of the table cursor, or one of our tables
	// as a whole. If such a transaction waits itself, the statement returns the one at the head of
	// the queue in its place. It reads none of our tables, and needs no privileges.
	lockersSQL = `WITH RECURSIVE l AS MATERIALIZED (SELECT * FROM pg_locks), chain (first, tab, pid) AS (
			SELECT l.pid, c.relname, l.pid FROM l JOIN pg_class AS c ON c.oid = l.relation
			WHERE l.granted AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND c.relnamespace = to_regnamespace($1) AND c.relkind = 'r'
				AND (c.relname = 'cursor' AND l.mode IN ('RowShareLock', 'RowExclusiveLock')
					OR c.relname ~ '^(log_[0-9]+|cursor|parked|gap|mark|member|route|meta)$' AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock'))
			UNION SELECT first, tab, unnest(pg_blocking_pids(pid)) FROM chain)
		SELECT a.pid, v.virtualxid, coalesce(a.application_name, ''), coalesce(a.usename::text, ''), ` + sessionStateSQL + `, a.xact_start, min(chain.tab::text),
			ARRAY(SELECT transactionid::text FROM l WHERE l.granted AND l.locktype = 'transactionid' AND l.pid = ANY (array_agg(chain.first))),
			(SELECT min(waitstart) FROM l WHERE NOT l.granted AND a.pid = ANY (pg_blocking_pids(l.pid))), clock_timestamp()
		FROM chain JOIN pg_stat_activity AS a USING (pid) JOIN l AS v ON v.pid = a.pid AND v.locktype = 'virtualxid' AND v.virtualxid = v.virtualtransaction
		WHERE a.usesysid IS NOT NULL AND NOT EXISTS (SELECT FROM l WHERE l.pid = a.pid AND NOT l.granted)
		GROUP BY 1, 2, 3, 4, 5, 6 ORDER BY 1`

	// lockedShardsSQL also tells when a lease ran out that could not be renewed.
	lockedShardsSQL = `SELECT route, array_agg(shard ORDER BY shard), min(lease_until) FILTER (WHERE lease_until < clock_timestamp() AND isfinite(lease_until))
		FROM {s}.cursor WHERE xmax::text = ANY ($1::text[]) GROUP BY route ORDER BY route`

	// briefLock is how long a transaction may keep its locks before it is reported.
	briefLock = time.Second
)

// locker is a transaction that keeps relays from their work.
type locker struct {
	Holder
	id      string    // its virtual transaction id, which every role can see
	table   string    // one table that it has locked
	xids    []string  // of itself, or of the transactions with locks that wait for it
	atLeast time.Time // since when it is known to be in the way
	now     time.Time // by the server's clock
}

func readLockers(ctx context.Context, db Querier, schema Schema) ([]locker, error) {
	rows, err := db.Query(ctx, lockersSQL, schema.Quoted())
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (l locker, err error) {
		var began, waited *time.Time
		err = row.Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began, &l.table, &l.xids, &waited, &l.now)
		l.Since, l.atLeast = valueOrZero(began), l.now
		l.heldAt(began)
		l.heldAt(waited)
		return l, err
	})
}

// heldAt notes a time at which the transaction was in the way already. nil means none.
func (l *locker) heldAt(t *time.Time) {
	if t != nil && t.Before(l.atLeast) {
		l.atLeast = *t
	}
}

// lastingLockers returns the lockers that last for briefLock. Most roles may not see when the
// transaction of another role began. So it watches them until they are gone, or old enough.
func lastingLockers(ctx context.Context, db Querier, schema Schema) ([]locker, error) {
	all, err := readLockers(ctx, db, schema)
	young := func(l locker) bool { return l.now.Sub(l.atLeast) < briefLock }
	for pause := 5 * time.Millisecond; err == nil && slices.ContainsFunc(all, young); pause = min(2*pause, briefLock/4) {
		if end, ok := ctx.Deadline(); ok && time.Until(end) < 3*briefLock || !backoff.Pause(ctx, pause) {
			break // the other figures need the time that is left
		}
		before := all
		all, err = readLockers(ctx, db, schema)
		all = slices.DeleteFunc(all, func(l locker) bool { return !slices.ContainsFunc(before, l.is) })
		for i := range all {
			all[i].heldAt(&before[slices.IndexFunc(before, all[i].is)].atLeast)
		}
	}
	return slices.DeleteFunc(all, young), err
}

func (l locker) is(other locker) bool { return l.PID == other.PID && l.id == other.id }

func (l locker) transaction() storefindings.Transaction {
	return storefindings.Transaction{PID: int(l.PID), VirtualID: l.id, Session: l.Holder.String(), Began: l.Since, State: l.State}
}

// finding says that the transaction blocks what.
func (l locker) finding(route, what string) admin.Finding {
	f := storefindings.PostgresLock(route, what, l.transaction(), l.atLeast)
	f.Bad = l.now.Sub(l.atLeast) > pgtx.Patience
	return f
}

// findLockers names the sessions that block shards.
func findLockers(ctx context.Context, tx pgx.Tx, schema Schema, _ admin.StatusOptions, s *admin.Status) error {
	lockers, err := lastingLockers(ctx, tx, schema)
	if err != nil {
		return err
	}
	for _, l := range lockers {
		rows, err := tx.Query(ctx, schema.SQL(lockedShardsSQL), l.xids)
		if err != nil {
			return err
		}
		var route string
		var shards []int
		var ranOut *time.Time
		tag, err := pgx.ForEachRow(rows, []any{&route, &shards, &ranOut}, func() error {
			if l.Since.IsZero() {
				l.heldAt(ranOut)
			}
			f := l.finding(route, shardList(shards))
			f.Bad = f.Bad || ranOut != nil
			s.Found = append(s.Found, f)
			return nil
		})
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			s.Found = append(s.Found, l.finding("", "the table "+l.table))
		}
	}
	return nil
}

func shardList(shards []int) string {
	numbers := make([]string, len(shards))
	for i, shard := range shards {
		numbers[i] = strconv.Itoa(shard)
	}
	if len(shards) == 1 {
		return "shard " + numbers[0]
	}
	return "shards " + strings.Join(numbers, ", ")
}

// withLockers adds to the error of a statement that took too long who has locked the tables.
func (a *Admin) withLockers(ctx context.Context, err error) error {
	if !tookTooLong(err) && SQLState(err) != lockNotAvailable {
		return err
	}
	lockers, _ := lastingLockers(ctx, a.db, a.schema) // err says enough if this fails
	for _, l := range lockers {
		f := l.finding("", "the table "+l.table)
		err = fmt.Errorf("%w; %s: %s", err, f.Title, l.Holder)
		if f.Mend != "" {
			err = fmt.Errorf("%w; to end that session and roll back its changes, run: %s", err, f.Mend)
		}
	}
	return err
}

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
		row := tx.QueryRow(ctx, a.schema.SQL(timerHolderSQL), first.Key, first.Topic, first.Type)
		return row.Scan(&l.PID, &l.id, &l.Application, &l.User, &l.State, &began)
	})
	if err != nil {
		return nil
	}
	l.Since = valueOrZero(began)
	return []admin.Finding{storefindings.PostgresTimerHolder(l.transaction())}
}
