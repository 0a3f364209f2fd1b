package sqlstore

import (
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"
)

// MySQL and MariaDB seek to a due time only if the route and the shard are constants. A correlated subquery reads
// all parked rows instead, and whether GROUP BY does depends on statistics. So the cursors are listed first.
const (
	cursorsWithParkedSQL = `SELECT route, shard FROM postrider_cursor AS c WHERE (SELECT 1 FROM postrider_parked {index by_due}
	WHERE route = c.route AND shard = c.shard{sqlite} AND due IS NOT NULL{mysql}{end} LIMIT 1) IS NOT NULL`
	firstDueAfterSQL = `SELECT min(due) FROM postrider_parked {index by_due} WHERE route = +? AND shard = +? AND due > +?`
)

// cursorsPerQuery limits the length of a statement, and how many different ones are prepared.
const cursorsPerQuery = 32

// firstDueTimes returns each cursor's first due time above after. It leaves out the cursors whose time is more than
// within from now. Its cost does not depend on the number of parked messages.
func firstDueTimes(ctx context.Context, q querier, after int64, within time.Duration) (map[cursorKey]int64, error) {
	cursors, err := collect(ctx, q, scanCursorKey, cursorsWithParkedSQL)
	if err != nil {
		return nil, err
	}
	found := map[cursorKey]int64{}
	for part := range slices.Chunk(cursors, cursorsPerQuery) {
		var now int64
		var args []any
		dues := make([]sql.NullInt64, len(part))
		into := []any{&now}
		for i, cursor := range part {
			args = append(args, cursor.route, cursor.shard, after)
			into = append(into, &dues[i])
		}
		query := `SELECT {now}` + strings.Repeat(`, (`+firstDueAfterSQL+`) AS due`, len(part))
		if err := q.QueryRowContext(ctx, query, args...).Scan(into...); err != nil {
			return nil, err
		}
		for i, due := range dues {
			if due.Valid && due.Int64 <= now+within.Microseconds() {
				found[part[i]] = due.Int64
			}
		}
	}
	return found, nil
}

func scanCursorKey(scan func(...any) error, cursor *cursorKey) error {
	return scan(&cursor.route, &cursor.shard)
}
