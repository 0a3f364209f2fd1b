package sqlstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

const (
	coverageCursorsSQL = `SELECT route, shard, topics, topics_from, started, pos, unsettled, covered_to,
	CASE WHEN described_by = owner THEN destination ELSE '' END, expires > {now}, {now}, coalesce(coverage, '') FROM postrider_cursor WHERE ?1 IN (shard, -1)`

	shardRowSQL      = ` WHERE name = 'coverage_{shard}'`
	coverageShardSQL = `SELECT coalesce((SELECT coverage FROM postrider_meta` + shardRowSQL + `), ''),
	coalesce((SELECT min(seq) - 1 FROM {log}), (` + lastNumberSQL + `)), (` + lastNumberSQL + `), {now}`
	lockShardRowSQL = `SELECT 1 FROM postrider_meta` + shardRowSQL + ` FOR UPDATE`
	saveShardSQL    = `UPDATE postrider_meta SET coverage = ?` + shardRowSQL

	// The routes' names are in postrider_meta, which relays and operators may update with the grants of every script for
	// the roles. On MySQL a relay may not insert there, so they are in a row that always exists.
	namesSQL     = `SELECT coalesce((SELECT coverage FROM postrider_meta WHERE name = {sqlite}'route_names'{mysql}'shards'{end}), '')`
	lockNamesSQL = `SELECT 1 FROM postrider_meta WHERE name = 'shards' FOR UPDATE`
	saveNamesSQL = `{sqlite}REPLACE INTO postrider_meta (name, value, coverage) VALUES ('route_names', 0, ?)` +
		`{mysql}UPDATE postrider_meta SET coverage = ? WHERE name = 'shards'{end}`

	topicGroupsSQL = `SELECT topic, min(seq), max(seq), count(*), count(CASE WHEN expires IS NULL OR expires > {now} THEN 1 END), max(created_at)
	FROM (SELECT seq, topic, created_at, expires FROM {log} WHERE seq BETWEEN ?1 AND ?2 ORDER BY seq LIMIT ?3) AS l GROUP BY topic`
	topicMessagesSQL   = `SELECT seq, created_at, coalesce(expires <= {now}, 0) FROM {log} WHERE seq BETWEEN ?1 AND ?2 AND topic = ?3 ORDER BY seq`
	scheduledTopicsSQL = `SELECT coalesce(topic, ''), count(*)
	FROM (SELECT topic FROM postrider_parked {index by_state} WHERE route = ? AND state = 'scheduled' AND shard = ? ORDER BY seq LIMIT ?) AS p GROUP BY topic`

	parkedFactsSQL = `SELECT seq, coalesce(topic, ''), state, state = 'failed' AND ` + errortext.ReasonSQL + ` = 'topic_dropped', replay <> 0,
	CASE WHEN state IN ('failed', 'scheduled') THEN (SELECT l.seq FROM {log} AS l WHERE l.seq = p.seq) IS NULL ELSE 0 END FROM postrider_parked AS p `
	parkedInRangeSQL = parkedFactsSQL + `{index PRIMARY} WHERE route = ?1 AND shard = ?2 AND seq BETWEEN ?3 AND ?4`
	firstFailedSQL   = parkedFactsSQL + `{index by_state} WHERE route = ?1 AND shard = ?2 AND state = 'failed' ORDER BY seq LIMIT ?3`

	oneCursorSQL    = ` WHERE route = ?1 AND shard = ?2`
	lockCoverageSQL = `SELECT 1 FROM postrider_cursor` + oneCursorSQL + ` FOR UPDATE`
	saveCoverageSQL = `UPDATE postrider_cursor SET coverage = ?3` + oneCursorSQL
	saveTopicsSQL   = `UPDATE postrider_cursor SET topics = ?3, topics_from = ?4, token = token + 1` + oneCursorSQL
	outdateSQL      = `UPDATE postrider_cursor SET outdated = 1` + oneCursorSQL
)

// Coverage is for this module's relay. Other programs cannot use its result.
func (s *Store) Coverage() coverage.Tables { return coverageTables{coverageReader{s.reads}, s.writes} }

// coverageTables implements coverage.Tables.
type coverageTables struct {
	coverageReader
	writes pool
}

func (t coverageTables) Write(ctx context.Context, fn func(coverage.Writer) error) error {
	return t.writes.inTx(ctx, func(tx *transaction) error { return fn(tx.coverage()) })
}

type coverageReader struct{ q querier }

