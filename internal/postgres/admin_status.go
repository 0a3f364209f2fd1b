package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/backlog"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/statecount"
	"github.com/postrider/postrider/internal/storage/timerstatus"
	"github.com/postrider/postrider/internal/storage/unrouted"
	"github.com/postrider/postrider/outbox"
)

const (
	cursorsSQL = `SELECT route, shard, pos, topics, owner, lease_until > clock_timestamp(), CASE WHEN isfinite(lease_until) THEN lease_until END,
			(SELECT coalesce(sum(upper(r) - lower(r)), 0)::bigint FROM unnest(unsettled) AS r), ` + describedSQL + `, coalesce(coverage::text, '')
		FROM {s}.cursor AS c ORDER BY route COLLATE "C", shard`

	pausedRoutesSQL = `SELECT name, paused_at, paused_by, paused_note FROM {s}.route WHERE paused_at IS NOT NULL ORDER BY name COLLATE "C"`

	membersSQL = `SELECT owner, routes, joined_at, expires FROM {s}.member WHERE expires > clock_timestamp() ORDER BY owner COLLATE "C"`

	// oldestPendingSQL returns when the oldest unread and the oldest unsettled message of each
	// route on one shard were enqueued. Both kinds are pending.
	// Of the unread messages, the statement looks at the next 1000. If none of them has a
	// topic of the route, it takes the message after them instead. The unsettled ranges are
	// ordered before the join, so that the search ends with the first one that has a match.
	oldestPendingSQL = `SELECT c.route, coalesce(
				(SELECT created_at FROM (SELECT seq, created_at, topic FROM {log} WHERE seq > c.pos ORDER BY seq LIMIT 1000) AS n
					WHERE {s}.takes_topic(c.topics, topic) ORDER BY seq LIMIT 1),
				(SELECT created_at FROM {log} WHERE seq > c.pos ORDER BY seq OFFSET 1000 LIMIT 1)),
			(SELECT l.created_at FROM (SELECT * FROM unnest(c.unsettled) AS r ORDER BY r LIMIT 1000) AS u (r)
				CROSS JOIN LATERAL (SELECT created_at FROM (
						SELECT seq, created_at, topic FROM {log} WHERE seq >= lower(u.r) AND seq < upper(u.r) ORDER BY seq LIMIT 100) AS n
					WHERE {s}.takes_topic(c.topics, topic) ORDER BY seq LIMIT 1) AS l
				ORDER BY u.r LIMIT 1)
		FROM {s}.cursor AS c WHERE c.shard = {shard}`

	// storedSQL returns the bytes that a shard's message table takes, and when its oldest message
	// was enqueued. The search for that message begins after the deleted ones.
	storedSQL = `SELECT pg_total_relation_size({logname}::regclass), (SELECT created_at FROM {log}
		WHERE seq > coalesce((SELECT low FROM {s}.retention WHERE shard = {shard}), 0) ORDER BY seq LIMIT 1)`

	// storedElsewhereSQL adds a row for the other tables with messages. A parked row can have a whole copy of its message.
	storedElsewhereSQL = ` UNION ALL SELECT pg_total_relation_size($1::text::regclass) + pg_total_relation_size($2::text::regclass), NULL`

	recentTopicsSQL = `SELECT topic, count(*), max(created_at) FROM (SELECT topic, created_at FROM {log} ORDER BY seq DESC LIMIT $1) AS n GROUP BY topic`
)

// Status returns statistics about the routes, the relays and the stored messages. It implements
// admin.Reader. A value that takes too long to compute is omitted, and listed in
// admin.Status.Unknown.
func (a *Admin) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	o = o.Normal()
	layout, err := CheckSchema(ctx, a.db, a.schema)
	if err != nil {
		return admin.Status{}, err
	}
	r := statusReader{schema: a.schema, status: admin.Status{Shards: layout.Shards, Routes: []admin.RouteStatus{}, Relays: []admin.RelayStatus{}, Unrouted: []admin.Unrouted{}}}
	err = a.read(ctx, func(tx pgx.Tx) error { return r.read(ctx, tx, o) })
	if err != nil && !r.finished { // the transaction only reads, so its commit does not matter
		return admin.Status{}, fmt.Errorf("read the routes' state: %w", a.withLockers(ctx, err))
	}
	timerstatus.AddSchedules(ctx, Schedules(a.db, a.schema).Read, o, &r.status)
	timerstatus.Add(ctx, a.TimerTable(), o, &r.status)
	r.status.Found = append(r.status.Found, a.timerFindings(ctx, &r.status.Timers)...)
	return r.status, nil
}

