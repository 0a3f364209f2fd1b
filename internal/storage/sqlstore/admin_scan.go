package sqlstore

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/unrouted"
	"github.com/postrider/postrider/internal/text/topics"
	"github.com/postrider/postrider/outbox"
)

const (
	// If a blocked message has no copy, its columns come from the message table.
	scanColumns = ` n.seq, coalesce(l.id, p.id), coalesce(l.topic, p.topic), coalesce(l.key, p.key), coalesce(l.type, p.type), coalesce(l.created_at, p.created_at),
	coalesce(l.not_before, p.not_before), coalesce(l.expires, p.expires), p.state, coalesce(p.attempts, 0), coalesce(p.error, ''), p.due, p.changed_at, coalesce(p.closes AND ` + holdsSQL + `, 0), coalesce(p.replay, 0), coalesce(p.error_class, ''),
	` + errortext.ReasonSQL + `, coalesce(p.waits_for, '') `

	scanJoins = ` LEFT JOIN {log} AS l ON l.seq = n.seq LEFT JOIN postrider_parked AS p ON p.route = ?1 AND p.shard = ?2 AND p.seq = n.seq ORDER BY n.seq`

	// scanLogSQL reads a message table, and the parked messages that are not in it any more. ?1 is
	// the route and ?2 the shard. It begins after number ?3, ends with ?4, and returns up to ?5
	// messages.
	scanLogSQL = `SELECT` + scanColumns + `FROM (` + scanNumbers + `) AS n` + scanJoins
	// MySQL would read both tables to their ends without the inner limits.
	scanNumbers = `{sqlite}` + logNumbers + ` UNION ` + parkedNumbers + `
	{mysql}(` + logNumbers + firstNumbers + `) UNION (` + parkedNumbers + firstNumbers + `){end}` + firstNumbers
	logNumbers    = `SELECT seq FROM {log} WHERE seq > ?3 AND seq <= ?4`
	parkedNumbers = `SELECT seq FROM postrider_parked {index PRIMARY} WHERE route = ?1 AND shard = ?2 AND seq > ?3 AND seq <= ?4`
	firstNumbers  = ` ORDER BY seq LIMIT ?5`

	// lookSQL counts the messages of scanLogSQL, and returns the last number. scanNamedSQL returns
	// those that may have the key ?5, the type ?6 and a key that begins with ?7. Reading each row in
	// Go is much slower.
	lookSQL      = `SELECT count(*), coalesce(max(seq), ?3) FROM (` + scanNumbers + `) AS n`
	scanNamedSQL = `SELECT` + scanColumns + `FROM (
	SELECT seq FROM {log} WHERE ` + isNamed + ` UNION SELECT seq FROM postrider_parked WHERE route = ?1 AND shard = ?2 AND ` + isNamed + `) AS n` + scanJoins
	isNamed = `seq > ?3 AND seq <= ?4 AND (?5 IS NULL OR key = ?5) AND (?6 = '' OR type = ?6) AND substr(coalesce(key, ?7), 1, length(?7)) = ?7`

	// scanParkedSQL reads only parked messages, of the state ?6.
	scanParkedSQL = `SELECT` + scanColumns + `FROM (
	SELECT seq FROM postrider_parked {index by_state} WHERE route = ?1 AND shard = ?2 AND seq > ?3 AND seq <= ?4 AND state = ?6 ORDER BY seq LIMIT ?5) AS n` + scanJoins

	firstPendingSQL = `SELECT min(seq) FROM postrider_parked WHERE route = ? AND state = 'pending' AND shard = ?`
)

// maxNumber is greater than the number of any message.
const maxNumber = 1 << 62

// ScanUnrouted returns the next messages of a shard that are unrouted, or that no route lists. It
// implements admin.UnroutedReader.
func (a *Admin) ScanUnrouted(ctx context.Context, s admin.Scan) (admin.Window, error) {
	return a.Scan(ctx, s)
}

// Scan returns the next messages of one shard of one route that match the filter. It implements
// admin.Reader.
func (a *Admin) Scan(ctx context.Context, s admin.Scan) (w admin.Window, err error) {
	w = admin.Window{Last: s.After}
	fits, err := filterFunc(s.Filter)
	if err == nil {
		err = a.read(ctx, func(tx *transaction) error {
			l, err := unrouted.NewLister(ctx, tx.coverage(), s)
			if l == nil {
				return err
			}
			if err := scanWindow(ctx, tx, s, l, fits, &w); err != nil {
				return err
			}
			return unrouted.SetFates(ctx, tx.coverage(), s, w.Items)
		})
	}
	if err != nil {
		return admin.Window{}, a.db.errorf("list messages of shard %d of route %q: %w", s.Shard, s.Route, err)
	}
	return w, nil
}

