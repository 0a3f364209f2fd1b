package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/backlog"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/statecount"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// parkedOfStateSQL selects the parked messages p that have the state s.state, on one shard of one
// route. The cursor c names that shard and route. Only the index parked_state has these
// messages in the order (state, seq). A statement that orders them by seq alone may read the
// whole primary key, for a state that no message has. "= ANY" keeps the planner from dropping
// the state from the order.
const parkedOfStateSQL = `{s}.parked AS p WHERE p.state = ANY (ARRAY[s.state]) AND p.route = c.route AND p.shard = c.shard`

const (
	// countParkedSQL counts up to $1 parked messages of each route, state and shard. It also returns when
	// the oldest one was enqueued. For a replayed or retried message it takes the time when an operator
	// asked for that, however old the message is. For a scheduled one it takes the time when it became due.
	// $2 is the size of the sample of retrying messages.
	countParkedSQL = `SELECT c.route, s.state, sum(n.count)::bigint, bool_or(n.count >= $1), min(o.at)
		FROM {s}.cursor AS c CROSS JOIN unnest(ARRAY['pending', 'retrying', 'blocked', 'scheduled', 'failed', 'expired', 'discarded']) AS s (state)
		CROSS JOIN LATERAL (SELECT count(*) AS count FROM (SELECT FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq LIMIT $1) AS rows) AS n
		CROSS JOIN LATERAL (SELECT min(CASE WHEN (replay <> 0 AND state = 'pending') OR ` + queuedSQL + ` OR ` + requeuedSQL + ` THEN changed_at
				WHEN not_before BETWEEN created_at AND changed_at THEN not_before ELSE created_at END) AS at
			FROM (SELECT p.* FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq
				LIMIT CASE s.state WHEN 'pending' THEN $1 WHEN 'retrying' THEN least($1, $2::bigint) ELSE least($1, 100) END) AS waiting) AS o
		WHERE n.count > 0 GROUP BY c.route, s.state ORDER BY c.route COLLATE "C"`
)

// figureTimeout is how long a statement may take that reads one figure.
const figureTimeout = 5 * time.Second

// figure is a part of the Status. The Status leaves it out if reading it takes too long.
type figure struct {
	name admin.Figure // empty if the figure only improves an estimate, so that nothing is unknown without it
	read func() error
}

// figures reads each figure with a time limit of its own. So a slow figure does not cost the
// Status the others. If ctx has a deadline, the figures share the time that is left. If it passes
// anyway, the remaining figures are unknown, and tx cannot be used any more.
func (r *statusReader) figures(ctx context.Context, tx pgx.Tx, all []figure) error {
	longest, restore := expectTimeouts(tx.Conn(), figureTimeout)
	defer restore()
	end, hasDeadline := ctx.Deadline()
	reserved := time.Until(end) / time.Duration(2*len(all))
	for i, f := range all {
		limit := longest
		if hasDeadline {
			limit = min(limit, figureShare(time.Until(end), reserved, len(all)-i))
		}
		slow, err := f.readWithin(ctx, tx, limit)
		if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
			r.markUnknown(all[i:]...)
			return nil
		}
		if err != nil {
			return err
		}
		if slow {
			r.markUnknown(f)
		}
	}
	return nil
}

// figureShare returns the time limit of the first of n figures. Each has a reserved time, and may also take half of
// the rest. Most figures need almost none, so equal shares would end a slow one while most of the time is unused.
func figureShare(left, reserved time.Duration, n int) time.Duration {
	spare := left - reserved*time.Duration(n+1) // one more, to end the transaction
	return max(reserved+spare/2, left/time.Duration(n+1), time.Millisecond)
}

// readWithin reads the figure. slow means that a statement of it has timed out.
func (f figure) readWithin(ctx context.Context, tx pgx.Tx, limit time.Duration) (slow bool, err error) {
	_, err = tx.Exec(ctx, fmt.Sprintf("SAVEPOINT figure; SET LOCAL statement_timeout = %d", limit.Milliseconds()))
	if err == nil {
		err = f.read()
	}
	if !tookTooLong(err) {
		return false, err
	}
	_, err = tx.Exec(ctx, "ROLLBACK TO SAVEPOINT figure")
	return true, err
}

func (r *statusReader) markUnknown(figures ...figure) {
	for _, f := range figures {
		if f.name != "" && r.status.Knows(f.name) {
			r.status.Unknown = append(r.status.Unknown, f.name)
		}
	}
}

