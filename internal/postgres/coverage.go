package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/errortext"
)

const (
	microsNowSQL = `(extract(epoch FROM clock_timestamp()) * 1000000)::bigint`

	// coverageCursorsSQL ignores unsettled numbers above the position. Somebody has written them by hand.
	coverageCursorsSQL = `SELECT route, shard, array_remove(topics, NULL), topics_from, started, pos,
			((unsettled + coalesce((SELECT range_agg(r) FROM {s}.gap AS g, unnest(g.numbers) AS r WHERE g.route = c.route AND g.shard = c.shard), '{}'))
				* int8multirange(int8range(1, least(pos, 9223372036854775806) + 1)))::text,
			covered_to, CASE WHEN described_by = owner THEN destination ELSE '' END, lease_until > clock_timestamp(), ` + microsNowSQL + `, coalesce(coverage::text, ''), owner = ''
		FROM {s}.cursor AS c WHERE $1::integer IN (shard, -1)`

	coverageShardSQL = `SELECT coalesce(r.coverage::text, ''), CASE WHEN r.low <= q.tail THEN r.low ELSE 0 END, q.tail, ` + microsNowSQL + `
		FROM (SELECT ` + TailColumn + ` AS tail FROM {seq}) AS q LEFT JOIN {s}.retention AS r ON r.shard = {shard}`

	topicGroupsSQL = `SELECT topic::text, min(seq), max(seq), count(*), count(*) FILTER (WHERE expires IS NULL OR expires > statement_timestamp()), max(created_at)
		FROM (SELECT seq, topic, created_at, expires FROM {log} WHERE seq BETWEEN $1 AND $2 ORDER BY seq LIMIT $3) AS l GROUP BY 1`
	topicMessagesSQL   = `SELECT seq, created_at::timestamptz, coalesce(expires <= statement_timestamp(), false) FROM {log} WHERE seq BETWEEN $1 AND $2 AND topic = $3::text ORDER BY seq`
	scheduledTopicsSQL = `SELECT topic::text, count(*) FROM (SELECT topic FROM {s}.parked WHERE route = $1 AND state = 'scheduled' AND shard = $2 ORDER BY seq LIMIT $3) AS p GROUP BY 1`

	parkedFactsSQL = `SELECT seq, topic::text, state::text, state = 'failed' AND ` + errortext.ReasonSQL + ` = 'topic_dropped', replay <> 0,
			CASE WHEN state IN ('failed', 'scheduled') THEN NOT EXISTS (SELECT FROM {log} AS l WHERE l.seq = p.seq OFFSET 0) ELSE false END
		FROM {s}.parked AS p WHERE route = $1 AND shard = $2`
	parkedInRangeSQL = parkedFactsSQL + ` AND seq BETWEEN $3 AND $4 ORDER BY seq`
	// parkedOfStateSQL explains "= ANY".
	firstFailedSQL = parkedFactsSQL + ` AND state = ANY (ARRAY['failed']) ORDER BY p.state, seq LIMIT $3`

	// lockCoverageSQL updates seen, as each update of a relay must; see seenHereSQL.
	lockCoverageSQL = `UPDATE {s}.cursor AS c SET seen = ` + seenHereSQL + ` WHERE shard = $1
		AND route = ANY (ARRAY(SELECT route FROM {s}.cursor WHERE shard = $1 AND route = ANY ($2::text[]) ORDER BY route FOR NO KEY UPDATE))`
	saveCoverageSQL = `UPDATE {s}.cursor SET coverage = $3::text::jsonb WHERE route = $1 AND shard = $2`
	saveTopicsSQL   = `UPDATE {s}.cursor SET topics = $3, topics_from = $4, token = gen_random_uuid() WHERE route = $1 AND shard = $2`

	// Each read checks the mark. A stream reads no table, so it gets a notice in the order of the commits.
	// A role that may not write one cannot stream either.
	outdateSQL = `WITH marked AS (UPDATE {s}.mark SET outdated = true WHERE route = $1 AND shard = $2 AND NOT outdated RETURNING 1)
		SELECT EXISTS (SELECT FROM marked) AND ` + pgreplication.MayDecodeSQL + `
			AND EXISTS (SELECT FROM pg_catalog.pg_proc WHERE proname = 'pg_logical_emit_message' AND proargtypes[2] = 'text'::regtype AND has_function_privilege(oid, 'EXECUTE'))`
	noticeSQL = `SELECT pg_logical_emit_message(true, $1::text, $2::text)`

	lockShardSQL = `INSERT INTO {s}.retention AS r (shard, low, done) VALUES ($1, 0, 0) ON CONFLICT (shard) DO UPDATE SET coverage = r.coverage`
	saveShardSQL = `UPDATE {s}.retention SET coverage = $2::text::jsonb WHERE shard = $1`

	// namesRow is the row of retention that has the routes' names. It belongs to no shard. Relays and operators may
	// write it with the grants of every script for the roles, which would not be true of a new table.
	namesRow = -1
	namesSQL = `SELECT coalesce((SELECT coverage::text FROM {s}.retention WHERE shard = $1), '')`
)

