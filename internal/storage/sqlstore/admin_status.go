package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/backlog"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/statecount"
	"github.com/postrider/postrider/internal/storage/timerstatus"
	"github.com/postrider/postrider/internal/storage/unrouted"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

const (
	cursorsSQL      = `SELECT route, shard, pos, unsettled, topics, owner, expires > {now}, expires, ` + describedSQL + `, coalesce(coverage, '') FROM postrider_cursor AS c ORDER BY route, shard`
	pausedRoutesSQL = `SELECT name, paused_at, paused_by, paused_note FROM postrider_route WHERE paused_at IS NOT NULL ORDER BY name`
	membersSQL      = `SELECT owner, routes, joined, expires FROM postrider_member WHERE expires > {now} ORDER BY owner`
	nextTopicsSQL   = `SELECT topic, created_at FROM {log} WHERE seq > ?1 AND seq <= ?2 ORDER BY seq LIMIT ?3`
	anyParkedSQL    = `SELECT EXISTS (SELECT 1 FROM postrider_parked WHERE route = ?)`
	countParkedSQL  = `SELECT count(*) FROM (SELECT 1 FROM postrider_parked {index by_state} WHERE route = ? AND state = ? AND shard = ? LIMIT ?) AS p`
	// oldestParkedSQL returns when the oldest message of a state was enqueued, or became due if it was scheduled.
	// For a pending replay or a retry it takes the time when an operator asked for it, however old the message is.
	oldestParkedSQL = `SELECT min(CASE WHEN p.by_operator THEN p.changed_at
		WHEN coalesce(p.not_before, l.not_before) BETWEEN coalesce(p.created_at, l.created_at) AND p.changed_at THEN coalesce(p.not_before, l.not_before)
		ELSE coalesce(p.created_at, l.created_at) END)
	FROM (SELECT seq, changed_at, created_at, not_before, (replay <> 0 AND state = 'pending') OR ` + queuedSQL + ` OR ` + requeuedSQL + ` AS by_operator
		FROM postrider_parked {index by_state} WHERE route = ? AND state = ? AND shard = ? ORDER BY seq LIMIT ?) AS p LEFT JOIN {log} AS l ON l.seq = p.seq`
	recentTopicsSQL = `SELECT topic, count(*), max(created_at) FROM (SELECT topic, created_at FROM {log} ORDER BY seq DESC LIMIT ?) AS l GROUP BY topic ORDER BY topic`
)

// describedSQL selects the destination and on_failure of the cursor c. They are empty if an older
// relay had the last lease.
const describedSQL = `CASE WHEN described_by = owner THEN destination ELSE '' END,
	CASE WHEN described_by = owner THEN on_failure ELSE '' END`

// oldestAmong is how many messages of a state parkedOf compares. The first may have been scheduled.
const oldestAmong = 100

// lookAhead is how many messages oldest looks at for one that the route takes.
const lookAhead = 1000

// Status returns figures about the routes, the relays and the stored messages. It implements
// admin.Reader.
func (a *Admin) Status(ctx context.Context, o admin.StatusOptions) (admin.Status, error) {
	r := statusReader{admin: a, ctx: ctx, options: o.Normal(), status: admin.Status{Routes: []admin.RouteStatus{}, Relays: []admin.RelayStatus{}, Unrouted: []admin.Unrouted{}}}
	err := a.read(ctx, func(tx *transaction) error {
		r.tx = tx
		return errors.Join(r.read()...)
	})
	if err != nil {
		return admin.Status{}, a.db.errorf("read the routes' state: %w", err)
	}
	timerstatus.AddSchedules(ctx, a.db.readSchedules, o, &r.status)
	timerstatus.Add(ctx, a.TimerTable(), o, &r.status)
	return r.status, nil
}

// stored reads when the oldest message was enqueued.
func (r *statusReader) stored() (err error) {
	s := &r.status.Stored
	firsts := make([]sql.NullInt64, r.status.Shards)
	for shard := range firsts {
		r.each.scan(r.ctx, &firsts[shard], logSQL(`SELECT (SELECT created_at FROM {log} ORDER BY seq LIMIT 1)`, shard))
	}
	err = r.each.flush(r.ctx)
	for _, first := range firsts {
		if first.Valid && (s.Oldest.IsZero() || fromMicros(first).Before(s.Oldest)) {
			s.Oldest = fromMicros(first)
		}
	}
	return err
}

// statusReader collects the parts of a Status.
type statusReader struct {
	admin   *Admin
	ctx     context.Context
	tx      *transaction
	each    *batch
	options admin.StatusOptions
	status  admin.Status

	unsettled map[string][]backlog.Window // by route: numbers that may belong to other topics
}

