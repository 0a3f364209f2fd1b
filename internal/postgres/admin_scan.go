package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/unrouted"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// scanParkedSQL and scanLogSQL look at up to $5 numbers, after $3 and up to $4. They return
// up to $6 messages that match the filter. Each row also says how many numbers the statement
// looked at, and which was the last. If no message matches, there is one row with nulls.
const (
	scanFilterSQL = `($7::text[] IS NULL OR state = ANY ($7)) AND ` + messageFilterSQL

	// messageFilterSQL is the part of the filter that is the same on every route.
	messageFilterSQL = `($9::text IS NULL OR key = $9) AND ($10::text = '' OR type = $10) AND ($8::text = '' OR {s}.takes_topic(ARRAY[$8::text], topic))
			AND ($11::timestamptz IS NULL OR created_at >= $11) AND ($12::timestamptz IS NULL OR created_at < $12) AND starts_with(key, $13::text)`

	scanResultSQL = ` SELECT i.looked, i.last, f.* FROM (SELECT count(*) AS looked, max(seq) AS last FROM looked) AS i LEFT JOIN LATERAL (
			SELECT seq, id, topic, key, type, created_at, not_before, expires, state, attempts, error, due_at, changed_at, holds, replay, error_class,
				` + errortext.ReasonSQL + `, coalesce(waits_for, '')
			FROM found WHERE ` + scanFilterSQL + ` ORDER BY seq LIMIT $6) AS f ON true ORDER BY f.seq`

	parkedColumnsSQL = `p.seq, p.id, p.topic, p.key, p.type, p.created_at, p.not_before, p.expires, p.state, p.attempts, p.error,
			CASE WHEN p.state IN ('failed', 'expired', 'discarded') THEN NULL WHEN p.due_at <= ` + byOperatorSQL + ` THEN p.changed_at WHEN isfinite(p.due_at) THEN p.due_at END AS due_at, p.changed_at, ` + holdsSQL + ` AS holds, p.replay, p.error_class,
			p.reason, p.waits_for`

	// scanParkedSQL reads only parked messages. It takes one state after the other, each in
	// the order of its index. parkedOfStateSQL explains "= ANY".
	scanParkedSQL = `WITH found AS MATERIALIZED (
			SELECT ` + parkedColumnsSQL + ` FROM unnest($7::text[]) AS s (state) CROSS JOIN LATERAL (
				SELECT * FROM {s}.parked WHERE route = $1 AND state = ANY (ARRAY[s.state]) AND shard = $2 AND seq > $3 AND seq <= $4 ORDER BY state, seq LIMIT $5) AS p
			ORDER BY p.seq LIMIT $5),
		looked AS (SELECT seq FROM found)` + scanResultSQL

	// scanLogSQL reads a message table, and the parked messages that are not in it any more. $14
	// has the route's patterns.
	//
	// The numbers without an outcome are collected into one value first (waiting). If each
	// row were compared with the columns that store them, the server would read these
	// columns again for each row. OFFSET 0 makes the planner look rows up one by one. The
	// planner does not know how few they are. Messages that do not match are left out before
	// anything else is looked up for them.
	scanLogSQL = `WITH looked AS MATERIALIZED (SELECT seq FROM (
				(SELECT seq FROM {log} WHERE seq > $3 AND seq <= $4 ORDER BY seq LIMIT $5) UNION
				(SELECT seq FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq > $3 AND seq <= $4 ORDER BY seq LIMIT $5)) AS n
			ORDER BY seq LIMIT $5),
		waiting AS (SELECT range_agg(numbers) AS numbers FROM (
				SELECT unnest(unsettled) FROM {s}.cursor WHERE route = $1 AND shard = $2 UNION ALL
				SELECT unnest(numbers) FROM {s}.gap WHERE route = $1 AND shard = $2 AND numbers && int8range($3, $4, '(]')) AS w (numbers)
			WHERE numbers && int8range($3, $4, '(]')),
		fitting AS MATERIALIZED (SELECT seq, id, topic, key, type, created_at, not_before, expires FROM {log}
			WHERE seq > $3 AND seq <= (SELECT max(seq) FROM looked) AND ` + messageFilterSQL + `),
		found AS (
			SELECT l.seq, l.id, l.topic, l.key, l.type, l.created_at, l.not_before, l.expires,
				CASE WHEN p.state IS NOT NULL THEN p.state
					WHEN l.seq > coalesce((SELECT pos FROM {s}.cursor WHERE route = $1 AND shard = $2), 0)
						OR coalesce((SELECT numbers FROM waiting) @> l.seq, false) THEN 'pending'
					ELSE 'sent' END AS state,
				coalesce(p.attempts, 0) AS attempts, coalesce(p.error, '') AS error, p.due_at, p.changed_at,
				coalesce(p.holds, false) AS holds, coalesce(p.replay, 0) AS replay, coalesce(p.error_class, '') AS error_class, p.reason, p.waits_for
			FROM fitting AS l LEFT JOIN LATERAL (
				SELECT ` + parkedColumnsSQL + ` FROM {s}.parked AS p WHERE p.route = $1 AND p.shard = $2 AND p.seq = l.seq OFFSET 0) AS p ON true
			WHERE p.state IS NOT NULL OR {s}.takes_topic($14::text[], l.topic)
			UNION ALL
			SELECT ` + parkedColumnsSQL + ` FROM {s}.parked AS p WHERE p.route = $1 AND p.shard = $2 AND p.seq > $3 AND p.seq <= (SELECT max(seq) FROM looked)
				AND ($9::text IS NULL OR p.key = $9) AND NOT EXISTS (SELECT FROM {log} AS l WHERE l.seq = p.seq OFFSET 0))` + scanResultSQL

	// belowPendingSQL returns a number below that of every message without an outcome.
	belowPendingSQL = `SELECT least(c.pos, lower(c.unsettled) - 1,
			(SELECT min(lower(numbers)) - 1 FROM {s}.gap WHERE route = $1 AND shard = $2),
			(SELECT seq - 1 FROM {s}.parked WHERE route = $1 AND state = 'pending' AND shard = $2 ORDER BY seq LIMIT 1))
		FROM {s}.cursor AS c WHERE c.route = $1 AND c.shard = $2`

	atNumberSQL = `SELECT seq, created_at FROM {log} WHERE seq >= $1 ORDER BY seq LIMIT 1`
)

