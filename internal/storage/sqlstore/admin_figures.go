package sqlstore

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/backlog"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/statecount"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

const (
	// queuedSQL is true for a message that an operator has retried, and no relay has attempted since. A snoozed
	// one may have no attempts either, but it is due later.
	queuedSQL = `(state = 'retrying' AND attempts = 0 AND due <= changed_at)`
	// requeuedSQL is true if a relay has then parked it for its turn or for an outage. Unlike other such
	// messages it has a copy of its columns, which a scheduled or expiring one has anyway.
	requeuedSQL = `(state = 'pending' AND attempts = 0 AND error_class = '' AND created_at IS NOT NULL
		AND (coalesce(not_before, expires) IS NULL OR length(history) > length('[]')))`
	snoozedSQL = `(state = 'retrying' AND ` + errortext.IsSnoozeSQL + `)`
	// hasErrorSQL is true if the message's error is the reason why it is unsent.
	hasErrorSQL = `(NOT ` + queuedSQL + ` AND ` + errortext.IsFaultSQL + `)`

	// These select up to ?4 messages of the route ?1, the state ?2 and the shard ?3, from either end.
	ofStateSQL      = ` FROM postrider_parked {index by_state} WHERE route = ?1 AND state = ?2 AND shard = ?3`
	firstOfStateSQL = ofStateSQL + ` ORDER BY seq LIMIT ?4`
	lastOfStateSQL  = ofStateSQL + ` ORDER BY seq DESC LIMIT ?4`

	retryingSQL = `SELECT count(*), coalesce(sum(queued), 0), coalesce(sum(snoozed AND NOT queued), 0), min(CASE WHEN queued THEN changed_at END)
	FROM (SELECT changed_at, ` + queuedSQL + ` AS queued, ` + snoozedSQL + ` AS snoozed` + firstOfStateSQL + `) AS p`

	// expiredSQL counts the messages that have expired after ?5.
	expiredSQL = `SELECT coalesce(sum(changed_at > ?5), 0), max(changed_at) FROM (SELECT changed_at` + lastOfStateSQL + `) AS p`

	// scheduledDueSQL counts the scheduled messages among the first due ones. Before them is what an operator sends early.
	scheduledDueSQL = `SELECT coalesce(sum(state = 'scheduled'), 0) FROM (
	SELECT state FROM postrider_parked {index by_due} WHERE route = ? AND shard = ? AND due >= ` + retriedDueSQL + ` AND due <= ? ORDER BY due LIMIT ?) AS p`

	// holdsSQL is admin.Standing.Holds of the row p, if that closes its key.
	holdsSQL = `(p.state = 'failed' AND p.due IS NULL OR p.state = 'retrying' AND p.attempts >= ` + waits.LongRetryAttemptsSQL + `
	AND p.due > p.changed_at + ` + waits.LongRetrySecondsSQL + ` * 1000000)`

	// heldKeysSQL selects up to ?3 keys that messages of the state ?4 hold on the shard ?2 of the route ?1. heldSQL counts
	// them, and up to ?3 messages behind them.
	heldKeysSQL = `SELECT DISTINCT key FROM postrider_parked AS p {by_closing}
	WHERE route = ?1 AND shard = ?2 AND {closing} AND state = ?4 AND ` + holdsSQL + ` LIMIT ?3`
	heldSQL = `SELECT (SELECT count(*) FROM (` + heldKeysSQL + `) AS k), (SELECT count(*) FROM (SELECT 1 FROM (` + heldKeysSQL + `) AS k
	{then} postrider_parked AS p {sqlite}INDEXED BY postrider_parked_blocked{mysql}{index by_key}{end}
	WHERE p.route = ?1 AND p.shard = ?2 AND {blocked} AND p.key = k.key LIMIT ?3) AS k)`

	// lastErrorSQL and firstErrorSQL return the error with the highest number, and a snooze only if there is no other.
	lastErrorSQL   = errorsBeginSQL + lastOfStateSQL + errorsEndSQL
	firstErrorSQL  = errorsBeginSQL + firstOfStateSQL + errorsEndSQL
	errorsBeginSQL = `SELECT e.error, ` + errortext.ReasonSQL + `, e.changed_at, p.snoozed FROM (
	SELECT seq, ` + hasErrorSQL + ` AS has_error, ` + snoozedSQL + ` AS snoozed`
	errorsEndSQL = `) AS p {then} postrider_parked AS e
	WHERE p.has_error AND e.route = ?1 AND e.shard = ?3 AND e.seq = p.seq ORDER BY p.snoozed, p.seq DESC LIMIT 1`
)

// addDetails adds what is special about a state to its count. total is the number of these messages on the shard.
func (r *statusReader) addDetails(route string, shard int, total int64, count *admin.StateCount) error {
	var at sql.NullInt64
	switch count.State {
	case outbox.StateRetrying:
		s := statecount.Retrying{Total: total}
		row := r.tx.QueryRowContext(r.ctx, retryingSQL, route, count.State, shard, min(total, statecount.Sample))
		if err := row.Scan(&s.Sampled, &s.Queued, &s.Snoozed, &at); err != nil {
			return err
		}
		s.QueuedAt = fromMicros(at)
		s.AddTo(count)
		return r.addHeld(route, shard, count.State)
	case outbox.StateExpired:
		var s statecount.Expired
		since := r.status.At.Add(-statecount.Recently).UnixMicro()
		row := r.tx.QueryRowContext(r.ctx, expiredSQL, route, count.State, shard, statecount.Sample, since)
		if err := row.Scan(&s.Recent, &at); err != nil {
			return err
		}
		s.LastAt = fromMicros(at)
		s.AddTo(count)
	case outbox.StateFailed:
		return r.addHeld(route, shard, count.State)
	case outbox.StateScheduled:
		var due int64
		row := r.tx.QueryRowContext(r.ctx, scheduledDueSQL, route, shard, r.status.At.UnixMicro(), r.options.CountUpTo)
		if err := row.Scan(&due); err != nil {
			return err
		}
		count.Due += due
	}
	return nil
}