func (r *statusReader) read() []error {
	var layout admin.Layout
	if err := r.admin.readLayout(r.ctx, r.tx, &layout); err != nil {
		return []error{err}
	}
	r.status.At, r.status.Shards, r.status.Names = layout.Now, layout.Shards, layout.Names
	for _, name := range layout.Routes {
		r.status.Routes = append(r.status.Routes, admin.RouteStatus{
			Name: name, Topics: []string{}, Orphaned: true, Shards: []admin.ShardStatus{}, Parked: []admin.StateCount{},
		})
	}
	cursors, err := collect(r.ctx, r.tx, scanCursor, cursorsSQL)
	r.each = r.tx.batch()
	for i, c := range cursors {
		r.each.scan(r.ctx, &cursors[i].Tail, logSQL(lastNumberSQL, c.Shard))
	}
	err = cmp.Or(err, r.each.flush(r.ctx))
	for i := 0; i < len(cursors) && err == nil; i++ {
		err = r.cursor(&cursors[i])
	}
	if err != nil {
		return []error{err}
	}
	for _, q := range []struct {
		sql  string
		each func(scan func(...any) error) error
	}{{pausedRoutesSQL, r.paused}, {membersSQL, r.member}, {reportsSQL, r.report}, {relaySeenSQL, r.relaySeen}} {
		if err := sqltx.EachRow(r.ctx, r.tx, q.sql, nil, q.each); err != nil {
			return []error{err}
		}
	}
	if err := r.overdue(); err != nil {
		return []error{err}
	}
	if r.options.RoutesOnly {
		return nil
	}
	errs := []error{r.stored()}
	for i := range r.status.Routes {
		errs = append(errs, r.parked(&r.status.Routes[i]))
	}
	errs = append(errs, unrouted.AddStatus(r.ctx, r.tx.coverage(), r.options, &r.status))
	return append(errs, r.countBacklog(r.status.Routes), r.admin.database.AddStatus(r.ctx, r.tx.tx, &r.status))
}

// overdue sets OldestDue: since when the route's parked messages are due. It leaves out messages that are due at
// once. They have no due time, so they cannot be late.
func (r *statusReader) overdue() error {
	dues, err := firstDueTimes(r.ctx, r.tx, 0, 0)
	for cursor, due := range dues {
		route := r.route(cursor.route)
		at := time.UnixMicro(due).UTC()
		if route.OldestDue.IsZero() || at.Before(route.OldestDue) {
			route.OldestDue = at
		}
	}
	return err
}

func (r *statusReader) route(name string) *admin.RouteStatus {
	return r.status.Route(name) // the layout has all routes
}

func decodeTopics(text string) (topics []string, err error) {
	if err := json.Unmarshal([]byte(text), &topics); err != nil {
		return nil, fmt.Errorf("decode the route's topics: %w", err)
	}
	return topics, nil
}

// cursorStatus is a row of cursorsSQL.
type cursorStatus struct {
	admin.ShardStatus
	route, owner, unsettled, topics, record string
	held                                    bool
	expires                                 int64
}

func scanCursor(scan func(...any) error, c *cursorStatus) error {
	return scan(&c.route, &c.Shard, &c.Position, &c.unsettled, &c.topics, &c.owner, &c.held, &c.expires, &c.To, &c.OnFailure, &c.record)
}

func (r *statusReader) cursor(c *cursorStatus) error {
	name, s := c.route, c.ShardStatus
	s.Events = coverage.EventsIn(c.record)
	set, err := decodeNumbers(c.unsettled)
	if err != nil {
		return fmt.Errorf("the saved position of route %q, shard %d, is corrupt: %w", name, s.Shard, err)
	}
	route := r.route(name)
	if s.Topics, err = decodeTopics(c.topics); err != nil {
		return err
	}
	match, err := topics.Matcher(s.Topics)
	if err != nil {
		return err
	}
	if s.Tail < s.Position {
		r.status.Log = append(r.status.Log, wentBack(name, s.Shard, s.Tail, s.Position))
	}
	s.Tail, s.Unsettled = max(s.Tail, s.Position), set.Len()
	if c.held {
		s.Owner, route.Orphaned = c.owner, false
	}
	if c.expires > 0 {
		s.LeaseUntil = time.UnixMicro(c.expires).UTC()
	}
	route.Add(s)
	r.noteUnsettled(name, s, set)
	if r.options.RoutesOnly || s.Tail == s.Position && set.Empty() {
		return nil
	}
	return r.oldest(route, s, set, match)
}

