package postgres

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sweep"
	"github.com/postrider/postrider/outbox"
)

const (
	// cleanLockSQL lets only one relay at a time clean a shard. None cleans it while a replay
	// begins, because the replay needs the messages (keepUncleanedSQL). The lock ends with the
	// transaction, so it works through a pooler, too.
	cleanLockKey     = `hashtextextended('postrider clean ' || $1::text, $2)`
	cleanLockSQL     = `SELECT pg_try_advisory_xact_lock(` + cleanLockKey + `)`
	keepUncleanedSQL = `SELECT pg_advisory_xact_lock_shared(` + cleanLockKey + `)`

	// cleanedSQL returns how far the shard was cleaned. It returns no row if numbers count as done
	// that the sequence has not given out. Then somebody has set the sequence back. New messages
	// may have such numbers by now, and must be looked at first.
	cleanedSQL = `SELECT coalesce(r.low, 0), coalesce(r.done, 0), {origin} FROM (SELECT max(pos) AS pos FROM {s}.cursor WHERE shard = $1) AS c
		LEFT JOIN {s}.retention AS r ON r.shard = $1
		WHERE greatest(c.pos, r.done, 0) <= (SELECT last_value FROM {seq})`

	// forgetCleanedSQL is for that case. It makes the cleaning begin again at the first number. The
	// messages that were cleaned away had these numbers before.
	forgetCleanedSQL = `UPDATE {s}.retention SET low = 0, done = 0, coverage = NULL, changed_at = clock_timestamp() WHERE shard = $1 AND (done > 0 OR coverage IS NOT NULL)`

	setCleanedSQL = `INSERT INTO {s}.retention AS r (shard, low, done) VALUES ($1, $2, $3)
		ON CONFLICT (shard) DO UPDATE SET low = excluded.low, done = excluded.done, changed_at = clock_timestamp()`

	// cleanLogSQL looks at $4 rows after $2 and up to $3. It deletes those that are older than $5
	// microseconds and that no route needs. No route needs a row if
	//
	//   - every route has read it (at),
	//   - it has an outcome on every route (waiting),
	//   - and its parked rows have ended, and are old, too (followers).
	//
	// The first two leave out the absent routes, $9. What they need is missing in $7 and $10.
	//
	// A parked copy does not replace the row: the message must survive the removal of its route, and be
	// verifiable after it is sent. $8 is the retention of failed messages.
	//
	// One snapshot shows all of this. A row that no route needs then is not needed later either,
	// because no replay begins meanwhile.
	//
	// The statement deletes nothing while there is no route, or while a relay at work has a route
	// that has not begun to read. It also deletes nothing unless it proves that it sees everything
	// that a route may need (see cleanSQL).
	//
	// The page ends at the last row that is old enough. So another page looks at the younger rows
	// again. If $6 is true, the statement looks once more at rows that were left behind. Then the
	// page ends with the last row that it has looked at. The last column is the lowest number of
	// the page that a route may still need. That number belongs to a row, or to a row that may
	// still appear.
	//
	// The page ends before a row that was given an old number again (unread). Its number counts as
	// done, but no relay has read the row. A row also stays unless it has an outcome: $7 has such
	// numbers by topic. A row that expired long ago needs none, and has $10 instead.
	cleanLogSQL = `WITH cursors AS MATERIALIZED (
			SELECT route, pos, unsettled, ` + seenHereSQL + ` AS seen, checked, checked_xid, route = ANY ($9::text[]) AS absent
			FROM {s}.cursor AS c WHERE shard = $1),
		at AS MATERIALIZED (
			SELECT least(min(pos), $3) AS upto FROM cursors WHERE NOT absent
			HAVING count(*) > 0 AND {proven} AND NOT EXISTS (SELECT FROM {s}.member AS m CROSS JOIN unnest(m.routes) AS r (route)
				WHERE m.expires > clock_timestamp() AND r.route NOT IN (SELECT route FROM cursors))),
		page AS MATERIALIZED (
			SELECT ctid AS row, seq, created_at <= statement_timestamp() - $5 * interval '1 microsecond' AS old,
				coalesce(expires <= statement_timestamp() - $5 * interval '1 microsecond', false) AS expired,
				coalesce(not_before > statement_timestamp() - $5 * interval '1 microsecond' AND not_before <= statement_timestamp(), false) AS recently_due,
				topic, EXISTS (SELECT FROM cursors AS c WHERE ` + reusedNumberSQL + ` AND l.seq <= c.pos AND NOT c.unsettled @> l.seq
					AND NOT EXISTS (SELECT FROM {s}.gap AS g WHERE g.route = c.route AND g.shard = $1 AND g.numbers @> l.seq)) AS unread
			FROM {log} AS l WHERE seq > $2 AND seq <= (SELECT upto FROM at) ORDER BY seq LIMIT $4),
		cut AS MATERIALIZED (SELECT min(seq) AS seq FROM page WHERE unread),
		last AS MATERIALIZED (SELECT CASE WHEN $6 AND count(*) < $4 AND (SELECT seq FROM cut) IS NULL THEN (SELECT upto FROM at)
				ELSE max(seq) FILTER (WHERE old OR $6) END AS seq, count(*) AS rows
			FROM page WHERE seq < coalesce((SELECT seq FROM cut), 9223372036854775807)),
		by_topic AS MATERIALIZED (SELECT n AS seq FROM (SELECT array_agg(seq) AS seqs,
				(CASE WHEN expired THEN (SELECT $10::jsonb) ELSE (SELECT $7::jsonb) END ->> topic::text)::int8multirange AS numbers
			FROM page GROUP BY topic, expired OFFSET 0) AS t, unnest(seqs) AS n WHERE numbers @> n),
		waiting AS MATERIALIZED (SELECT range_agg(w.numbers) AS numbers, min(greatest(lower(w.numbers), $2 + 1)) AS first FROM (
				SELECT unnest(unsettled) FROM cursors WHERE NOT absent UNION ALL
				SELECT unnest(numbers) FROM {s}.gap WHERE shard = $1 AND route <> ALL ($9::text[])
					AND numbers && int8range($2, (SELECT seq FROM last), '(]')) AS w (numbers)
			WHERE w.numbers && int8range($2, (SELECT seq FROM last), '(]')),
		followers AS MATERIALIZED (SELECT f.seq FROM cursors AS c CROSS JOIN LATERAL (
				SELECT seq FROM {s}.parked WHERE route = c.route AND shard = $1 AND seq > $2 AND seq <= (SELECT seq FROM last)
					AND CASE WHEN state = 'failed' THEN closes OR $8::bigint < 0 OR changed_at > statement_timestamp() - $8 * interval '1 microsecond'
							OR ` + errortext.ReasonSQL + ` = 'topic_dropped'
						WHEN state IN ('expired', 'discarded') THEN changed_at > statement_timestamp() - $5 * interval '1 microsecond'
						ELSE true END OFFSET 0) AS f),
		free AS MATERIALIZED (
			SELECT row, seq FROM page WHERE old AND NOT recently_due AND seq <= (SELECT seq FROM last)
				AND (expired AND (SELECT ($10::jsonb ->> '')::int8multirange) @> seq
					OR (SELECT ($7::jsonb ->> '')::int8multirange) @> seq OR seq IN (SELECT seq FROM by_topic))
				AND NOT coalesce((SELECT numbers FROM waiting) @> seq, false) AND seq NOT IN (SELECT seq FROM followers)),
		gone AS (DELETE FROM {log} WHERE ctid = ANY (ARRAY(SELECT row FROM free)) RETURNING 1)
		SELECT last.rows, coalesce(last.seq, 0), (SELECT count(*) FROM gone), coalesce(least((SELECT first FROM waiting),
			(SELECT min(seq) FROM page WHERE seq <= last.seq AND seq NOT IN (SELECT seq FROM free))), 0) FROM last`
)

