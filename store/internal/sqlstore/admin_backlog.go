package sqlstore

import (
	"context"
	"encoding/json"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/store/internal/backlog"
)

// windowTopicsSQL counts the topics in the windows of one shard. SQLite looks each window up in the
// table. MySQL cannot join by a range, so it gets a list of all numbers.
const windowTopicsSQL = `{sqlite}WITH w AS MATERIALIZED (SELECT value ->> 0 AS route, value ->> 1 AS low, value ->> 2 AS high FROM json_each(?))
	SELECT w.route, l.topic, count(*) FROM w CROSS JOIN {log} AS l WHERE l.seq BETWEEN w.low AND w.high
	{mysql}SELECT w.route, l.topic, count(*)
	FROM JSON_TABLE({utf8 ?}, '$[*]' COLUMNS (route INT PATH '$[0]', NESTED PATH '$[1][*]' COLUMNS (seq BIGINT PATH '$'))) AS w
	STRAIGHT_JOIN {log} AS l {index PRIMARY} ON l.seq = w.seq{end} GROUP BY 1, 2`

// countBacklog makes Pending of the routes count only their own messages.
func countBacklog(ctx context.Context, tx *transaction, routes []admin.RouteStatus) error {
	return backlog.Count(routes, func(windows []backlog.Window, found func(int, int, string, int64)) error {
		byShard := map[int][][]any{}
		for _, w := range windows {
			window := []any{w.Route, w.First, w.Last}
			if tx.mysql {
				var all []int64
				for seq := w.First; seq <= w.Last; seq++ {
					all = append(all, seq)
				}
				window[1] = all
			}
			byShard[w.Shard] = append(byShard[w.Shard], window)
		}
		for shard, some := range byShard {
			text, err := json.Marshal(some)
			if err != nil {
				return err
			}
			if err := sqltx.EachRow(ctx, tx, logSQL(windowTopicsSQL, shard), []any{string(text)}, func(scan func(...any) error) error {
				var route int
				var topic string
				var n int64
				if err := scan(&route, &topic, &n); err != nil {
					return err
				}
				found(shard, route, topic, n)
				return nil
			}); err != nil {
				return err
			}
		}
		return nil
	})
}