// tookTooLong reports whether the server ended a statement at its time-out.
func tookTooLong(err error) bool { return SQLState(err) == queryCanceled }

const (
	// queuedSQL is true for a message that an operator has retried, and no relay has attempted since. A snoozed
	// one may have no attempts either, but it is due later.
	queuedSQL = `(state = 'retrying' AND attempts = 0 AND due_at <= changed_at)`
	// requeuedSQL is true if a relay has then parked it for its turn or for an outage. Unlike other such
	// messages it has a copy of its payload, which a scheduled one has anyway.
	requeuedSQL = `(state = 'pending' AND attempts = 0 AND error_class = '' AND payload IS NOT NULL AND (not_before IS NULL OR history <> '[]'))`
	snoozedSQL  = `(state = 'retrying' AND ` + errortext.IsSnoozeSQL + `)`
	// hasErrorSQL is true if the message's error is the reason why it is unsent.
	hasErrorSQL = `(NOT ` + queuedSQL + ` AND ` + errortext.IsFaultSQL + `)`

	// retryingSQL counts up to $1 retrying messages of each shard, and divides the first $2 of them.
	retryingSQL = `SELECT c.route, (SELECT count(*) FROM (SELECT FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq LIMIT $1) AS rows), n.*
		FROM {s}.cursor AS c CROSS JOIN unnest(ARRAY['retrying']) AS s (state)
		CROSS JOIN LATERAL (SELECT count(*) AS sampled, count(*) FILTER (WHERE queued) AS queued,
				count(*) FILTER (WHERE snoozed AND NOT queued) AS snoozed, min(changed_at) FILTER (WHERE queued) AS queued_at
			FROM (SELECT changed_at, ` + queuedSQL + ` AS queued, ` + snoozedSQL + ` AS snoozed
				FROM (SELECT p.* FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq LIMIT least($1::bigint, $2::bigint)) AS first) AS sample) AS n
		WHERE n.sampled > 0`

	// expiredSQL looks at the last $1 expired messages of each shard. Those of the last $2 seconds are recent.
	expiredSQL = `SELECT c.route, n.recent, n.last FROM {s}.cursor AS c CROSS JOIN unnest(ARRAY['expired']) AS s (state)
		CROSS JOIN LATERAL (SELECT count(*) FILTER (WHERE changed_at > statement_timestamp() - $2::bigint * interval '1 second') AS recent, max(changed_at) AS last
			FROM (SELECT changed_at FROM ` + parkedOfStateSQL + ` ORDER BY p.state DESC, p.seq DESC LIMIT $1) AS sample) AS n
		WHERE n.last IS NOT NULL`

	// holdsSQL is admin.Standing.Holds of the row p.
	holdsSQL = `(p.closes AND (p.state = 'failed' AND p.due_at IS NULL OR p.state = 'retrying' AND p.attempts >= ` + waits.LongRetryAttemptsSQL + `
		AND p.due_at > p.changed_at + interval '` + waits.LongRetrySecondsSQL + ` seconds'))`

	// heldKeysSQL counts the keys that the last $1 failed messages of each shard block, or the first $1 retrying ones, and
	// up to $1 messages behind them. ORDER BY makes the planner look each key up in the index parked_blocked.
	heldKeysSQL = `SELECT c.route, s.state, cardinality(held.keys), (SELECT count(*) FROM (SELECT FROM unnest(held.keys) AS k (key) CROSS JOIN LATERAL (
				SELECT FROM {s}.parked WHERE route = c.route AND shard = c.shard AND key = k.key AND state = 'blocked' ORDER BY arrival LIMIT $1) AS behind
			LIMIT $1) AS rows)
		FROM {s}.cursor AS c CROSS JOIN unnest(ARRAY['failed', 'retrying']) AS s (state)
		CROSS JOIN LATERAL (SELECT array_agg(DISTINCT key) FILTER (WHERE holds) AS keys FROM (
			(SELECT key, ` + holdsSQL + ` AS holds FROM ` + parkedOfStateSQL + ` AND s.state = 'failed' ORDER BY p.state DESC, p.seq DESC LIMIT $1) UNION ALL
			(SELECT key, ` + holdsSQL + ` FROM ` + parkedOfStateSQL + ` AND s.state = 'retrying' ORDER BY p.state, p.seq LIMIT $1)) AS heads) AS held
		WHERE held.keys IS NOT NULL`

	// scheduledDueSQL counts the scheduled messages among the first $1 due ones of each shard that has any.
	scheduledDueSQL = `SELECT c.route, (SELECT count(*) FILTER (WHERE due.state = 'scheduled') FROM (
			SELECT p.state FROM {s}.parked AS p WHERE p.route = c.route AND p.shard = c.shard AND p.due_at IS NOT NULL
				AND p.due_at BETWEEN ` + byOperatorSQL + ` AND statement_timestamp() ORDER BY p.due_at, p.arrival LIMIT $1) AS due)
		FROM {s}.cursor AS c CROSS JOIN unnest(ARRAY['scheduled']) AS s (state)
		CROSS JOIN LATERAL (SELECT FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq LIMIT 1) AS one`

	// lastErrorSQL returns an error of each state and shard, and a snooze apart from that. It searches the last $1
	// messages, and then the first ones: after an operator's retry, those are attempted first. For a rejection on the
	// routes $3, it searches $2 messages.
	lastErrorSQL = `SELECT c.route, s.state, s.snoozed, e.error, e.reason, e.changed_at
		FROM {s}.cursor AS c CROSS JOIN unnest(ARRAY['retrying', 'retrying', 'failed', 'pending'], ARRAY[false, true, false, false]) AS s (state, snoozed)
		CROSS JOIN LATERAL (SELECT CASE WHEN s.state = 'retrying' AND NOT s.snoozed AND c.route = ANY ($3::text[]) THEN $2::bigint ELSE $1::bigint END AS depth) AS d
		CROSS JOIN LATERAL (SELECT error, ` + errortext.ReasonSQL + ` AS reason, changed_at FROM (
				(SELECT p.* FROM ` + parkedOfStateSQL + ` ORDER BY p.state DESC, p.seq DESC LIMIT d.depth) UNION ALL
				(SELECT p.* FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq LIMIT d.depth)) AS ends
			WHERE ` + hasErrorSQL + ` AND ` + snoozedSQL + ` = s.snoozed LIMIT 1) AS e`
)

