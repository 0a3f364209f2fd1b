package poll

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
)

// listParkedSQL compares whole rows, so that only the index of the state fits. The primary key would scan
// the messages of all other states.
const listParkedSQL = `SELECT seq, arrival, key, closes, left(error, 400) FROM {s}.parked
	WHERE (state, route, shard, seq) > ($3, $1, $2, $4) AND (state, route, shard) <= ($3, $1, $2)
	ORDER BY state, route, shard, seq LIMIT $5`

// HadParked implements contract.ParkedLister.
func (l *lease) HadParked() bool { return l.cursor.AnyParked }

// ListParked implements contract.ParkedLister.
func (l *lease) ListParked(ctx context.Context, state string, after int64, limit int) ([]contract.ParkedRow, error) {
	at := l.routeShard()
	sql := l.store.cfg.Schema.LogSQL(listParkedSQL, at.Shard)
	rows, err := l.cursor.DB().Query(ctx, sql, at.Route, at.Shard, state, after, limit)
	var list []contract.ParkedRow
	if err == nil {
		list, err = pgx.CollectRows(rows, pgx.RowToStructByPos[contract.ParkedRow])
	}
	if err != nil {
		return nil, fmt.Errorf("list parked messages of shard %d of route %s: %w", at.Shard, at.Route, err)
	}
	return list, nil
}
