package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/admin"
)

var _ admin.KeyReader = (*Admin)(nil)

// blockedKeyListSQL counts in the index parked_blocked. It reads rows only for the keys that it
// returns. %s is the condition for the key $2.
const blockedKeyListSQL = `SELECT k.total, k.route, k.shard, k.key, k.waiting,
		(SELECT created_at FROM {s}.parked WHERE route = k.route AND shard = k.shard AND key = k.key AND state = 'blocked' ORDER BY arrival LIMIT 1),
		coalesce((SELECT seq FROM {s}.parked WHERE route = k.route AND shard = k.shard AND key = k.key AND closes AND state <> 'blocked'
			AND (due_at IS NULL OR state NOT IN ('failed', 'discarded')) ORDER BY arrival LIMIT 1), 0)
	FROM (SELECT c.route, c.shard, b.*, count(*) OVER () AS total FROM {s}.cursor AS c CROSS JOIN LATERAL (
			SELECT key, count(*) AS waiting, min(arrival) AS arrival FROM {s}.parked
			WHERE route = c.route AND shard = c.shard AND state = 'blocked' AND key %s $2 GROUP BY key) AS b
		WHERE $1::text IN ('', c.route) ORDER BY b.arrival LIMIT $3) AS k
	ORDER BY k.arrival`

// BlockedKeys returns the keys that have blocked messages. It implements admin.KeyReader.
func (a *Admin) BlockedKeys(ctx context.Context, q admin.KeyQuery) (all admin.BlockedKeys, err error) {
	compare := "="
	if q.Key == "" {
		compare = "<>"
	}
	err = a.read(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, a.schema.sql(fmt.Sprintf(blockedKeyListSQL, compare)), q.Route, q.Key, q.Limit)
		if err != nil {
			return err
		}
		all.Keys, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (k admin.BlockedKey, err error) {
			var head admin.Place
			err = row.Scan(&all.Total, &k.Route, &head.Shard, &k.Key, &k.Waiting, &k.Since, &head.Seq)
			if head.Seq > 0 {
				k.Head = &admin.Item{Ref: admin.Ref{Route: k.Route, Place: head}}
			}
			return k, err
		})
		return err
	})
	if err != nil {
		return admin.BlockedKeys{}, fmt.Errorf("list the blocked keys: %w", err)
	}
	return all, nil
}