const (
	// cleanPage is how many rows the first statement looks at. After that, the number follows the
	// time that a page takes, between minCleanPage and maxCleanPage. Large payloads take long to
	// delete.
	cleanPage, minCleanPage, maxCleanPage = 100, 5, 10_000
	// cleanPageTime is about how long a page should take. A relay that stops waits for the page.
	cleanPageTime = 100 * time.Millisecond
)

// Cleaner deletes messages that no route needs any more. Several Cleaners may work on the same
// tables, since only one at a time cleans a shard. A single Cleaner is not safe for concurrent use.
type Cleaner struct {
	db     DB
	schema Schema
	shards []cleanedShard
	parked sweep.Parked
}

// cleanedShard is what a Cleaner remembers about a shard.
type cleanedShard struct {
	pageSize int
	log      sweep.Log
	origin   int64 // where the last page was cleaned; see Cursor.Origin
}

// NewCleaner returns a Cleaner for a store with the given number of shards.
func NewCleaner(db DB, schema Schema, shards int) *Cleaner {
	c := &Cleaner{db: db, schema: schema, shards: make([]cleanedShard, shards)}
	for i := range c.shards {
		c.shards[i].pageSize = cleanPage
	}
	return c
}

// Clean deletes messages that are older than the retention: from one page of each shard's message table,
// and from one page of parked messages. See storage.Store.
func (c *Cleaner) Clean(ctx context.Context, keep storage.Retention) (storage.Cleaned, error) {
	return sweep.Clean(ctx, sweep.Tables{Shards: len(c.shards), CleanLog: c.cleanLog, CleanParked: c.cleanParked}, keep)
}