func (r *statusReader) retrying(row pgx.CollectableRow) error {
	var name string
	var s statecount.Retrying
	var queuedAt *time.Time
	if err := row.Scan(&name, &s.Total, &s.Sampled, &s.Queued, &s.Snoozed, &queuedAt); err != nil {
		return err
	}
	s.QueuedAt = valueOrZero(queuedAt)
	if c := statecount.Of(r.route(name), outbox.StateRetrying); c != nil {
		s.AddTo(c)
	}
	return nil
}

func (r *statusReader) expired(row pgx.CollectableRow) error {
	var name string
	var s statecount.Expired
	if err := row.Scan(&name, &s.Recent, &s.LastAt); err != nil {
		return err
	}
	if c := statecount.Of(r.route(name), outbox.StateExpired); c != nil {
		s.AddTo(c)
	}
	return nil
}

// held returns the function that reads a row of heldKeysSQL.
func (r *statusReader) held(upTo int) func(pgx.CollectableRow) error {
	return func(row pgx.CollectableRow) error {
		var name string
		var state outbox.State
		var keys, messages int64
		if err := row.Scan(&name, &state, &keys, &messages); err != nil {
			return err
		}
		r.route(name).HeldBy(state).Add(keys, messages, upTo)
		return nil
	}
}

func (r *statusReader) scheduledDue(row pgx.CollectableRow) error {
	var name string
	var due int64
	if err := row.Scan(&name, &due); err != nil {
		return err
	}
	if c := statecount.Of(r.route(name), outbox.StateScheduled); c != nil {
		c.Due += due
	}
	return nil
}

// routesHidingErrors returns the routes with a count for which statecount.HidesErrors is true.
func (r *statusReader) routesHidingErrors() (names []string) {
	for i := range r.status.Routes {
		route := &r.status.Routes[i]
		if c := statecount.Of(route, outbox.StateRetrying); c != nil && statecount.HidesErrors(c) {
			names = append(names, route.Name)
		}
	}
	return names
}

func (r *statusReader) lastError(row pgx.CollectableRow) error {
	var name string
	var e statecount.LastError
	if err := row.Scan(&name, &e.State, &e.Snoozed, &e.Text, &e.Reason, &e.At); err != nil {
		return err
	}
	r.lastErrors[name] = append(r.lastErrors[name], e)
	return nil
}

