package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/store/internal/headers"
)

// contentsSQL reads a parked copy only if the message table no longer has the message. ?2 has the
// numbers as a JSON array.
const contentsSQL = `SELECT l.seq, l.headers, substr(CAST(l.payload AS BLOB), 1, ?3) FROM json_each(?2) AS n CROSS JOIN {log} AS l ON l.seq = n.value
	UNION ALL SELECT p.seq, p.headers, substr(CAST(p.payload AS BLOB), 1, ?3) FROM json_each(?2) AS n CROSS JOIN postrider_parked AS p
	ON p.route IN (SELECT route FROM postrider_cursor) AND p.shard = ?1 AND p.seq = n.value AND p.id IS NOT NULL
	WHERE NOT EXISTS (SELECT 1 FROM {log} WHERE seq = n.value)`

// Contents reads the headers and payloads of messages. It implements admin.ContentReader.
func (a *Admin) Contents(ctx context.Context, items []admin.Item, most int, each func(seq int64, headers map[string]string, payload []byte)) error {
	shard, seqs := items[0].Shard, make([]string, len(items))
	for i := range items {
		seqs[i] = strconv.FormatInt(items[i].Seq, 10)
	}
	args := []any{shard, "[" + strings.Join(slices.Compact(seqs), ",") + "]", most}
	err := a.read(ctx, func(tx *sql.Tx) error {
		return eachRow(ctx, tx, logSQL(contentsSQL, shard), args, func(scan func(...any) error) error {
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
		return fmt.Errorf("sqlitestore: read payloads of shard %d: %w", shard, err)
	}
	return nil
}
