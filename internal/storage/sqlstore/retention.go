package sqlstore

import (
	"context"
	"errors"
	"slices"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/sqltx"
	"github.com/postrider/postrider/internal/storage/sweep"
	"github.com/postrider/postrider/outbox"
)

const (
	// routeWithoutCursorSQL tells whether a relay at work has a route that has not begun to read
	// the shard.
	routeWithoutCursorSQL = `SELECT count(*) > 0 FROM postrider_member AS m, {texts m.routes} AS r
	WHERE m.expires > {now} AND NOT EXISTS (SELECT 1 FROM postrider_cursor AS c WHERE c.route = r.value AND c.shard = ?)`
	// parkedNeedsSQL lists messages whose parked rows have not ended, or are not old. They must survive the
	// removal of their route, and be verifiable after they are sent. ?4 is the retention, and ?5 that of
	// failed messages, which ?6 keeps forever. So does a dropped topic.
	parkedNeedsSQL = `SELECT p.seq FROM postrider_cursor AS c {sqlite}CROSS JOIN postrider_parked AS p ON p.seq > ?2 AND p.seq <= ?3
	{mysql}STRAIGHT_JOIN {log} AS l ON l.seq > ?2 AND l.seq <= ?3 STRAIGHT_JOIN postrider_parked AS p {index PRIMARY} ON p.seq = l.seq{end}
	WHERE c.shard = ?1 AND p.route = c.route AND p.shard = ?1 AND CASE WHEN p.state = 'failed' THEN p.closes OR ?6 OR p.changed_at > {now} - ?5
			OR ` + errortext.ReasonSQL + ` = 'topic_dropped'
		WHEN p.state IN ('expired', 'discarded') THEN p.changed_at > {now} - ?4 ELSE 1 END`

	cleanPageSQL = `SELECT seq, topic, created_at <= {now} - ?4, coalesce(not_before > {now} - ?4 AND not_before <= {now}, 0), coalesce(expires <= {now} - ?4, 0)
	FROM {log} WHERE seq > ?1 AND seq <= ?2 ORDER BY seq LIMIT ?3`

	deleteLogSQL = `DELETE FROM {log} WHERE seq {in ?}`
)

// cleanPage is how many rows one transaction looks at. On SQLite, enqueueing waits for that
// transaction, so it has to be short.
const cleanPage = 500

// cleaner is what a Store remembers about the messages that it has deleted.
type cleaner struct {
	origin int64 // that the rest is about
	shards []cleanedShard
	parked sweep.Parked
}

type cleanedShard struct {
	progress sweep.Progress
	log      sweep.Log
}

// Clean deletes messages that are older than the retention: one page of each shard's message table,
// and one page of parked messages. It implements storage.Store.
func (s *Store) Clean(ctx context.Context, keep storage.Retention) (total storage.Cleaned, err error) {
	s.cleaning.Lock()
	defer s.cleaning.Unlock()
	origin, err := s.engine.Origin(ctx)
	if err != nil {
		return total, s.dialect.errorf("delete old messages: %w", err)
	}
	if s.cleaner.shards == nil || s.cleaner.origin != origin {
		s.cleaner = cleaner{origin: origin, shards: make([]cleanedShard, s.shards)}
	}
	total, err = sweep.Clean(ctx, sweep.Tables{Shards: s.shards, CleanLog: s.cleanLog, CleanParked: s.cleanParked}, keep)
	if err != nil {
		return total, s.dialect.errorf("%w", err)
	}
	return total, nil
}

