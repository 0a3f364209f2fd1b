package pgdb

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgtx"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/program/internal/tail"
	"github.com/postrider/postrider/store/pgstore"
)

const (
	// tailPlansSQL also tells whether the server is a standby, whose sequences run ahead of its rows.
	tailPlansSQL = `SELECT pg_is_in_recovery(), set_config('jit', 'off', true), set_config('enable_seqscan', 'off', true), set_config('row_security', 'off', true)`
	tailEndSQL   = `SELECT {shard}, ` + postgres.TailColumn + `, {origin} FROM {seq}`
	// tailHorizonSQL must follow tailEndSQL. In a transaction without an id, age counts up to the next
	// id, and uses none. The snapshot's xmax would not do: open transactions can have higher ids.
	tailHorizonSQL = `SELECT oldest::text::int8, oldest::text::int8 + age(oldest::xid) FROM pg_snapshot_xmin(pg_current_snapshot()) AS oldest`
	tailHeadsSQL   = `SELECT l.* FROM unnest($1::int8[], $2::int8[]) AS r (first, last) CROSS JOIN LATERAL (
		SELECT seq, id, topic::text, key::text, type::text, created_at::timestamptz, octet_length(payload) + coalesce(pg_column_size(headers), 0)
		FROM {log} WHERE seq BETWEEN r.first AND r.last ORDER BY seq LIMIT $3) AS l ORDER BY seq LIMIT $3`
	tailMessagesSQL = `SELECT seq, id, topic, key, type, content_type, payload, created_at, headers::text, not_before, expires FROM {log} WHERE seq = ANY ($1::int8[])`
	tailCleanedSQL  = `SELECT coalesce(max(low), 0), coalesce(max(done), 0) FROM {s}.retention WHERE shard = {shard}`
)

// Read implements tail.Source.
func (p *DB) Read(ctx context.Context, read func(tail.Reader) error) error {
	return pgtx.Run(ctx, p.Pool, pgtx.Read, pgtx.Patience, func(tx pgx.Tx) error {
		var standby bool
		if err := tx.QueryRow(ctx, tailPlansSQL).Scan(&standby, nil, nil, nil); err != nil {
			return err
		}
		if standby {
			p.Pool.Reset() // new connections may reach the primary
			return postgres.ErrStandby
		}
		return read(tailReader{tx, p.Schema})
	})
}

type tailReader struct {
	tx     pgx.Tx
	schema pgstore.Schema
}

func (r tailReader) Look(ctx context.Context, shards int) (tail.View, error) {
	v := tail.View{Tails: make([]int64, shards), Origins: make([]int64, shards)}
	parts := make([]string, shards)
	for shard := range parts {
		parts[shard] = r.schema.LogSQL(tailEndSQL, shard)
	}
	var shard, end, origin int64
	rows, _ := r.tx.Query(ctx, strings.Join(parts, " UNION ALL ")) // rows has the error
	_, err := pgx.ForEachRow(rows, []any{&shard, &end, &origin}, func() error {
		v.Tails[shard], v.Origins[shard] = end, origin
		return nil
	})
	if err == nil {
		err = r.tx.QueryRow(ctx, tailHorizonSQL).Scan(&v.Oldest, &v.Horizon)
	}
	return v, err
}

func (r tailReader) Heads(ctx context.Context, shard int, numbers []numset.Range, limit int) ([]tail.Head, error) {
	var first, last []int64
	for _, n := range numbers {
		first, last = append(first, n.First), append(last, n.Last)
	}
	rows, _ := r.tx.Query(ctx, r.schema.LogSQL(tailHeadsSQL, shard), first, last, limit) // rows has the error
	return pgx.CollectRows(rows, pgx.RowToStructByPos[tail.Head])
}

func (r tailReader) Messages(ctx context.Context, shard int, numbers []int64) (map[int64]outbox.Message, error) {
	if len(numbers) == 0 {
		return nil, nil
	}
	rows, _ := r.tx.Query(ctx, r.schema.LogSQL(tailMessagesSQL, shard), numbers) // rows has the error
	defer rows.Close()
	found := map[int64]outbox.Message{}
	for rows.Next() {
		var seq int64
		var m outbox.Message
		var n postgres.Nullables
		if err := rows.Scan(&seq, &m.ID, &m.Topic, &m.Key, &m.Type, &m.ContentType, &m.Payload, &m.CreatedAt, &n.Headers, &n.NotBefore, &n.Expires); err != nil {
			return nil, err
		}
		n.Into(&m)
		found[seq] = m
	}
	return found, rows.Err()
}

func (r tailReader) Cleaned(ctx context.Context, shard int) (low, done int64, err error) {
	err = r.tx.QueryRow(ctx, r.schema.LogSQL(tailCleanedSQL, shard)).Scan(&low, &done)
	return low, done, err
}
