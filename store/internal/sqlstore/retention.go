package sqlstore

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/internal/sweep"
)

const (
	neededSQL = `SELECT pos, unsettled, topics FROM postrider_cursor WHERE shard = ?`
	// routeWithoutCursorSQL tells whether a relay at work has a route that has not begun to read
	// the shard.
	routeWithoutCursorSQL = `SELECT count(*) > 0 FROM postrider_member AS m, {texts m.routes} AS r
	WHERE m.expires > {now} AND NOT EXISTS (SELECT 1 FROM postrider_cursor AS c WHERE c.route = r.value AND c.shard = ?)`
	// parkedWithoutCopySQL lists messages that a route will read from the message table when their
	// turn comes. Run it after neededSQL: meanwhile a settle may move a number from there to here.
	parkedWithoutCopySQL = `SELECT p.seq FROM postrider_cursor AS c {sqlite}CROSS JOIN postrider_parked AS p ON p.seq > ?2 AND p.seq <= ?3
	{mysql}STRAIGHT_JOIN {log} AS l ON l.seq > ?2 AND l.seq <= ?3 STRAIGHT_JOIN postrider_parked AS p {index PRIMARY} ON p.seq = l.seq{end}
	WHERE c.shard = ?1 AND p.route = c.route AND p.shard = ?1 AND p.id IS NULL AND p.state NOT IN ('failed', 'expired', 'discarded')`

	deleteLogSQL   = `DELETE FROM {log} WHERE seq {in ?}`
	cleanRoutesSQL = `SELECT DISTINCT route FROM postrider_cursor`
)

// cleanPage is how many rows one transaction looks at. On SQLite, enqueueing waits for that
// transaction, so it has to be short.
const cleanPage = 500

// cleaner is what a Store remembers about the messages that it has deleted.
type cleaner struct {
	origin int64 // that the rest is about
	shards []cleanedShard
	parked sweep.Lines[parkedLine]
}

type cleanedShard struct {
	cleanedUpTo  int64 // up to this number, all that is left was still needed
	hasLeftovers bool  // something is left there
	sweep        sweep.Sweep
}

// parkedLine is the messages of one state on one shard of one route.
type parkedLine struct {
	route string
	shard int
	state outbox.State
}

// Clean deletes messages that are older than the retention: one page of each shard's message table,
// and one page of parked messages. It implements relay.Cleaner.
func (s *Store) Clean(ctx context.Context, keep relay.Retention) (total relay.Cleaned, err error) {
	s.cleaning.Lock()
	defer s.cleaning.Unlock()
	origin, err := s.engine.Origin(ctx)
	if err != nil {
		return total, s.dialect.errorf("delete old messages: %w", err)
	}
	if s.cleaner.shards == nil || s.cleaner.origin != origin {
		s.cleaner = cleaner{origin: origin, shards: make([]cleanedShard, s.shards)}
	}
	for shard := range s.cleaner.shards {
		if keep.Sent < 0 {
			break
		}
		n, more, err := s.cleanLog(ctx, shard, keep.Sent)
		if err != nil {
			return total, s.dialect.errorf("delete old messages of shard %d: %w", shard, err)
		}
		total.Log += n
		total.More = total.More || more
	}
	n, more, err := s.cleanParked(ctx, keep)
	if err != nil {
		return total, s.dialect.errorf("delete old parked messages: %w", err)
	}
	total.Parked = n
	total.More = total.More || more
	return total, nil
}

// cleanLog deletes one page of a shard's message table. It takes the lock for writing only if there
// is something to delete.
func (s *Store) cleanLog(ctx context.Context, shard int, sent time.Duration) (deleted int64, more bool, err error) {
	c := &s.cleaner.shards[shard]
	sweeping := c.sweep.GoesOn() || c.hasLeftovers && c.sweep.Begin(0)
	from, upto := c.cleanedUpTo, int64(1<<62)
	if sweeping {
		from, upto = c.sweep.Page(), c.cleanedUpTo
	}
	page, err := readCleanPage(ctx, s.reads, shard, from, upto, sent)
	if err == nil && len(page.deletable) > 0 {
		err = s.writes.inTx(ctx, func(tx *transaction) error {
			if err := tx.lock(ctx, lockRoutesSQL); err != nil {
				return err
			}
			if page, err = readCleanPage(ctx, tx, shard, from, upto, sent); err != nil || len(page.deletable) == 0 {
				return err
			}
			deleted, err = sqltx.Affected(tx.ExecContext(ctx, logSQL(deleteLogSQL, shard), numbers(page.deletable)))
			return err
		})
	}
	if err != nil {
		c.sweep.Fail()
		return 0, false, err
	}
	switch {
	case sweeping:
		free := c.sweep.Step(page.lookedUpTo, page.firstNeeded, page.full)
		c.hasLeftovers = c.sweep.GoesOn() || free < c.cleanedUpTo
		return deleted, true, nil
	case page.lastOld > c.cleanedUpTo:
		c.cleanedUpTo, c.hasLeftovers = page.lastOld, c.hasLeftovers || page.firstNeeded > 0 && page.firstNeeded <= page.lastOld
		return deleted, page.full, nil
	}
	return deleted, false, nil
}