// addHeld counts what the messages of a state hold on one shard.
func (r *statusReader) addHeld(route string, shard int, state outbox.State) error {
	var keys, messages int64
	if err := r.tx.QueryRowContext(r.ctx, heldSQL, route, shard, r.options.CountUpTo, state).Scan(&keys, &messages); err != nil {
		return err
	}
	r.route(route).HeldBy(state).Add(keys, messages, r.options.CountUpTo)
	return nil
}

// lastErrors looks for the last error of a state on one shard. If the last messages have none, it searches the
// first ones: after an operator's retry, those are attempted first.
func (r *statusReader) lastErrors(route string, shard int, count *admin.StateCount) (found []statecount.LastError, err error) {
	state, depth := count.State, statecount.Glance
	if state != outbox.StateRetrying && state != outbox.StateFailed && state != outbox.StatePending {
		return nil, nil
	}
	if statecount.HidesErrors(count) {
		depth = statecount.Sample
	}
	for _, search := range []struct {
		statement string
		limit     int
	}{{lastErrorSQL, 1}, {lastErrorSQL, depth}, {firstErrorSQL, depth}} {
		e := statecount.LastError{State: state}
		var at sql.NullInt64
		err := r.tx.QueryRowContext(r.ctx, search.statement, route, state, shard, search.limit).Scan(&e.Text, &e.Reason, &at, &e.Snoozed)
		if errors.Is(err, sql.ErrNoRows) {
			continue
		}
		if err != nil {
			return nil, err
		}
		e.At = fromMicros(at)
		found = append(found, e)
		if !e.Snoozed {
			break
		}
	}
	return found, nil
}

// windowTopicsSQL counts the topics in the windows of one shard. SQLite looks each window up in the
// table. MySQL cannot join by a range, so it gets a list of all numbers.
const windowTopicsSQL = `{sqlite}WITH w AS MATERIALIZED (SELECT value ->> 0 AS route, value ->> 1 AS low, value ->> 2 AS high FROM json_each(?))
	SELECT w.route, l.topic, count(*) FROM w CROSS JOIN {log} AS l WHERE l.seq BETWEEN w.low AND w.high
	{mysql}SELECT w.route, l.topic, count(*)
	FROM JSON_TABLE({utf8 ?}, '$[*]' COLUMNS (route INT PATH '$[0]', NESTED PATH '$[1][*]' COLUMNS (seq BIGINT PATH '$'))) AS w
	STRAIGHT_JOIN {log} AS l {index PRIMARY} ON l.seq = w.seq{end} GROUP BY 1, 2`

// noteUnsettled remembers a shard's unsettled numbers for countBacklog, unless the route takes all topics.
func (r *statusReader) noteUnsettled(route string, s admin.ShardStatus, numbers numset.Set) {
	if slices.Contains(s.Topics, "**") {
		return
	}
	if r.unsettled == nil {
		r.unsettled = map[string][]backlog.Window{}
	}
	numbers = numbers.UpTo(min(s.Position, maxNumber)) // others can only have been written by hand
	numbers.Remove(math.MinInt64, 0)
	for _, n := range numbers.Ranges() {
		r.unsettled[route] = append(r.unsettled[route], backlog.Window{Shard: s.Shard, First: n.First, Last: n.Last})
	}
}

// countBacklog makes Pending of the routes count only their own messages.
func (r *statusReader) countBacklog(routes []admin.RouteStatus) error {
	unsettled := map[int][]backlog.Window{}
	for i := range routes {
		if windows := r.unsettled[routes[i].Name]; windows != nil {
			unsettled[i] = windows
		}
	}
	read := windowReader(r.ctx, r.tx)
	err := backlog.CountUnsettled(routes, unsettled, func(windows []backlog.Window, found func(int, int, string, int64, time.Time)) error {
		return read(windows, func(shard, route int, topic string, n int64) { found(shard, route, topic, n, time.Time{}) })
	})
	if err != nil {
		return err
	}
	return backlog.Count(routes, read)
}

func windowReader(ctx context.Context, tx *transaction) backlog.Reader {
	return func(windows []backlog.Window, found func(int, int, string, int64)) error {
		byShard := map[int][][]any{}
		for _, w := range windows {
			window := []any{w.Route, w.First, w.Last}
			if tx.mysql {
				var all []int64
				for seq := w.First; seq <= w.Last; seq++ {
					all = append(all, seq)
				}
				window[1] = all
			}
			byShard[w.Shard] = append(byShard[w.Shard], window)
		}
		for shard, some := range byShard {
			text, err := json.Marshal(some)
			if err != nil {
				return err
			}
			if err := sqltx.EachRow(ctx, tx, logSQL(windowTopicsSQL, shard), []any{string(text)}, func(scan func(...any) error) error {
				var route int
				var topic string
				var n int64
				if err := scan(&route, &topic, &n); err != nil {
					return err
				}
				found(shard, route, topic, n)
				return nil
			}); err != nil {
				return err
			}
		}
		return nil
	}
}