// Scan returns the next messages of one shard of one route that match the filter. It
// implements admin.Reader.
func (a *Admin) Scan(ctx context.Context, s admin.Scan) (admin.Window, error) {
	w := admin.Window{Last: s.After}
	err := a.read(ctx, func(tx pgx.Tx) error {
		from, to, err := a.bounds(ctx, tx, s)
		if err != nil || from >= to {
			return err
		}
		if s.Filter.ParkedOnly() && s.Route != "" {
			if _, err := tx.Exec(ctx, parkedPlansSQL); err != nil {
				return err
			}
			err = a.scan(ctx, tx, a.schema.LogSQL(scanParkedSQL, s.Shard), s, from, to, &w)
		} else {
			err = a.scanStates(ctx, tx, s, from, to, &w)
		}
		if err != nil {
			return err
		}
		return unrouted.SetFates(ctx, a.schema.coverage(tx), s, w.Items)
	})
	if err != nil {
		return admin.Window{}, fmt.Errorf("list messages of shard %d of route %s: %w", s.Shard, s.Route, err)
	}
	return w, nil
}

func (a *Admin) scan(ctx context.Context, tx pgx.Tx, statement string, s admin.Scan, from, to int64, w *admin.Window, more ...any) error {
	f := s.Filter
	rows, err := tx.Query(ctx, statement, append([]any{s.Route, s.Shard, from, to, s.Look, s.Limit,
		statesOrNull(f.States), f.Topic, f.Key, f.Type, timeOrNull(f.Since), timeOrNull(f.Until), f.KeyPrefix}, more...)...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		item, last, err := scanItem(rows, &w.Looked)
		if err != nil {
			return err
		}
		if last > 0 {
			w.Last = last
		}
		if item != nil {
			item.Route, item.Shard = s.Route, s.Shard
			w.Items = append(w.Items, *item)
		}
	}
	w.More = w.Looked >= s.Look && w.Last < to
	if len(w.Items) == s.Limit { // the rest of the window was not returned
		w.Last, w.More = w.Items[len(w.Items)-1].Seq, true
	}
	return rows.Err()
}