func scanWindow(ctx context.Context, tx *transaction, s admin.Scan, l *unrouted.Lister, fits func(*admin.Item) bool, w *admin.Window) error {
	from, to := l.Narrow(&s.Filter, s.After, cmp.Or(s.UpTo, maxNumber))
	if s.Filter.Only(outbox.StatePending) && l.Cursor != nil {
		var returned sql.NullInt64
		if err := tx.QueryRowContext(ctx, firstPendingSQL, s.Route, s.Shard).Scan(&returned); err != nil {
			return err
		}
		low := l.Cursor.Pos
		if r := l.Cursor.Unsettled; len(r) > 0 {
			low = min(low, r[0][0]-1)
		}
		if returned.Valid {
			low = min(low, returned.Int64-1)
		}
		from = max(from, low)
	}
	if from >= to {
		return nil
	}
	items, err := scanRows(ctx, tx, s, from, to, w)
	if err != nil {
		return err
	}
	w.Looked = max(w.Looked, len(items))
	w.More = w.Looked >= s.Look
	for _, item := range items {
		w.Last = max(w.Last, item.Seq)
		if item.State == "" {
			if err := l.SetState(ctx, &item); err != nil {
				return err
			}
		}
		if item.State == "" || !fits(&item) {
			continue
		}
		w.Items = append(w.Items, item)
		if len(w.Items) == s.Limit {
			w.Last, w.More = item.Seq, true
			break
		}
	}
	return nil
}