// Coverage gives the relay access to the record of which topics each route has read. The result has
// an internal type.
func Coverage(db DB, schema Schema) coverage.Tables {
	return coverageTables{coverageReader{db, schema}, db}
}

// coverageTables implements coverage.Tables.
type coverageTables struct {
	coverageReader
	pool DB
}

func (t coverageTables) Write(ctx context.Context, fn func(coverage.Writer) error) error {
	return t.schema.write(ctx, t.pool, pgtx.Write, func(tx pgx.Tx) error { return fn(t.schema.coverage(tx)) })
}

type coverageReader struct {
	db     Querier
	schema Schema
}

func (r coverageReader) Cursors(ctx context.Context, shard int, routes []string) ([]*coverage.Cursor, error) {
	statement, args := coverageCursorsSQL, []any{shard}
	if routes != nil {
		statement, args = statement+` AND route = ANY ($2::text[])`, append(args, routes)
	}
	rows, err := r.db.Query(ctx, r.schema.SQL(statement+` ORDER BY route, shard`), args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (*coverage.Cursor, error) {
		var c coverage.Cursor
		var text string
		if err := row.Scan(&c.Route, &c.Shard, &c.Topics, &c.TopicsFrom, &c.Started, &c.Pos, &text, &c.CoveredTo, &c.To, &c.Held, &c.Now, &c.Stored, &c.Unserved); err != nil {
			return nil, err
		}
		unsettled, err := parseMultirange(text)
		c.Unsettled = coverage.SetOf(unsettled)
		return &c, err
	})
}

func (r coverageReader) Shard(ctx context.Context, shard int) (s coverage.ShardRow, err error) {
	err = r.db.QueryRow(ctx, r.schema.LogSQL(coverageShardSQL, shard)).Scan(&s.Stored, &s.Floor, &s.Tail, &s.Now)
	return s, err
}

func (r coverageReader) Topics(ctx context.Context, shard int, in coverage.Range, limit int) ([]coverage.Group, error) {
	rows, err := r.db.Query(ctx, r.schema.LogSQL(topicGroupsSQL, shard), in[0], in[1], limit)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (g coverage.Group, err error) {
		var newest time.Time
		err = row.Scan(&g.Topic, &g.Range[0], &g.Range[1], &g.All, &g.Unexpired, &newest)
		g.Newest = newest.UnixMicro()
		return g, err
	})
}

func (r coverageReader) Messages(ctx context.Context, shard int, in coverage.Range, topic string, each func(coverage.Message)) error {
	rows, err := r.db.Query(ctx, r.schema.LogSQL(topicMessagesSQL, shard), in[0], in[1], topic)
	if err != nil {
		return err
	}
	var m coverage.Message
	var created time.Time
	_, err = pgx.ForEachRow(rows, []any{&m.Seq, &created, &m.Expired}, func() error {
		m.CreatedAt = created.UnixMicro()
		each(m)
		return nil
	})
	return err
}

func (r coverageReader) Scheduled(ctx context.Context, shard int, route string, limit int) ([]coverage.Group, error) {
	rows, err := r.db.Query(ctx, r.schema.SQL(scheduledTopicsSQL), route, shard, limit)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (g coverage.Group, err error) {
		err = row.Scan(&g.Topic, &g.All)
		return g, err
	})
}