// scanItem reads one row. item is nil if no message matches. last is the last number that
// the statement looked at.
func scanItem(row pgx.Row, looked *int) (item *admin.Item, last int64, err error) {
	var (
		maxSeq, seq                  *int64
		id                           *[16]byte
		topic, key, typ, state, text *string
		created, notBefore, expires  *time.Time
		due, changed                 *time.Time
		attempts                     *int
		replay                       *int64
		holds                        *bool
		class, reason, waitsFor      *string
	)
	err = row.Scan(looked, &maxSeq, &seq, &id, &topic, &key, &typ, &created, &notBefore, &expires, &state, &attempts, &text, &due, &changed, &holds, &replay, &class,
		&reason, &waitsFor)
	if err != nil || seq == nil {
		return nil, valueOrZero(maxSeq), err
	}
	facts := errortext.Row{Error: *text, Reason: waits.Reason(*reason), For: *waitsFor}
	item = &admin.Item{
		ID: *id, Topic: *topic, Key: *key, Type: *typ, CreatedAt: *created, NotBefore: valueOrZero(notBefore), Expires: valueOrZero(expires),
		Standing: admin.Standing{
			State: outbox.State(*state), Attempts: *attempts, Error: facts.Text(), Wait: facts.Wait(), DueAt: valueOrZero(due), ChangedAt: valueOrZero(changed),
			Holds: *holds, Replay: *replay, Class: *class,
		},
	}
	item.Seq = *seq
	return item, valueOrZero(maxSeq), nil
}

// bounds narrows the range of numbers to look at. The range begins after from and ends with
// to.
func (a *Admin) bounds(ctx context.Context, tx pgx.Tx, s admin.Scan) (from, to int64, err error) {
	from, to = s.After, s.UpTo
	if to == 0 {
		to = maxNumber
	}
	raise := func(statement string, into *int64) error {
		var n *int64
		rows, err := tx.Query(ctx, a.schema.SQL(statement), s.Route, s.Shard)
		if err == nil {
			_, err = pgx.ForEachRow(rows, []any{&n}, func() error {
				if n != nil {
					*into = *n
				}
				return nil
			})
		}
		return err
	}
	switch f := &s.Filter; {
	case f.ParkedOnly():
		return from, to, nil
	case f.Only(outbox.StatePending):
		low := int64(0)
		if err := raise(belowPendingSQL, &low); err != nil {
			return 0, 0, err
		}
		from = max(from, low)
	}
	// Only the first page of a shard has to find the number where the time range begins.
	if !s.Filter.Since.IsZero() && s.After == 0 && s.UpTo == 0 {
		first, err := a.numberAt(ctx, tx, s.Shard, s.Filter.Since.Add(-clockSlack))
		if err != nil {
			return 0, 0, err
		}
		from = max(from, first-1)
	}
	return from, to, nil
}

// maxNumber is greater than the number of any message. Adding 1 to it does not overflow.
const maxNumber = 1 << 62

// clockSlack is how far back the server's clock may have been set. Then the times in a message
// table do not rise with the numbers.
const clockSlack = time.Hour

// numberAt returns the lowest number that a message enqueued at or after the time can have.
// Numbers rise with time, so the search halves the range each time.
func (a *Admin) numberAt(ctx context.Context, tx pgx.Tx, shard int, at time.Time) (int64, error) {
	tails, err := Tails(ctx, tx, a.schema, []int{shard})
	if err != nil {
		return 0, err
	}
	statement := a.schema.LogSQL(atNumberSQL, shard)
	low, high := int64(1), tails[shard]+1 // the result is in [low, high]
	for low < high {
		middle := low + (high-low)/2
		var seq int64
		var created time.Time
		found := false
		rows, err := tx.Query(ctx, statement, middle)
		if err == nil {
			_, err = pgx.ForEachRow(rows, []any{&seq, &created}, func() error { found = true; return nil })
		}
		switch {
		case err != nil:
			return 0, err
		case found && seq < high && created.Before(at):
			low = seq + 1
		default:
			high = middle
		}
	}
	return low, nil
}

func statesOrNull(states []outbox.State) []string {
	var all []string
	for _, s := range states {
		all = append(all, string(s))
	}
	return all
}

func timeOrNull(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}

// scanUnroutedSQL has the parameters and the result of scanLogSQL. $14 has literal topics.
const scanUnroutedSQL = `WITH looked AS MATERIALIZED (SELECT seq FROM {log} WHERE seq > $3 AND seq <= $4 AND $1::text = '' AND $2::integer = {shard} ORDER BY seq LIMIT $5),
	found AS (SELECT seq, id, topic, key, type, created_at, not_before, expires, 'sent'::text AS state, 0 AS attempts, ''::text AS error,
			NULL::timestamptz AS due_at, NULL::timestamptz AS changed_at, false AS holds, 0::bigint AS replay, ''::text AS error_class,
			NULL::text AS reason, NULL::text AS waits_for
		FROM {log} WHERE seq > $3 AND seq <= (SELECT max(seq) FROM looked) AND topic = ANY ($14::text[]))` + scanResultSQL