func (r coverageReader) Cursors(ctx context.Context, shard int, routes []string) (all []*coverage.Cursor, err error) {
	if routes == nil {
		return collect(ctx, r.q, scanCoverage, coverageCursorsSQL+` ORDER BY route, shard`, shard)
	}
	for _, route := range routes {
		some, err := collect(ctx, r.q, scanCoverage, coverageCursorsSQL+` AND route = ?2 ORDER BY shard`, shard, route)
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func scanCoverage(scan func(...any) error, into **coverage.Cursor) error {
	var c coverage.Cursor
	var topics, numbers string
	if err := scan(&c.Route, &c.Shard, &topics, &c.TopicsFrom, &c.Started, &c.Pos, &numbers, &c.CoveredTo, &c.To, &c.Held, &c.Now, &c.Stored); err != nil {
		return err
	}
	c.Topics, _ = decodeTopics(topics) // damaged topics match nothing, until the next lease replaces them
	unsettled, err := decodeNumbers(numbers)
	if err != nil {
		return fmt.Errorf("the saved position of route %q, shard %d, is corrupt: %w", c.Route, c.Shard, err)
	}
	c.Unsettled, *into = coverage.SetOf(unsettled), &c
	return nil
}

func (r coverageReader) Shard(ctx context.Context, shard int) (s coverage.ShardRow, err error) {
	err = r.q.QueryRowContext(ctx, logSQL(coverageShardSQL, shard)).Scan(&s.Stored, &s.Floor, &s.Tail, &s.Now)
	return s, err
}

func (r coverageReader) Topics(ctx context.Context, shard int, in coverage.Range, limit int) ([]coverage.Group, error) {
	return collect(ctx, r.q, func(scan func(...any) error, g *coverage.Group) error {
		return scan(&g.Topic, &g.Range[0], &g.Range[1], &g.All, &g.Unexpired, &g.Newest)
	}, logSQL(topicGroupsSQL, shard), in[0], in[1], limit)
}

func (r coverageReader) Messages(ctx context.Context, shard int, in coverage.Range, topic string, each func(coverage.Message)) error {
	return sqltx.EachRow(ctx, r.q, logSQL(topicMessagesSQL, shard), []any{in[0], in[1], topic}, func(scan func(...any) error) error {
		var m coverage.Message
		err := scan(&m.Seq, &m.CreatedAt, &m.Expired)
		if err == nil {
			each(m)
		}
		return err
	})
}

func (r coverageReader) Scheduled(ctx context.Context, shard int, route string, limit int) ([]coverage.Group, error) {
	return collect(ctx, r.q, func(scan func(...any) error, g *coverage.Group) error { return scan(&g.Topic, &g.All) }, scheduledTopicsSQL, route, shard, limit)
}

func (r coverageReader) Parked(ctx context.Context, shard int, route string, in coverage.Range, each func(coverage.Parked)) error {
	return r.eachParked(ctx, logSQL(parkedInRangeSQL, shard), each, route, shard, in[0], in[1])
}

func (r coverageReader) Failed(ctx context.Context, shard int, route string, limit int, each func(coverage.Parked)) error {
	return r.eachParked(ctx, logSQL(firstFailedSQL, shard), each, route, shard, limit)
}

func (r coverageReader) eachParked(ctx context.Context, statement string, each func(coverage.Parked), args ...any) error {
	return sqltx.EachRow(ctx, r.q, statement, args, func(scan func(...any) error) error {
		var p coverage.Parked
		err := scan(&p.Seq, &p.Topic, (*string)(&p.State), &p.Dropped, &p.Replay, &p.Deleted)
		if err == nil {
			each(p)
		}
		return err
	})
}

func (r coverageReader) Names(ctx context.Context) (names string, err error) {
	err = r.q.QueryRowContext(ctx, namesSQL).Scan(&names)
	return names, err
}

// coverageWriter implements coverage.Writer.
type coverageWriter struct {
	coverageReader
	tx *transaction
}

func (t *transaction) coverage() coverageWriter { return coverageWriter{coverageReader{t}, t} }

func (w coverageWriter) LockCursors(ctx context.Context, shard int, routes []string) error {
	for _, route := range slices.Sorted(slices.Values(routes)) {
		if err := w.tx.lock(ctx, lockCoverageSQL, route, shard); err != nil {
			return err
		}
	}
	return nil
}

func (w coverageWriter) SaveCursor(ctx context.Context, c *coverage.Cursor) error {
	_, err := w.tx.ExecContext(ctx, saveCoverageSQL, c.Route, c.Shard, c.Stored)
	return err
}

func (w coverageWriter) SaveTopics(ctx context.Context, c *coverage.Cursor) error {
	_, err := w.tx.ExecContext(ctx, saveTopicsSQL, c.Route, c.Shard, jsonList(c.Topics), c.TopicsFrom)
	return err
}

func (w coverageWriter) Outdate(ctx context.Context, c *coverage.Cursor) error {
	_, err := w.tx.ExecContext(ctx, outdateSQL, c.Route, c.Shard)
	return err
}

func (w coverageWriter) LockShard(ctx context.Context, shard int) error {
	return w.tx.lock(ctx, logSQL(lockShardRowSQL, shard))
}

func (w coverageWriter) SaveShard(ctx context.Context, shard int, stored string) error {
	_, err := w.tx.ExecContext(ctx, logSQL(saveShardSQL, shard), stored)
	return err
}

func (w coverageWriter) LockNames(ctx context.Context) error { return w.tx.lock(ctx, lockNamesSQL) }

func (w coverageWriter) SaveNames(ctx context.Context, names string) error {
	_, err := w.tx.ExecContext(ctx, saveNamesSQL, names)
	return err
}

// TopicHistory lets package dashboard hide the payloads of a route's former topics. It is not for other programs.
func (a *Admin) TopicHistory(ctx context.Context, route string) (history contract.TopicHistory, err error) {
	err = a.read(ctx, func(tx *transaction) error {
		history, err = coverage.ReadTopicHistory(ctx, tx.coverage(), route)
		return err
	})
	return history, err
}
