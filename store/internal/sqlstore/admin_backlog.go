package sqlstore

import (
	"context"
	"encoding/json"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/internal/numset"
	"github.com/postrider/postrider/store/internal/backlog"
)

// windowTopicsSQL counts the topics in the windows of one shard. SQLite looks each window up in the
// table. MySQL cannot join by a range, so it gets a list of all numbers.
const windowTopicsSQL = `{sqlite}WITH w AS MATERIALIZED (SELECT value ->> 0 AS route, value ->> 1 AS low, value ->> 2 AS high FROM json_each(?))
	SELECT w.route, l.topic, count(*) FROM w CROSS JOIN {log} AS l WHERE l.seq BETWEEN w.low AND w.high
	{mysql}SELECT w.route, l.topic, count(*)
	FROM JSON_TABLE({utf8 ?}, '$[*]' COLUMNS (route INT PATH '$[0]', NESTED PATH '$[1][*]' COLUMNS (seq BIGINT PATH '$'))) AS w
	STRAIGHT_JOIN {log} AS l {index PRIMARY} ON l.seq = w.seq{end} GROUP BY 1, 2`

// noteUnsettled remembers a shard's unsettled numbers for countBacklog, unless the route takes all topics.
func (r *statusReader) noteUnsettled(route string, s admin.ShardStatus, numbers numset.Set) {
	if slices.Contains(s.Topics, "**") {
		return
	}
	if r.unsettled == nil {
		r.unsettled = map[string][]backlog.Window{}
	}
	numbers = numbers.UpTo(min(s.Position, maxNumber)) // others can only have been written by hand
	numbers.Remove(math.MinInt64, 0)
	for _, n := range numbers.Ranges() {
		r.unsettled[route] = append(r.unsettled[route], backlog.Window{Shard: s.Shard, First: n.First, Last: n.Last})
	}
}

// countBacklog makes Pending of the routes count only their own messages.
func (r *statusReader) countBacklog(routes []admin.RouteStatus) error {
	unsettled := map[int][]backlog.Window{}
	for i := range routes {
		if windows := r.unsettled[routes[i].Name]; windows != nil {
			unsettled[i] = windows
		}
	}
	read := windowReader(r.ctx, r.tx)
	err := backlog.CountUnsettled(routes, unsettled, func(windows []backlog.Window, found func(int, int, string, int64, time.Time)) error {
		return read(windows, func(shard, route int, topic string, n int64) { found(shard, route, topic, n, time.Time{}) })
	})
	if err != nil {
		return err
	}
	return backlog.Count(routes, read)
}

func windowReader(ctx context.Context, tx *transaction) backlog.Reader {
	return func(windows []backlog.Window, found func(int, int, string, int64)) error {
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
	}
}