// windowTopicsSQL counts the topics in the windows of one shard. ORDER BY makes the planner look
// each window up in the index.
const windowTopicsSQL = `SELECT {shard}, w.route, l.topic::text, count(*), min(l.created_at) FILTER (WHERE isfinite(l.created_at))
	FROM unnest($%d::int[], $%d::bigint[], $%d::bigint[]) AS w (route, first, last)
	CROSS JOIN LATERAL (SELECT topic, created_at FROM {log} WHERE seq >= w.first AND seq <= w.last ORDER BY seq) AS l
	GROUP BY 2, 3`

// unsettledSQL returns the numbers that routes have read past without an outcome. Those of a
// transaction that stays open move from the cursor to the table gap.
const unsettledSQL = `SELECT route, shard, ((unsettled + coalesce(g.numbers, '{}')) * int8multirange(int8range(1, least(pos, $2) + 1)))::text
	FROM {s}.cursor LEFT JOIN (SELECT route, shard, range_agg(r) AS numbers FROM {s}.gap, unnest(numbers) AS r GROUP BY route, shard) AS g USING (route, shard)
	WHERE route = ANY ($1) AND (NOT isempty(unsettled) OR g.numbers IS NOT NULL) ORDER BY shard`

// countUnsettled adds the gaps to Unsettled of the routes' shards. Of these numbers, it makes Pending
// and OldestPending cover exactly the committed messages of the route's topics.
func countUnsettled(ctx context.Context, tx pgx.Tx, schema Schema, routes []admin.RouteStatus) error {
	names, index := make([]string, len(routes)), map[string]int{}
	for i := range routes {
		names[i], index[routes[i].Name] = routes[i].Name, i
	}
	rows, err := tx.Query(ctx, schema.SQL(unsettledSQL), names, int64(maxNumber))
	if err != nil {
		return err
	}
	unsettled := map[int][]backlog.Window{}
	var name, text string
	var shard int
	if _, err := pgx.ForEachRow(rows, []any{&name, &shard, &text}, func() error {
		numbers, err := parseMultirange(text)
		i := index[name]
		at := slices.IndexFunc(routes[i].Shards, func(s admin.ShardStatus) bool { return s.Shard == shard })
		if err != nil || at < 0 { // outside a snapshot, the cursor may be new
			return err
		}
		s := &routes[i].Shards[at]
		routes[i].Pending += numbers.Len() - s.Unsettled
		s.Unsettled = numbers.Len()
		for _, r := range numbers.Ranges() {
			unsettled[i] = append(unsettled[i], backlog.Window{Shard: shard, First: r.First, Last: r.Last})
		}
		return nil
	}); err != nil {
		return err
	}
	return backlog.CountUnsettled(routes, unsettled, windowReader(ctx, tx, schema))
}

// countBacklog makes Pending of the routes count only their own unread messages.
func countBacklog(ctx context.Context, tx pgx.Tx, schema Schema, routes []admin.RouteStatus) error {
	return backlog.Count(routes, func(windows []backlog.Window, found func(int, int, string, int64)) error {
		return windowReader(ctx, tx, schema)(windows, func(shard, route int, topic string, n int64, _ time.Time) { found(shard, route, topic, n) })
	})
}

// windowReader reads all windows in one statement, so that one time limit covers it.
func windowReader(ctx context.Context, tx pgx.Tx, schema Schema) backlog.AgeReader {
	return func(windows []backlog.Window, found func(int, int, string, int64, time.Time)) error {
		last := slices.MaxFunc(windows, func(a, b backlog.Window) int { return a.Shard - b.Shard }).Shard
		owners, firsts, lasts := make([][]int, last+1), make([][]int64, last+1), make([][]int64, last+1)
		for _, w := range windows {
			owners[w.Shard] = append(owners[w.Shard], w.Route)
			firsts[w.Shard] = append(firsts[w.Shard], w.First)
			lasts[w.Shard] = append(lasts[w.Shard], w.Last)
		}
		// Shards without a window are named, too. So the connection prepares few different statements.
		var parts []string
		var args []any
		for shard := range last + 1 {
			parts = append(parts, schema.LogSQL(fmt.Sprintf(windowTopicsSQL, len(args)+1, len(args)+2, len(args)+3), shard))
			args = append(args, owners[shard], firsts[shard], lasts[shard])
		}
		rows, err := tx.Query(ctx, strings.Join(parts, " UNION ALL "), args...)
		if err != nil {
			return err
		}
		var shard, route int
		var topic string
		var n int64
		var oldest *time.Time
		_, err = pgx.ForEachRow(rows, []any{&shard, &route, &topic, &n, &oldest}, func() error {
			found(shard, route, topic, n, valueOrZero(oldest))
			return nil
		})
		return err
	}
}
