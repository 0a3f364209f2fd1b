package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/outbox"
)

// Admin lets operators inspect and change messages and routes. It implements admin.Store: pass it
// to admin.New, which calls its methods. It is safe for concurrent use.
type Admin struct {
	db     DB
	schema Schema
}

var _ admin.Store = (*Admin)(nil)

// NewAdmin returns an Admin for the tables of a schema. pgstore.NewAdmin documents it.
func NewAdmin(db DB, schema Schema) *Admin { return &Admin{db: db, schema: schema} }

// statementTimeout is how long one statement may run before the server ends it. Our statements
// take far less.
const statementTimeout = 30 * time.Second

// boundedReadSQL prepares a transaction for statements that read a bounded number of rows. The
// planner does not know that bound. It would compile such a statement, which costs more than
// it saves (jit). It would also read a table from its beginning, where the first matching row
// may come late (enable_seqscan).
const boundedReadSQL = `SELECT set_config('statement_timeout', $1, true), set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true)`

// read runs fn in a read-only transaction. All its statements see the same state of the
// database.
func (a *Admin) read(ctx context.Context, fn func(tx pgx.Tx) error) error {
	return pgtx.Run(ctx, a.db, pgtx.Snapshot, pgtx.Patience, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, boundedReadSQL, fmt.Sprint(statementTimeout.Milliseconds())); err != nil {
			return err
		}
		return fn(tx)
	})
}

const (
	// routesSQL names every route that has a cursor, a row in route, or a relay at work.
	routesSQL = `SELECT route FROM {s}.cursor UNION SELECT name FROM {s}.route
		UNION SELECT unnest(routes) FROM {s}.member WHERE expires > clock_timestamp()`

	inboxRetentionSQL = `SELECT route, min(inbox_retention) FROM {s}.cursor WHERE inbox_retention > 0 GROUP BY route`

	nowSQL = `SELECT clock_timestamp()`
)

// Layout returns the number of shards, the names of the routes, their consumers' inbox retention,
// and the database's time. It implements admin.Reader. The error wraps ErrNoSchema if the tables
// are missing.
func (a *Admin) Layout(ctx context.Context) (admin.Layout, error) {
	status, err := CheckSchema(ctx, a.db, a.schema)
	if err != nil {
		return admin.Layout{}, err
	}
	layout := admin.Layout{Shards: status.Shards, InboxRetention: map[string]time.Duration{}}
	rows, err := a.db.Query(ctx, `SELECT route FROM (`+a.schema.SQL(routesSQL)+`) AS r ORDER BY route COLLATE "C"`)
	if err == nil {
		layout.Routes, err = pgx.CollectRows(rows, pgx.RowTo[string])
	}
	if err == nil {
		rows, err = a.db.Query(ctx, a.schema.SQL(inboxRetentionSQL))
	}
	if err == nil {
		var route string
		var d time.Duration
		_, err = pgx.ForEachRow(rows, []any{&route, (*int64)(&d)}, func() error { layout.InboxRetention[route] = d; return nil })
	}
	if err == nil {
		err = a.db.QueryRow(ctx, nowSQL).Scan(&layout.Now)
	}
	if err != nil {
		return admin.Layout{}, fmt.Errorf("read the routes' names: %w", err)
	}
	if err := a.readSplits(ctx, &layout); err != nil {
		return admin.Layout{}, err
	}
	layout.Names, err = routenames.Read(ctx, Coverage(a.db, a.schema))
	return layout, err
}

// Tails returns the highest sequence number in use on each shard. It implements admin.TailReader.
func (a *Admin) Tails(ctx context.Context, shards int) (map[int]int64, error) {
	return Tails(ctx, a.db, a.schema, shardsUpTo(shards))
}