// oldest finds the oldest messages that the route has not read, and not settled.
func (r *statusReader) oldest(route *admin.RouteStatus, s admin.ShardStatus, unsettled numset.Set, match func(string) bool) error {
	ranges := unsettled.Ranges()
	read, readErr := r.firstIn(ranges[:min(len(ranges), 100)], s.Shard, match)
	unread, unreadErr := r.firstIn([]numset.Range{{First: s.Position + 1, Last: maxNumber}}, s.Shard, match)
	backlog.KeepOlder(&route.OldestUnread, unread)
	backlog.KeepOlder(&route.OldestPending, cmp.Or(read, unread))
	return cmp.Or(readErr, unreadErr)
}

// firstIn returns when the route's first message in the ranges was enqueued, or zero. It looks at 1000 messages
// of a range. If none of them has a topic of the route, it takes the message after them instead.
func (r *statusReader) firstIn(ranges []numset.Range, shard int, match func(string) bool) (time.Time, error) {
	for _, numbers := range ranges {
		var at int64
		found, looked := false, 0
		err := sqltx.EachRow(r.ctx, r.tx, logSQL(nextTopicsSQL, shard), []any{numbers.First - 1, numbers.Last, lookAhead + 1}, func(scan func(...any) error) error {
			if found {
				return nil
			}
			var topic string
			if err := scan(&topic, &at); err != nil {
				return err
			}
			looked++
			found = match(topic) || looked > lookAhead
			return nil
		})
		if err != nil {
			return time.Time{}, err
		}
		if found {
			return time.UnixMicro(at).UTC(), nil
		}
	}
	return time.Time{}, nil
}

func (r *statusReader) paused(scan func(...any) error) error {
	var name, by, note string
	var at int64
	if err := scan(&name, &at, &by, &note); err != nil {
		return err
	}
	route := r.route(name)
	route.Paused, route.PausedAt, route.PausedBy, route.PausedNote = true, time.UnixMicro(at).UTC(), by, note
	return nil
}

func (r *statusReader) member(scan func(...any) error) error {
	m, routes, err := scanMember(scan)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(routes), &m.Routes); err != nil {
		return fmt.Errorf("the routes of relay %q: %w", m.Owner, err)
	}
	for _, name := range m.Routes {
		r.route(name).Orphaned = false
	}
	r.status.Relays = append(r.status.Relays, m)
	return nil
}

// parked counts the parked messages of a route.
func (r *statusReader) parked(route *admin.RouteStatus) error {
	var some bool
	r.each.scan(r.ctx, &some, anyParkedSQL, route.Name)
	if err := r.each.flush(r.ctx); err != nil || !some {
		return err
	}
	counts := make([]int64, len(admin.States)*len(route.Shards))
	for i := range counts {
		state, shard := admin.States[i/len(route.Shards)], route.Shards[i%len(route.Shards)].Shard
		r.each.scan(r.ctx, &counts[i], countParkedSQL, route.Name, state, shard, r.options.CountUpTo)
	}
	if err := r.each.flush(r.ctx); err != nil {
		return err
	}
	var lastErrors []statecount.LastError
	for i, state := range admin.States {
		count := admin.StateCount{State: state}
		for j, s := range route.Shards {
			n := counts[i*len(route.Shards)+j]
			if n == 0 {
				continue
			}
			count.Count += n
			count.AtLeast = count.AtLeast || n >= int64(r.options.CountUpTo)
			if err := r.parkedOf(route, state, s.Shard, &count); err != nil {
				return err
			}
			if err := r.addDetails(route.Name, s.Shard, n, &count); err != nil {
				return err
			}
			found, err := r.lastErrors(route.Name, s.Shard, &count)
			if err != nil {
				return err
			}
			lastErrors = append(lastErrors, found...)
		}
		switch {
		case count.Count == 0:
		case state == outbox.StatePending: // the route has read it and put it back untried
			route.Pending, route.PendingAtLeast = route.Pending+count.Count, count.AtLeast
			if route.OldestPending.IsZero() || count.Oldest.Before(route.OldestPending) {
				route.OldestPending = count.Oldest
			}
		default:
			route.Parked = append(route.Parked, count)
		}
	}
	statecount.SetLastErrors(route, lastErrors)
	return nil
}

// parkedOf finds the oldest message of a state on one shard.
func (r *statusReader) parkedOf(route *admin.RouteStatus, state outbox.State, shard int, count *admin.StateCount) error {
	var first sql.NullInt64
	limit := r.options.CountUpTo
	if state == outbox.StateRetrying {
		limit = min(limit, statecount.Sample)
	} else if state != outbox.StatePending {
		limit = min(limit, oldestAmong)
	}
	if err := r.tx.QueryRowContext(r.ctx, logSQL(oldestParkedSQL, shard), route.Name, state, shard, limit).Scan(&first); err != nil {
		return err
	}
	if at := fromMicros(first); count.Oldest.IsZero() || at.Before(count.Oldest) {
		count.Oldest = at
	}
	return nil
}