// ScanUnrouted returns the next messages of a shard that are unrouted, or that Scan returns for no
// route. It implements admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, s admin.Scan) (admin.Window, error) {
	return a.Scan(ctx, s)
}

// scanStates scans the message table. Its statements know only the states pending and sent. Where the
// route's topics have changed, they return the whole window, and the states are corrected here.
func (a *Admin) scanStates(ctx context.Context, tx pgx.Tx, s admin.Scan, from, to int64, w *admin.Window) error {
	reader := a.schema.coverage(tx)
	l, err := unrouted.NewLister(ctx, reader, s)
	if l == nil {
		return err
	}
	if from, to = l.Narrow(&s.Filter, from, to); from >= to {
		return nil
	}
	statement, listed, window, wide := scanLogSQL, []string{}, coverage.Range{from + 1, to}, s
	if l.Cursor == nil || !l.Cursor.Plain().Contains(window) {
		if wide.Limit = s.Look + 1; len(s.Filter.States) > 0 {
			wide.Filter.States = append(slices.Clone(s.Filter.States), outbox.StateSent, outbox.StatePending)
		}
	}
	if l.Cursor != nil {
		listed = l.Cursor.ListedTopics(window)
	} else {
		statement = scanUnroutedSQL
		groups, err := reader.Topics(ctx, s.Shard, window, s.Look)
		if err != nil {
			return err
		}
		for _, g := range groups {
			if l.States(g.Topic).Listed().Overlaps(g.Range) {
				listed = append(listed, g.Topic)
			}
		}
	}
	if err := a.scan(ctx, tx, a.schema.LogSQL(statement, s.Shard), wide, from, to, w, listed); err != nil {
		return err
	}
	found := w.Items
	w.Items = w.Items[:0]
	for _, m := range found {
		if m.ChangedAt.IsZero() { // it is not parked
			if err := l.SetState(ctx, &m); err != nil {
				return err
			}
		}
		if m.State == "" || len(s.Filter.States) > 0 && !slices.Contains(s.Filter.States, m.State) {
			continue
		}
		if w.Items = append(w.Items, m); len(w.Items) == s.Limit {
			w.Last, w.More = m.Seq, true
			break
		}
	}
	return nil
}

// blockedKeyListSQL counts in the index parked_blocked. It reads rows only for the keys that it
// returns. %s is the comparison with each of the keys $2.
const blockedKeyListSQL = `SELECT k.total, k.route, k.shard, k.key, k.waiting,
		(SELECT created_at FROM {s}.parked WHERE route = k.route AND shard = k.shard AND key = k.key AND state = 'blocked' ORDER BY arrival LIMIT 1),
		coalesce((SELECT seq FROM {s}.parked WHERE route = k.route AND shard = k.shard AND key = k.key AND closes AND state <> 'blocked'
			AND (due_at IS NULL OR due_at > 'epoch' OR state NOT IN ('failed', 'discarded')) ORDER BY arrival LIMIT 1), 0)
	FROM (SELECT c.route, c.shard, b.*, count(*) OVER () AS total FROM {s}.cursor AS c CROSS JOIN unnest($2::text[]) AS given (key) CROSS JOIN LATERAL (
			SELECT key, count(*) AS waiting, min(arrival) AS arrival FROM {s}.parked
			WHERE route = c.route AND shard = c.shard AND state = 'blocked' AND key %s given.key GROUP BY key) AS b
		WHERE $1::text IN ('', c.route) ORDER BY b.arrival LIMIT $3) AS k
	ORDER BY k.arrival`

// BlockedKeys returns the keys that have blocked messages. It implements admin.KeyReader.
func (a *Admin) BlockedKeys(ctx context.Context, route string, keys []string, limit int) (all admin.BlockedKeys, err error) {
	compare := "="
	if len(keys) == 0 {
		compare, keys = "<>", []string{""}
	}
	err = a.read(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, a.schema.SQL(fmt.Sprintf(blockedKeyListSQL, compare)), route, keys, limit)
		if err != nil {
			return err
		}
		all.Keys, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (k admin.BlockedKey, err error) {
			var head admin.Place
			err = row.Scan(&all.Total, &k.Route, &head.Shard, &k.Key, &k.Waiting, &k.Since, &head.Seq)
			if head.Seq > 0 {
				k.Head = &admin.Item{Ref: admin.Ref{Route: k.Route, Place: head}}
			}
			return k, err
		})
		return err
	})
	if err != nil {
		return admin.BlockedKeys{}, fmt.Errorf("list the blocked keys: %w", err)
	}
	return all, nil
}