// scanRows reads up to s.Look messages. If a message is not parked, its item has no
// state. If it leaves messages out, it sets w.Looked and w.Last.
func scanRows(ctx context.Context, tx *transaction, s admin.Scan, from, to int64, w *admin.Window) (items []admin.Item, err error) {
	each := func(scan func(...any) error) error {
		item, err := scanItem(scan)
		if err != nil {
			return fmt.Errorf("number %d: %w", item.Seq, err)
		}
		item.Route, item.Shard = s.Route, s.Shard
		items = append(items, item)
		return nil
	}
	if f := &s.Filter; !f.ParkedOnly() && (f.Key != nil || f.Type != "" || f.KeyPrefix != "") {
		if err = tx.QueryRowContext(ctx, logSQL(lookSQL, s.Shard), s.Route, s.Shard, from, to, s.Look).Scan(&w.Looked, &w.Last); err == nil {
			err = sqltx.EachRow(ctx, tx, logSQL(scanNamedSQL, s.Shard), []any{s.Route, s.Shard, from, w.Last, f.Key, f.Type, f.KeyPrefix}, each)
		}
		return items, err
	}
	if !s.Filter.ParkedOnly() || s.Route == "" {
		err = sqltx.EachRow(ctx, tx, logSQL(scanLogSQL, s.Shard), []any{s.Route, s.Shard, from, to, s.Look}, each)
		return items, err
	}
	for _, state := range s.Filter.States {
		if err := sqltx.EachRow(ctx, tx, logSQL(scanParkedSQL, s.Shard), []any{s.Route, s.Shard, from, to, s.Look, state}, each); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(items, func(a, b admin.Item) int { return cmp.Compare(a.Seq, b.Seq) })
	items = slices.CompactFunc(items, func(a, b admin.Item) bool { return a.Seq == b.Seq })
	return items[:min(len(items), s.Look)], nil
}

func scanItem(scan func(...any) error) (item admin.Item, err error) {
	var id []byte
	var topic, key, typ, state sql.NullString
	var created, notBefore, expires, due, changed sql.NullInt64
	var facts errortext.Row
	err = scan(&item.Seq, &id, &topic, &key, &typ, &created, &notBefore, &expires, &state, &item.Attempts, &facts.Error, &due, &changed, &item.Holds, &item.Replay, &item.Class,
		&facts.Reason, &facts.For)
	if err != nil {
		return item, err
	}
	item.Error, item.Wait = facts.Text(), facts.Wait()
	if id != nil { // nil: the message table has lost a blocked message
		if item.ID, err = uuid.FromBytes(id); err != nil {
			return item, err
		}
	}
	if due.Valid && due.Int64 <= 0 { // at once
		due = changed
	}
	item.Topic, item.Key, item.Type, item.CreatedAt = topic.String, key.String, typ.String, fromMicros(created)
	item.NotBefore, item.Expires, item.DueAt, item.ChangedAt = fromMicros(notBefore), fromMicros(expires), fromMicros(due), fromMicros(changed)
	if item.State = outbox.State(state.String); item.State == outbox.StateFailed || item.State == outbox.StateDiscarded {
		item.DueAt = time.Time{} // it is due only to tell the relay what an operator did
	}
	return item, nil
}

// filterFunc returns a function that reports whether a message matches the filter.
func filterFunc(f admin.Filter) (func(*admin.Item) bool, error) {
	takes := func(string) bool { return true }
	if f.Topic != "" {
		var err error
		if takes, err = topics.Matcher([]string{f.Topic}); err != nil {
			return nil, err
		}
	}
	return func(i *admin.Item) bool {
		return (len(f.States) == 0 || slices.Contains(f.States, i.State)) && takes(i.Topic) && (f.Key == nil || *f.Key == i.Key) &&
			(f.Type == "" || f.Type == i.Type) && (f.Since.IsZero() || !i.CreatedAt.Before(f.Since)) && (f.Until.IsZero() || i.CreatedAt.Before(f.Until))
	}, nil
}

const (
	// closingRowsSQL is for a subquery that finds the {closing} rows of an outer row's key. MySQL cannot combine a list of
	// states with an outer column in an index, and would read the whole shard for each key. So it joins the states.
	closingRowsSQL = `{sqlite}postrider_parked INDEXED BY postrider_parked_closing{mysql}(SELECT _binary'pending' AS name
		UNION ALL SELECT _binary'retrying' UNION ALL SELECT _binary'failed' UNION ALL SELECT _binary'discarded') AS states
		STRAIGHT_JOIN postrider_parked {index by_key} ON state = states.name{end}`

	// blockedKeyListSQL counts in an index. It reads rows only for the keys that it returns. %s is
	// the comparison with each of the keys ?2.
	blockedKeyListSQL = `SELECT total, route, shard, key, waiting, (SELECT seq FROM postrider_parked WHERE arrival = k.first),
		coalesce((SELECT seq FROM ` + closingRowsSQL + ` WHERE route = k.route AND shard = k.shard AND key = k.key AND {closing}
			AND (due IS NULL OR due > 0 OR state NOT IN ('failed', 'discarded')) ORDER BY arrival LIMIT 1), 0)
	FROM (SELECT p.route, p.shard, p.key, count(*) AS waiting, min(arrival) AS first, count(*) OVER () AS total
		FROM {keys ?2} AS j {then} postrider_cursor AS c {then} postrider_parked AS p {sqlite}INDEXED BY postrider_parked_blocked{mysql}{index by_key}{end}
		WHERE ?1 IN ('', c.route) AND p.route = c.route AND p.shard = c.shard AND {blocked} AND p.key %s j.value
		GROUP BY p.route, p.shard, p.key ORDER BY first LIMIT ?3) AS k
	ORDER BY first`

	enqueuedAtSQL = `SELECT seq, created_at FROM {log} WHERE seq {in ?1}`
)

// BlockedKeys returns the keys that have blocked messages. It implements admin.KeyReader.
func (a *Admin) BlockedKeys(ctx context.Context, route string, keys []string, limit int) (admin.BlockedKeys, error) {
	all, compare := admin.BlockedKeys{Keys: []admin.BlockedKey{}}, "="
	if len(keys) == 0 {
		compare, keys = "<>", []string{""}
	}
	err := a.read(ctx, func(tx *transaction) error {
		var firsts []admin.Place
		err := sqltx.EachRow(ctx, tx, fmt.Sprintf(blockedKeyListSQL, compare), []any{route, jsonList(keys), limit}, func(scan func(...any) error) error {
			var k admin.BlockedKey
			var head admin.Place
			var first int64
			if err := scan(&all.Total, &k.Route, &head.Shard, &k.Key, &k.Waiting, &first, &head.Seq); err != nil {
				return err
			}
			if head.Seq > 0 {
				k.Head = &admin.Item{Ref: admin.Ref{Route: k.Route, Place: head}}
			}
			all.Keys, firsts = append(all.Keys, k), append(firsts, admin.Place{Shard: head.Shard, Seq: first})
			return nil
		})
		if err != nil {
			return err
		}
		times, err := enqueueTimes(ctx, tx, firsts)
		for i, first := range firsts {
			all.Keys[i].Since = times[first]
		}
		return err
	})
	if err != nil {
		return admin.BlockedKeys{}, a.db.errorf("list the blocked keys: %w", err)
	}
	return all, nil
}

// enqueueTimes returns when the messages were enqueued, as far as the message tables have them.
func enqueueTimes(ctx context.Context, tx *transaction, places []admin.Place) (map[admin.Place]time.Time, error) {
	byShard, times := map[int]numbers{}, map[admin.Place]time.Time{}
	for _, place := range places {
		byShard[place.Shard] = append(byShard[place.Shard], place.Seq)
	}
	for shard, seqs := range byShard {
		err := sqltx.EachRow(ctx, tx, logSQL(enqueuedAtSQL, shard), []any{seqs}, func(scan func(...any) error) error {
			var seq int64
			var at sql.NullInt64
			err := scan(&seq, &at)
			times[admin.Place{Shard: shard, Seq: seq}] = fromMicros(at)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return times, nil
}