// statusReader collects the parts of a Status.
type statusReader struct {
	schema Schema
	status admin.Status
	tails  map[int]int64 // by shard, the highest number given out

	lastErrors map[string][]statecount.LastError // by route
	finished   bool                              // each figure was read, or is marked as unknown
}

func (r *statusReader) read(ctx context.Context, tx pgx.Tx, o admin.StatusOptions) error {
	shards := shardsUpTo(r.status.Shards)
	r.lastErrors = map[string][]statecount.LastError{}
	var err error
	if r.status.Names, err = routenames.Read(ctx, r.schema.coverage(tx)); err != nil {
		return err
	}
	if r.tails, err = Tails(ctx, tx, r.schema, shards); err != nil {
		return err
	}
	onEachLog := func(statement string) string {
		parts := make([]string, len(shards))
		for i := range shards {
			parts[i] = "(" + r.schema.LogSQL(statement, i) + ")"
		}
		return strings.Join(parts, " UNION ALL ")
	}
	var batch pgx.Batch
	for _, q := range []struct {
		sql  string
		each func(pgx.CollectableRow) error
	}{
		{nowSQL, func(row pgx.CollectableRow) error { return row.Scan(&r.status.At) }},
		{cursorsSQL, r.cursor},
		{pausedRoutesSQL, r.paused},
		{membersSQL, r.member},
		{reportsSQL, r.report},
		{relaySeenSQL, func(row pgx.CollectableRow) error { return row.Scan(&r.status.RelaySeen) }},
	} {
		batch.Queue(r.schema.SQL(q.sql)).Query(forEachRow(q.each))
	}
	if err := pgtx.SendEach(ctx, tx, &batch); err != nil || o.RoutesOnly {
		return err
	}
	query := func(name admin.Figure, sql string, each func(pgx.CollectableRow) error, args ...any) figure {
		return figure{name, func() error {
			rows, err := tx.Query(ctx, r.schema.SQL(sql), args...)
			if err != nil {
				return err
			}
			defer rows.Close()
			return forEachRow(each)(rows)
		}}
	}
	figures := []figure{
		query(admin.FigureOldestPending, onEachLog(oldestPendingSQL), r.oldest),
		query(admin.FigureStored, onEachLog(storedSQL)+storedElsewhereSQL, r.stored, r.schema.Table("parked"), r.schema.Table("timer")),
		query(admin.FigureParked, countParkedSQL, r.count, o.CountUpTo, statecount.Sample),
		query(admin.FigureParked, retryingSQL, r.retrying, o.CountUpTo, statecount.Sample),
		query(admin.FigureParked, heldKeysSQL, r.held(o.CountUpTo), o.CountUpTo),
		query(admin.FigureParked, scheduledDueSQL, r.scheduledDue, o.CountUpTo),
		query(admin.FigureProblems, expiredSQL, r.expired, statecount.Sample, int64(statecount.Recently/time.Second)),
		{admin.FigureLastError, func() error { // it needs the counts
			return query("", lastErrorSQL, r.lastError, statecount.Glance, statecount.Sample, r.routesHidingErrors()).read()
		}},
		{admin.FigureUnrouted, func() error { return unrouted.AddStatus(ctx, r.schema.coverage(tx), o, &r.status) }},
	}
	for _, find := range finders {
		figures = append(figures, figure{admin.FigureProblems, func() error { return find(ctx, tx, r.schema, o, &r.status) }})
	}
	figures = append(figures, figure{admin.FigureOldestPending, func() error { return countUnsettled(ctx, tx, r.schema, r.status.Routes) }})
	figures = append(figures, figure{read: func() error { return countBacklog(ctx, tx, r.schema, r.status.Routes) }})
	if err := r.figures(ctx, tx, figures); err != nil {
		return err
	}
	r.finish()
	r.finished = true
	return nil
}

// forEachRow returns a function that calls each for every row.
func forEachRow(each func(pgx.CollectableRow) error) func(pgx.Rows) error {
	return func(rows pgx.Rows) error {
		for rows.Next() {
			if err := each(rows); err != nil {
				return err
			}
		}
		return rows.Err()
	}
}

