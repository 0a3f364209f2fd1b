package pgstore

import (
	"context"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
)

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
