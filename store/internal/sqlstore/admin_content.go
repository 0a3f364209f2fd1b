package sqlstore

import (
	"context"
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/store/internal/headers"
)

// contentsSQL reads a parked copy only if the message table no longer has the message. ?2 has the
// numbers as a JSON array.
const contentsSQL = `SELECT l.seq, l.headers, substr(CAST(l.payload AS {sqlite}BLOB{mysql}BINARY{end}), 1, ?3) FROM {numbers ?2} AS n {then} {log} AS l ON l.seq = n.value
	UNION ALL SELECT p.seq, p.headers, substr(CAST(p.payload AS {sqlite}BLOB{mysql}BINARY{end}), 1, ?3) FROM {numbers ?2} AS n
	{then} postrider_cursor AS c ON c.shard = ?1 {then} postrider_parked AS p {index PRIMARY} ON p.route = c.route AND p.shard = ?1 AND p.seq = n.value AND p.id IS NOT NULL
	WHERE NOT EXISTS (SELECT 1 FROM {log} WHERE seq = n.value)`

// Contents reads the headers and payloads of messages. It implements admin.ContentReader.
func (a *Admin) Contents(ctx context.Context, items []admin.Item, most int, each func(seq int64, headers map[string]string, payload []byte)) error {
	shard, seqs := items[0].Shard, make([]int64, len(items))
	for i := range items {
		seqs[i] = items[i].Seq
	}
	args := []any{shard, jsonList(slices.Compact(seqs)), most}
	err := a.read(ctx, func(tx *transaction) error {
		return sqltx.EachRow(ctx, tx, logSQL(contentsSQL, shard), args, func(scan func(...any) error) error {
			var seq int64
			var text string
			var payload []byte
			if err := scan(&seq, &text, &payload); err != nil {
				return err
			}
			parsed, _ := headers.Parse(text) // one message with broken headers must not end a search
			each(seq, parsed, payload)
			return nil
		})
	})
	if err != nil {
		return a.db.errorf("read payloads of shard %d: %w", shard, err)
	}
	return nil
}