// route returns the status of the route with this name. It adds one if there is none.
func (r *statusReader) route(name string) *admin.RouteStatus {
	i, found := slices.BinarySearchFunc(r.status.Routes, name, func(s admin.RouteStatus, name string) int { return strings.Compare(s.Name, name) })
	if !found {
		r.status.Routes = slices.Insert(r.status.Routes, i, admin.RouteStatus{
			Name: name, Topics: []string{}, Orphaned: true, Shards: []admin.ShardStatus{}, Parked: []admin.StateCount{},
		})
	}
	return &r.status.Routes[i]
}

func (r *statusReader) cursor(row pgx.CollectableRow) error {
	var name, owner, record string
	var s admin.ShardStatus
	var held bool
	var until *time.Time
	if err := row.Scan(&name, &s.Shard, &s.Position, &s.Topics, &owner, &held, &until, &s.Unsettled, &s.To, &s.OnFailure, &record); err != nil {
		return err
	}
	s.Events = coverage.EventsIn(record)
	s.Tail, s.LeaseUntil = max(r.tails[s.Shard], s.Position), valueOrZero(until)
	route := r.route(name)
	if held {
		s.Owner, route.Orphaned = owner, false
	}
	route.Add(s)
	return nil
}

func (r *statusReader) stored(row pgx.CollectableRow) error {
	var bytes int64
	var oldest *time.Time
	if err := row.Scan(&bytes, &oldest); err != nil {
		return err
	}
	s := &r.status.Stored
	s.Bytes += bytes
	if oldest != nil && (s.Oldest.IsZero() || oldest.Before(s.Oldest)) {
		s.Oldest = *oldest
	}
	return nil
}

func (r *statusReader) paused(row pgx.CollectableRow) error {
	var name, by, note string
	var at time.Time
	if err := row.Scan(&name, &at, &by, &note); err != nil {
		return err
	}
	route := r.route(name)
	route.Paused, route.PausedAt, route.PausedBy, route.PausedNote = true, at, by, note
	return nil
}

func (r *statusReader) member(row pgx.CollectableRow) error {
	m, err := pgx.RowToStructByPos[admin.RelayStatus](row)
	if err != nil {
		return err
	}
	for _, name := range m.Routes {
		r.route(name).Orphaned = false
	}
	r.status.Relays = append(r.status.Relays, m)
	return nil
}

func (r *statusReader) oldest(row pgx.CollectableRow) error {
	var name string
	var unread, unsettled *time.Time
	if err := row.Scan(&name, &unread, &unsettled); err != nil {
		return err
	}
	route := r.route(name)
	backlog.KeepOlder(&route.OldestUnread, valueOrZero(unread))
	backlog.KeepOlder(&route.OldestPending, valueOrZero(unread))
	backlog.KeepOlder(&route.OldestPending, valueOrZero(unsettled))
	return nil
}

func (r *statusReader) count(row pgx.CollectableRow) error {
	var name string
	var c admin.StateCount
	var oldest *time.Time
	if err := row.Scan(&name, &c.State, &c.Count, &c.AtLeast, &oldest); err != nil {
		return err
	}
	c.Oldest = valueOrZero(oldest)
	route := r.route(name)
	if c.State == outbox.StatePending { // the route has read it and put it back untried
		route.Pending, route.PendingAtLeast = route.Pending+c.Count, c.AtLeast
		if route.OldestPending.IsZero() || c.Oldest.Before(route.OldestPending) {
			route.OldestPending = c.Oldest
		}
		return nil
	}
	route.Parked = append(route.Parked, c)
	return nil
}

// finish sorts the counts, and gives them their errors.
func (r *statusReader) finish() {
	for i := range r.status.Routes {
		statecount.SetLastErrors(&r.status.Routes[i], r.lastErrors[r.status.Routes[i].Name])
		slices.SortFunc(r.status.Routes[i].Parked, func(a, b admin.StateCount) int {
			return slices.Index(admin.States, a.State) - slices.Index(admin.States, b.State)
		})
	}
}

const (
	// describedSQL selects the destination and on_failure of the cursor c. They are empty if an older
	// relay had the last lease.
	describedSQL = `CASE WHEN c.described_by = c.owner THEN c.destination ELSE '' END, CASE WHEN c.described_by = c.owner THEN c.on_failure ELSE '' END`
)