// valueOrZero returns the value of a column, or the zero value where the column is null.
func valueOrZero[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

const (
	findParkedSQL = `SELECT DISTINCT shard, seq FROM {s}.parked WHERE id = $1`

	// findSQL reads the message table itself, which has no index on ids. Such an index would slow
	// down every enqueue.
	findSQL = `WITH looked AS MATERIALIZED (SELECT seq, id FROM {log} WHERE seq < $2 ORDER BY seq DESC LIMIT $3)
		SELECT (SELECT min(seq) FROM looked), (SELECT array_agg(seq) FROM looked WHERE id = $1)`

	findBetweenSQL = `SELECT seq FROM (SELECT seq, id FROM {log} WHERE seq >= $2 ORDER BY seq LIMIT $3) AS looked WHERE id = $1`

	messageSQL = `SELECT id, topic, key, type, content_type, headers::text, payload, created_at, not_before, expires FROM {log} WHERE seq = $1`

	parkedMessageSQL = `SELECT id, topic, key, type, content_type, headers::text, payload, created_at, not_before, expires
		FROM {s}.parked WHERE shard = $1 AND seq = $2 AND route = ANY (SELECT route FROM {s}.cursor) AND payload IS NOT NULL LIMIT 1`
)

const (
	// findPage is how many messages one statement reads.
	findPage = 100_000
	// idSlack is how far the time in a version 7 id may differ from the database's clock.
	idSlack = 10 * time.Second
)

// Find returns the message references (shard and sequence number) of the messages with this id. It
// implements admin.Reader.
//
// It searches the parked messages first. A UUIDv7 contains its creation time, so for such an id
// Find next searches the messages enqueued around that time. As a last resort it scans all message
// tables.
func (a *Admin) Find(ctx context.Context, id uuid.UUID) ([]admin.Place, error) {
	places, err := a.find(ctx, id)
	if err != nil {
		return nil, fmt.Errorf("find message %s: %w", id, err)
	}
	return places, nil
}

func (a *Admin) find(ctx context.Context, id uuid.UUID) ([]admin.Place, error) {
	rows, err := a.db.Query(ctx, a.schema.SQL(findParkedSQL), id)
	if err != nil {
		return nil, err
	}
	places, err := pgx.CollectRows(rows, pgx.RowToStructByPos[admin.Place])
	if err != nil || len(places) > 0 {
		return places, err
	}
	status, err := ReadStatus(ctx, a.db, a.schema)
	if err != nil {
		return nil, err
	}
	if id.Version() == 7 {
		if places, err = a.findNear(ctx, id, status.Shards); err != nil || len(places) > 0 {
			return places, err
		}
	}
	for shard := range status.Shards {
		more, err := a.findBackwards(ctx, id, shard)
		if err != nil {
			return nil, err
		}
		places = append(places, more...)
	}
	return places, nil
}

// findNear looks at messages that were enqueued when the id was made.
func (a *Admin) findNear(ctx context.Context, id uuid.UUID, shards int) (places []admin.Place, err error) {
	made := time.Unix(id.Time().UnixTime())
	err = a.read(ctx, func(tx pgx.Tx) error {
		for shard := range shards {
			first, err := a.numberAt(ctx, tx, shard, made.Add(-idSlack))
			if err != nil {
				return err
			}
			rows, err := tx.Query(ctx, a.schema.LogSQL(findBetweenSQL, shard), id, first, findPage)
			if err != nil {
				return err
			}
			var seq int64
			if _, err := pgx.ForEachRow(rows, []any{&seq}, func() error {
				places = append(places, admin.Place{Shard: shard, Seq: seq})
				return nil
			}); err != nil {
				return err
			}
		}
		return nil
	})
	return places, err
}

// findBackwards reads a shard's message table from its end, one page per statement.
func (a *Admin) findBackwards(ctx context.Context, id uuid.UUID, shard int) (places []admin.Place, err error) {
	before := int64(maxNumber)
	for {
		var lowest *int64
		var found []int64
		err := a.read(ctx, func(tx pgx.Tx) error {
			return tx.QueryRow(ctx, a.schema.LogSQL(findSQL, shard), id, before, findPage).Scan(&lowest, &found)
		})
		if err != nil || lowest == nil {
			return places, err
		}
		for _, seq := range found {
			places = append(places, admin.Place{Shard: shard, Seq: seq})
		}
		before = *lowest
	}
}

// Message returns the message with the given message reference, as an application enqueued it. It
// reads the message table first, and then the parked messages. inLog is true if the message table
// still has it. The error wraps admin.ErrNotFound if there is no such message. It implements
// admin.Reader.
func (a *Admin) Message(ctx context.Context, at admin.Place) (m outbox.Message, inLog bool, err error) {
	m, err = scanMessage(a.db.QueryRow(ctx, a.schema.LogSQL(messageSQL, at.Shard), at.Seq))
	if err == nil {
		return m, true, nil
	}
	if errors.Is(err, pgx.ErrNoRows) {
		m, err = scanMessage(a.db.QueryRow(ctx, a.schema.SQL(parkedMessageSQL), at.Shard, at.Seq))
	}
	if errors.Is(err, pgx.ErrNoRows) {
		return outbox.Message{}, false, fmt.Errorf("%w: %s", admin.ErrNotFound, at)
	}
	if err != nil {
		return outbox.Message{}, false, fmt.Errorf("read message %s: %w", at, err)
	}
	return m, false, nil
}

func scanMessage(row pgx.Row) (m outbox.Message, err error) {
	var n Nullables
	err = row.Scan(&m.ID, &m.Topic, &m.Key, &m.Type, &m.ContentType, &n.Headers, &m.Payload, &m.CreatedAt, &n.NotBefore, &n.Expires)
	n.Into(&m)
	return m, err
}

// contentsSQL reads a parked copy only if the message table no longer has the message.
const contentsSQL = `SELECT n.seq, coalesce(m.headers::text, '{}'), substring(m.payload FROM 1 FOR $3::int) FROM unnest($2::bigint[]) AS n (seq) CROSS JOIN LATERAL (
		SELECT headers::json, payload::bytea FROM {log} WHERE seq = n.seq UNION ALL
		SELECT headers, payload FROM {s}.parked WHERE shard = $1 AND seq = n.seq AND route = ANY (ARRAY(SELECT route FROM {s}.cursor WHERE shard = $1)) AND payload IS NOT NULL
		LIMIT 1) AS m`

// Contents reads the headers and payloads of messages. It implements admin.ContentReader.
func (a *Admin) Contents(ctx context.Context, items []admin.Item, most int, each func(seq int64, headers map[string]string, payload []byte)) error {
	shard, seqs := items[0].Shard, make([]int64, len(items))
	for i := range items {
		seqs[i] = items[i].Seq
	}
	err := a.read(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, a.schema.LogSQL(contentsSQL, shard), shard, slices.Compact(seqs), most)
		if err != nil {
			return err
		}
		var seq int64
		var headers string
		var payload []byte
		_, err = pgx.ForEachRow(rows, []any{&seq, &headers, &payload}, func() error {
			each(seq, Headers(headers), payload)
			return nil
		})
		return err
	})
	if err != nil {
		return fmt.Errorf("read payloads of shard %d: %w", shard, err)
	}
	return nil
}
