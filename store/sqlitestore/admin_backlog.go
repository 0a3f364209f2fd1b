package sqlitestore

import (
	"context"
	"database/sql"
	"encoding/json"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/store/internal/backlog"
)

// windowTopicsSQL counts the topics in the windows of one shard. CROSS JOIN makes the planner look
// each window up in the table.
const windowTopicsSQL = `WITH w AS MATERIALIZED (SELECT value ->> 0 AS route, value ->> 1 AS low, value ->> 2 AS high FROM json_each(?))
	SELECT w.route, l.topic, count(*) FROM w CROSS JOIN {log} AS l WHERE l.seq BETWEEN w.low AND w.high GROUP BY 1, 2`

// countBacklog makes Pending of the routes count only their own messages.
func countBacklog(ctx context.Context, tx *sql.Tx, routes []admin.RouteStatus) error {
	return backlog.Count(routes, func(windows []backlog.Window, found func(int, int, string, int64)) error {
		byShard := map[int][][3]int64{}
		for _, w := range windows {
			byShard[w.Shard] = append(byShard[w.Shard], [3]int64{int64(w.Route), w.First, w.Last})
		}
		for shard, some := range byShard {
			text, err := json.Marshal(some)
			if err != nil {
				return err
			}
			if err := eachRow(ctx, tx, logSQL(windowTopicsSQL, shard), []any{string(text)}, func(scan func(...any) error) error {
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