// logPage is a part of a message table, as one statement saw it.
type logPage struct {
	deletable   []int64 // the numbers that can be deleted
	firstNeeded int64   // the lowest number that cannot be deleted; 0: there is none
	lastOld     int64   // the last number that is old enough; 0: there is none
	lookedUpTo  int64   // the number up to which the statement has looked; 0: it has not looked
	full        bool    // there may be more rows
}

func readCleanPage(ctx context.Context, q querier, shard int, from, upto int64, sent time.Duration) (p logPage, err error) {
	needs, err := readNeeds(ctx, q, shard)
	if err != nil || needs == nil {
		return p, err
	}
	upto = min(upto, needs.readByAll)
	p.lookedUpTo = upto
	type row struct {
		seq   int64
		old   bool
		topic string
	}
	var rows []row
	query := `SELECT seq, created_at <= {now} - ?4, topic FROM ` + logTable(shard) + ` WHERE seq > ?1 AND seq <= ?2 ORDER BY seq LIMIT ?3`
	err = sqltx.EachRow(ctx, q, query, []any{from, upto, cleanPage, sent.Microseconds()}, func(scan func(...any) error) error {
		var r row
		err := scan(&r.seq, &r.old, &r.topic)
		rows = append(rows, r)
		return err
	})
	if err != nil || len(rows) == 0 {
		return p, err
	}
	if p.full = len(rows) == cleanPage; p.full {
		p.lookedUpTo = rows[len(rows)-1].seq
	}
	err = sqltx.EachRow(ctx, q, logSQL(parkedWithoutCopySQL, shard), []any{shard, from, p.lookedUpTo}, func(scan func(...any) error) error {
		var seq int64
		err := scan(&seq)
		needs.neededNumbers.Add(seq, seq)
		return err
	})
	for _, row := range rows {
		if row.old {
			p.lastOld = row.seq
		}
		switch {
		case row.old && !needs.neededNumbers.Has(row.seq) && needs.hasRoute(row.topic):
			p.deletable = append(p.deletable, row.seq)
		case p.firstNeeded == 0:
			p.firstNeeded = row.seq
		}
	}
	return p, err
}

// needs is what the routes still need of a shard's message table.
type needs struct {
	readByAll     int64      // all routes have read up to this number
	neededNumbers numset.Set // some route has no outcome for these
	topicMatchers []func(topic string) bool
}

// hasRoute reports whether a route takes the topic. A message whose topic no route takes stays
// until a route takes it.
func (n *needs) hasRoute(topic string) bool {
	return slices.ContainsFunc(n.topicMatchers, func(takes func(string) bool) bool { return takes(topic) })
}

// readNeeds returns nil if nothing may be deleted. That is so if there is no route, or if a relay
// at work has a route that has not begun to read. It is also so if the message table was reset:
// then numbers count as done that it has not given out.
func readNeeds(ctx context.Context, q querier, shard int) (*needs, error) {
	var unread bool
	if err := q.QueryRowContext(ctx, routeWithoutCursorSQL, shard).Scan(&unread); err != nil || unread {
		return nil, err
	}
	var last int64
	if err := q.QueryRowContext(ctx, logSQL(lastNumberSQL, shard)).Scan(&last); err != nil {
		return nil, err
	}
	n := needs{readByAll: math.MaxInt64}
	err := sqltx.EachRow(ctx, q, neededSQL, []any{shard}, func(scan func(...any) error) error {
		var pos int64
		var text, topics string
		if err := scan(&pos, &text, &topics); err != nil {
			return err
		}
		unsettled, err := decodeNumbers(text)
		if err != nil {
			return err
		}
		for _, r := range unsettled.Ranges() {
			n.neededNumbers.Add(r.First, r.Last)
		}
		patterns, err := decodeTopics(topics)
		if err != nil {
			return err
		}
		takes, err := relay.Matcher(patterns)
		n.topicMatchers = append(n.topicMatchers, takes)
		n.readByAll = min(n.readByAll, pos)
		if pos > last {
			n.readByAll = -1
		}
		return err
	})
	if err != nil || len(n.topicMatchers) == 0 || n.readByAll < 0 {
		return nil, err
	}
	return &n, nil
}