// cleanLog deletes one page of a shard's message table, in a transaction of its own.
func (c *Cleaner) cleanLog(ctx context.Context, shard int, keep storage.Retention) (deleted int64, more bool, err error) {
	s := &c.shards[shard]
	begun := time.Now()
	err = c.schema.write(ctx, c.db, pgtx.Bookkeeping, func(tx pgx.Tx) error {
		var mine bool
		if err := tx.QueryRow(ctx, cleanLockSQL, c.schema.Name(), shard).Scan(&mine); err != nil || !mine {
			return err
		}
		var progress sweep.Progress
		var origin int64
		err := tx.QueryRow(ctx, c.schema.LogSQL(cleanedSQL, shard), shard).Scan(&progress.Low, &progress.Done, &origin)
		if errors.Is(err, pgx.ErrNoRows) {
			_, err = tx.Exec(ctx, c.schema.SQL(forgetCleanedSQL), shard)
			return err
		}
		if err != nil {
			return err
		}
		if origin != s.origin { // rows that the earlier pages deleted may still be here
			s.log, s.origin = sweep.Log{}, origin
		}
		page, err := c.deletePage(ctx, tx, shard, s.log.Next(progress), keep)
		if err != nil {
			return err
		}
		deleted = page.deleted
		found := sweep.Found{Last: page.last, FirstNeeded: page.firstNeeded, Full: page.rows == s.pageSize, Rows: page.rows, Deleted: deleted}
		var next sweep.Progress
		next, more = s.log.Step(progress, found)
		if next == progress {
			return nil
		}
		_, err = tx.Exec(ctx, c.schema.SQL(setCleanedSQL), shard, next.Low, next.Done)
		return err
	})
	if errors.Is(err, errNeededAgain) {
		return 0, true, nil
	}
	if err != nil {
		s.log.Fail()
		s.pageSize = max(s.pageSize/2, minCleanPage) // the page may have taken too long
		return 0, false, err
	}
	s.adaptPageSize(time.Since(begun))
	return deleted, more, nil
}

// adaptPageSize changes the size of the next page, so that it takes about cleanPageTime.
func (s *cleanedShard) adaptPageSize(took time.Duration) {
	switch {
	case took > 2*cleanPageTime:
		s.pageSize = max(s.pageSize/2, minCleanPage)
	case took < cleanPageTime/2:
		s.pageSize = min(s.pageSize*2, maxCleanPage)
	}
}

// errNeededAgain rolls a page back, because a relay has meanwhile marked some of its messages as late, or serves a
// route that was absent.
var errNeededAgain = errors.New("messages may be needed again")

// cleanedPage is the result of cleanLogSQL.
type cleanedPage struct {
	rows                       int
	last, deleted, firstNeeded int64
}

// deletePage deletes those of the first messages of the page that have an outcome and are old enough.
func (c *Cleaner) deletePage(ctx context.Context, tx pgx.Tx, shard int, page sweep.Page, keep storage.Retention) (p cleanedPage, err error) {
	reader, limit := c.schema.coverage(tx), c.shards[shard].pageSize
	s, err := coverage.ReadShard(ctx, reader, shard)
	if err != nil {
		return p, err
	}
	in := coverage.Range{page.After + 1, min(page.UpTo, s.ReadByPresent())}
	outcomes, unneeded, err := deletable(ctx, reader, s, in, limit, keep.Sent)
	if err != nil {
		return p, err
	}
	failed, keepLate, absent := keep.Failed.Microseconds(), keep.Sent >= coverage.MinRetention, s.Absent()
	if keep.Failed < 0 {
		failed = -1
	}
	err = tx.QueryRow(ctx, c.schema.cleanSQL(cleanLogSQL, shard), shard, in[0]-1, in[1], limit, keep.Sent.Microseconds(), page.Again,
		outcomes, failed, absent, unneeded).
		Scan(&p.rows, &p.last, &p.deleted, &p.firstNeeded)
	if err != nil || p.deleted == 0 || (!keepLate && len(absent) == 0) {
		return p, err
	}
	now, err := coverage.ReadShard(ctx, reader, shard)
	if err != nil {
		return p, err
	}
	sentLate := keepLate && now.Late(keep.Sent).Minus(s.Late(keep.Sent)).Overlaps(coverage.Range{in[0], p.last})
	if sentLate || s.HasReturned(now) {
		return p, errNeededAgain
	}
	return p, nil
}