// cleanLog deletes one page of a shard's message table. It takes the lock for writing only if there
// is something to delete.
func (s *Store) cleanLog(ctx context.Context, shard int, keep storage.Retention) (deleted int64, more bool, err error) {
	c := &s.cleaner.shards[shard]
	in := c.log.Next(c.progress)
	page, err := readCleanPage(ctx, s.reads, shard, in, keep)
	if err == nil && len(page.deletable) > 0 {
		err = s.writes.inTx(ctx, func(tx *transaction) error {
			if err := tx.lock(ctx, lockRoutesSQL); err != nil {
				return err
			}
			locked := page.absent // so that none comes back with more topics before the commit
			if err := tx.coverage().LockCursors(ctx, shard, locked); err != nil {
				return err
			}
			if page, err = readCleanPage(ctx, tx, shard, in, keep); err != nil || len(page.deletable) == 0 {
				return err
			}
			if !slices.Equal(page.absent, locked) {
				return errRoutesChanged
			}
			deleted, err = sqltx.Affected(tx.ExecContext(ctx, logSQL(deleteLogSQL, shard), numbers(page.deletable)))
			return err
		})
	}
	if errors.Is(err, errRoutesChanged) {
		return 0, true, nil
	}
	if err != nil {
		c.log.Fail()
		return 0, false, err
	}
	found := sweep.Found{Last: page.lastOld, FirstNeeded: page.firstNeeded, Full: page.rows == cleanPage, Rows: page.rows, Deleted: deleted}
	if in.Again {
		found.Last = page.lookedUpTo
	}
	c.progress, more = c.log.Step(c.progress, found)
	if c.progress.HasLeftovers() {
		c.progress.Low = 0 // the search for leftovers begins at the table's first row
	}
	return deleted, more, nil
}

// errRoutesChanged makes cleanLog repeat its page.
var errRoutesChanged = errors.New("other routes are absent now")

// logPage is a part of a message table, as one statement saw it.
type logPage struct {
	deletable   []int64  // the numbers that can be deleted
	firstNeeded int64    // the lowest number that cannot be deleted; 0: there is none
	lastOld     int64    // the last number that is old enough; 0: there is none
	lookedUpTo  int64    // the number up to which the statement has looked; 0: it has not looked
	rows        int      // how many it has looked at
	absent      []string // the routes that it has passed, sorted
}

// cleanRow is a row of cleanPageSQL.
type cleanRow struct {
	seq                       int64
	topic                     string
	old, recentlyDue, expired bool
}

// readCleanPage follows a message's way: open, parked, marked as late. So it misses none that moves on.
func readCleanPage(ctx context.Context, q querier, shard int, in sweep.Page, keep storage.Retention) (p logPage, err error) {
	s, err := readRoutes(ctx, q, shard)
	if s == nil {
		return p, err
	}
	p.lookedUpTo, p.absent = min(in.UpTo, s.ReadByPresent()), slices.Sorted(slices.Values(s.Absent()))
	rows, err := collect(ctx, q, func(scan func(...any) error, r *cleanRow) error {
		return scan(&r.seq, &r.topic, &r.old, &r.recentlyDue, &r.expired)
	}, logSQL(cleanPageSQL, shard), in.After, p.lookedUpTo, cleanPage, keep.Sent.Microseconds())
	if err != nil || len(rows) == 0 {
		return p, err
	}
	if p.rows = len(rows); p.rows == cleanPage {
		p.lookedUpTo = rows[len(rows)-1].seq
	}
	parked, err := collect(ctx, q, func(scan func(...any) error, r *coverage.Range) error {
		err := scan(&r[0])
		r[1] = r[0]
		return err
	}, logSQL(parkedNeedsSQL, shard), shard, in.After, p.lookedUpTo, keep.Sent.Microseconds(), keep.Failed.Microseconds(), keep.Failed < 0)
	hasParkedRow, needed := coverage.Set(nil).Union(parked), map[string]coverage.Set{}
	for _, row := range rows {
		if _, known := needed[row.topic]; row.old && !known {
			needed[row.topic] = s.Needed(row.topic)
		}
	}
	if tx, deletes := q.(*transaction); err == nil && keep.Sent >= coverage.MinRetention && deletes && tx.mysql { // SQLite has one writer
		s, err = coverage.ReadShard(ctx, tx.coverage(), shard)
	}
	if err != nil {
		return p, err
	}
	deletable := map[string]coverage.Set{}
	for _, row := range rows {
		if _, known := deletable[row.topic]; row.old && !known {
			deletable[row.topic] = s.Deletable(row.topic, keep.Sent)
		}
		if row.old {
			p.lastOld = row.seq
		}
		switch {
		case row.old && !row.recentlyDue && !needed[row.topic].Has(row.seq) && !hasParkedRow.Has(row.seq) &&
			(row.expired || deletable[row.topic].Has(row.seq)):
			p.deletable = append(p.deletable, row.seq)
		case p.firstNeeded == 0:
			p.firstNeeded = row.seq
		}
	}
	return p, nil
}

