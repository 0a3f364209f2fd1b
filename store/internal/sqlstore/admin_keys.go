package sqlstore

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
)

var _ admin.KeyReader = (*Admin)(nil)

const (
	// blockedKeyListSQL counts in an index. It reads rows only for the keys that it returns. %s is
	// the condition for the key ?2.
	blockedKeyListSQL = `SELECT total, route, shard, key, waiting, (SELECT seq FROM postrider_parked WHERE arrival = k.first),
		coalesce((SELECT seq FROM postrider_parked {sqlite}INDEXED BY postrider_parked_closing{mysql}{index by_key}{end} WHERE route = k.route AND shard = k.shard AND key = k.key AND {closing}
			AND (due IS NULL OR state NOT IN ('failed', 'discarded')) ORDER BY arrival LIMIT 1), 0)
	FROM (SELECT route, shard, key, count(*) AS waiting, min(arrival) AS first, count(*) OVER () AS total FROM postrider_parked {sqlite}INDEXED BY postrider_parked_blocked{mysql}{index by_key}{end}
		WHERE route IN (SELECT route FROM postrider_cursor WHERE ?1 IN ('', route)) AND shard IN (SELECT shard FROM postrider_cursor) AND {blocked} AND key %s ?2
		GROUP BY route, shard, key ORDER BY first LIMIT ?3) AS k
	ORDER BY first`

	enqueuedAtSQL = `SELECT (SELECT created_at FROM {log} WHERE seq = ?)`
)

// BlockedKeys returns the keys that have blocked messages. It implements admin.KeyReader.
func (a *Admin) BlockedKeys(ctx context.Context, q admin.KeyQuery) (admin.BlockedKeys, error) {
	all, compare := admin.BlockedKeys{Keys: []admin.BlockedKey{}}, "="
	if q.Key == "" {
		compare = "<>"
	}
	err := a.read(ctx, func(tx *transaction) error {
		var firsts []admin.Place
		err := sqltx.EachRow(ctx, tx, fmt.Sprintf(blockedKeyListSQL, compare), []any{q.Route, q.Key, q.Limit}, func(scan func(...any) error) error {
			var k admin.BlockedKey
			var head admin.Place
			var first int64
			if err := scan(&all.Total, &k.Route, &head.Shard, &k.Key, &k.Waiting, &first, &head.Seq); err != nil {
				return err
			}
			if head.Seq > 0 {
				k.Head = &admin.Item{Ref: admin.Ref{Route: k.Route, Place: head}}
			}
			all.Keys, firsts = append(all.Keys, k), append(firsts, admin.Place{Shard: head.Shard, Seq: first})
			return nil
		})
		for i := 0; i < len(firsts) && err == nil; i++ {
			var since sql.NullInt64
			err = tx.QueryRowContext(ctx, logSQL(enqueuedAtSQL, firsts[i].Shard), firsts[i].Seq).Scan(&since)
			all.Keys[i].Since = fromMicros(since)
		}
		return err
	})
	if err != nil {
		return admin.BlockedKeys{}, a.db.errorf("list the blocked keys: %w", err)
	}
	return all, nil
}