// deletable returns the numbers of a page that no route needs, and those of them that have an outcome. Both are JSON
// objects of multiranges by topic. They have only coverage.EveryTopic if the topic makes no difference.
func deletable(ctx context.Context, r coverage.Reader, s *coverage.Shard, page coverage.Range, limit int, keep time.Duration) (outcomes, unneeded string, err error) {
	names := []string{coverage.EveryTopic}
	if page[0] <= page[1] && (len(s.Absent()) > 0 || !s.Deletable(coverage.EveryTopic, keep).Contains(page)) {
		groups, err := r.Topics(ctx, s.Number, page, limit)
		if err != nil {
			return "", "", err
		}
		for _, g := range groups {
			names = append(names, g.Topic)
		}
	}
	withOutcome, all := numbersByTopic{}, numbersByTopic{}
	for _, topic := range names {
		numbers := coverage.Between(page[0]-1, page[1]).Minus(s.Needed(topic))
		all.set(topic, numbers)
		withOutcome.set(topic, numbers.Intersect(s.Deletable(topic, keep)))
	}
	return withOutcome.json(), all.json(), nil
}

// numbersByTopic has multiranges.
type numbersByTopic map[string]string

func (t numbersByTopic) set(topic string, numbers coverage.Set) {
	var ranges numset.Set
	for _, r := range numbers {
		ranges.Add(r[0], r[1])
	}
	t[topic] = formatMultirange(ranges)
}

func (t numbersByTopic) json() string {
	text, _ := json.Marshal(t) // a map of strings cannot fail
	return string(text)
}

const (
	// parkedLinesSQL reads one entry of the index for each cursor.
	parkedLinesSQL = `SELECT c.route, c.shard, s.state FROM {s}.cursor AS c CROSS JOIN (SELECT $1::text) AS s (state)
		WHERE (SELECT p.seq FROM ` + parkedOfStateSQL + ` ORDER BY p.state, p.seq LIMIT 1) IS NOT NULL`

	// cleanParkedSQL looks at $5 parked messages of one state, after number $4. It deletes those
	// that have been in that state for $6 microseconds. These stay:
	//
	//   - a message that is still in the message table, because it would count as sent without its
	//     row,
	//   - all messages while the statement may not see the whole message table (see cleanSQL),
	//   - a message whose change the relay does not know yet, or that keeps its key closed,
	//   - a message that has failed only because the route lost its topic,
	//   - a row that somebody changes meanwhile.
	cleanParkedSQL = `WITH page AS MATERIALIZED (
			SELECT ctid AS row, seq, NOT closes AND due_at IS NULL AND NOT (state = 'failed' AND ` + errortext.ReasonSQL + ` = 'topic_dropped')
				AND changed_at <= statement_timestamp() - $6 * interval '1 microsecond' AS old
			FROM {s}.parked WHERE route = $1 AND state = $2 AND shard = $3 AND seq > $4 ORDER BY seq LIMIT $5),
		gone AS (DELETE FROM {s}.parked WHERE ctid = ANY (ARRAY(
				SELECT row FROM page WHERE old AND {proven} AND NOT EXISTS (SELECT FROM {log} AS l WHERE l.seq = page.seq OFFSET 0)))
			AND state = $2 AND NOT closes AND due_at IS NULL RETURNING 1)
		SELECT count(*), coalesce(max(seq), 0), (SELECT count(*) FROM gone) FROM page`
)

// cleanParked deletes one page of parked messages.
func (c *Cleaner) cleanParked(ctx context.Context, keep storage.Retention) (deleted int64, more bool, err error) {
	line, after, ok, err := c.parked.Next(func() ([]sweep.Line, error) { return c.parkedLines(ctx, keep) })
	if err != nil || !ok {
		return 0, false, err
	}
	var rows int
	var last int64
	err = c.db.QueryRow(ctx, c.schema.cleanSQL(cleanParkedSQL, line.Shard), line.Route, line.State, line.Shard, after, cleanPage, keep.Of(line.State).Microseconds()).
		Scan(&rows, &last, &deleted)
	if err != nil {
		c.parked.Fail()
		return 0, false, err
	}
	return deleted, c.parked.Step(last, rows == cleanPage), nil
}

func (c *Cleaner) parkedLines(ctx context.Context, keep storage.Retention) ([]sweep.Line, error) {
	return sweep.Lines(keep, func(state outbox.State) ([]sweep.Line, error) {
		rows, err := c.db.Query(ctx, c.schema.SQL(parkedLinesSQL), string(state))
		if err != nil {
			return nil, err
		}
		return pgx.CollectRows(rows, pgx.RowToStructByPos[sweep.Line])
	})
}