// readRoutes returns nil if nothing may be deleted. That is so if there is no route, or if a relay
// at work has a route that has not begun to read. It is also so if the message table was reset:
// then numbers count as done that it has not given out.
func readRoutes(ctx context.Context, q querier, shard int) (*coverage.Shard, error) {
	var unread bool
	if err := q.QueryRowContext(ctx, routeWithoutCursorSQL, shard).Scan(&unread); err != nil || unread {
		return nil, err
	}
	s, err := coverage.ReadShard(ctx, coverageReader{q}, shard)
	if err != nil || len(s.Cursors) == 0 || slices.ContainsFunc(s.Cursors, func(c *coverage.Cursor) bool { return c.Pos > s.Tail }) {
		return nil, err
	}
	return s, nil
}

const parkedLinesSQL = `SELECT route, shard FROM postrider_cursor AS c
	WHERE (SELECT seq FROM postrider_parked {index by_state} WHERE route = c.route AND state = ? AND shard = c.shard LIMIT 1) IS NOT NULL`

// The queries have the same parameters: ?1 route, ?2 state, ?3 shard, ?4 after which number, ?5
// how many to look at, ?6 for how long messages are kept, in microseconds.
const (
	parkedPageSQL = `SELECT seq, closes = 0 AND due IS NULL AND changed_at <= {now} - ?6 AND NOT (state = 'failed' AND ` + errortext.ReasonSQL + ` = 'topic_dropped')
		AND NOT EXISTS (SELECT 1 FROM {log} AS l WHERE l.seq = p.seq) AS free
	FROM postrider_parked AS p {index by_state} WHERE route = ?1 AND state = ?2 AND shard = ?3 AND seq > ?4 ORDER BY seq LIMIT ?5`
	countOldParkedSQL = `SELECT count(*), coalesce(max(seq), 0), coalesce(sum(free), 0) FROM (` + parkedPageSQL + `) AS page`
	oldParkedSQL      = `SELECT seq FROM (` + parkedPageSQL + `) AS page WHERE free`

	deleteParkedSQL = `DELETE FROM postrider_parked WHERE route = ? AND shard = ? AND seq {in ?}`
)

// cleanParked deletes one page of parked messages that have ended. A message that is still in the
// message table stays, because it would count as sent without its row. A message also stays if the
// relay does not know its change yet, or if it keeps its key closed, or if it has failed only
// because the route lost its topic.
func (s *Store) cleanParked(ctx context.Context, keep storage.Retention) (deleted int64, more bool, err error) {
	c := &s.cleaner
	line, after, ok, err := c.parked.Next(func() ([]sweep.Line, error) { return s.parkedLines(ctx, keep) })
	if err != nil || !ok {
		return 0, false, err
	}
	args := []any{line.Route, line.State, line.Shard, after, cleanPage, keep.Of(line.State).Microseconds()}
	var rows, last, free int64
	err = s.reads.QueryRowContext(ctx, logSQL(countOldParkedSQL, line.Shard), args...).Scan(&rows, &last, &free)
	if err == nil && free > 0 {
		err = s.writes.inTx(ctx, func(tx *transaction) error {
			if err := tx.lock(ctx, lockCursorSQL, line.Route, line.Shard); err != nil {
				return err
			}
			old, err := collect(ctx, tx, scanValue[int64], logSQL(oldParkedSQL, line.Shard), args...)
			if err == nil {
				deleted, err = sqltx.Affected(tx.ExecContext(ctx, deleteParkedSQL, line.Route, line.Shard, numbers(old)))
			}
			return err
		})
	}
	if err != nil {
		c.parked.Fail()
		return 0, false, err
	}
	return deleted, c.parked.Step(last, rows == cleanPage), nil
}

func (s *Store) parkedLines(ctx context.Context, keep storage.Retention) ([]sweep.Line, error) {
	return sweep.Lines(keep, func(state outbox.State) ([]sweep.Line, error) {
		scanLine := func(scan func(...any) error, line *sweep.Line) error {
			line.State = state
			return scan(&line.Route, &line.Shard)
		}
		return collect(ctx, s.reads, scanLine, parkedLinesSQL, state)
	})
}