func (r coverageReader) Parked(ctx context.Context, shard int, route string, in coverage.Range, each func(coverage.Parked)) error {
	return r.eachParked(ctx, r.schema.LogSQL(parkedInRangeSQL, shard), each, route, shard, in[0], in[1])
}

func (r coverageReader) Failed(ctx context.Context, shard int, route string, limit int, each func(coverage.Parked)) error {
	return r.eachParked(ctx, r.schema.LogSQL(firstFailedSQL, shard), each, route, shard, limit)
}

func (r coverageReader) eachParked(ctx context.Context, statement string, each func(coverage.Parked), args ...any) error {
	rows, err := r.db.Query(ctx, statement, args...)
	if err != nil {
		return err
	}
	var p coverage.Parked
	_, err = pgx.ForEachRow(rows, []any{&p.Seq, &p.Topic, (*string)(&p.State), &p.Dropped, &p.Replay, &p.Deleted}, func() error {
		each(p)
		return nil
	})
	return err
}

func (r coverageReader) Names(ctx context.Context) (names string, err error) {
	err = r.db.QueryRow(ctx, r.schema.SQL(namesSQL), namesRow).Scan(&names)
	return names, err
}

// coverageWriter implements coverage.Writer.
type coverageWriter struct {
	coverageReader
	tx pgx.Tx
}

func (s Schema) coverage(tx pgx.Tx) coverageWriter { return coverageWriter{coverageReader{tx, s}, tx} }

func (w coverageWriter) exec(ctx context.Context, statement string, args ...any) error {
	_, err := w.tx.Exec(ctx, w.schema.SQL(statement), args...)
	return err
}

// LockCursors waits only briefly, because the settles of the rows that it has locked wait meanwhile.
func (w coverageWriter) LockCursors(ctx context.Context, shard int, routes []string) error {
	var batch pgx.Batch
	batch.Queue(durableSQL)
	batch.Queue(pgtx.LockWaitSQL(time.Second))
	batch.Queue(w.schema.SQL(lockCoverageSQL), shard, routes)
	return pgtx.SendEach(ctx, w.tx, &batch)
}

func (w coverageWriter) SaveCursor(ctx context.Context, c *coverage.Cursor) error {
	return w.exec(ctx, saveCoverageSQL, c.Route, c.Shard, c.Stored)
}

func (w coverageWriter) SaveTopics(ctx context.Context, c *coverage.Cursor) error {
	if err := w.exec(ctx, saveTopicsSQL, c.Route, c.Shard, c.Topics, c.TopicsFrom); err != nil {
		return err
	}
	return w.Outdate(ctx, c)
}

func (w coverageWriter) Outdate(ctx context.Context, c *coverage.Cursor) error {
	var notify bool
	if err := w.tx.QueryRow(ctx, w.schema.SQL(outdateSQL), c.Route, c.Shard).Scan(&notify); err != nil || !notify {
		return err
	}
	return w.exec(ctx, noticeSQL, coverage.StreamNotice, w.schema.Name())
}

func (w coverageWriter) LockShard(ctx context.Context, shard int) error {
	return w.exec(ctx, lockShardSQL, shard)
}

func (w coverageWriter) SaveShard(ctx context.Context, shard int, stored string) error {
	return w.exec(ctx, saveShardSQL, shard, stored)
}

func (w coverageWriter) LockNames(ctx context.Context) error {
	if _, err := w.tx.Exec(ctx, durableSQL); err != nil {
		return err
	}
	return w.LockShard(ctx, namesRow)
}

func (w coverageWriter) SaveNames(ctx context.Context, names string) error {
	return w.SaveShard(ctx, namesRow, names)
}

// TopicHistory lets package dashboard hide the payloads of a route's former topics.
func (a *Admin) TopicHistory(ctx context.Context, route string) (history contract.TopicHistory, err error) {
	err = a.read(ctx, func(tx pgx.Tx) error {
		history, err = coverage.ReadTopicHistory(ctx, a.schema.coverage(tx), route)
		return err
	})
	return history, err
}
