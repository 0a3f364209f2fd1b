package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/sqltx"
)

const listParkedSQL = `SELECT seq, arrival, key, closes, substr(error, 1, 400) FROM postrider_parked {index by_state}
	WHERE route = ? AND state = ? AND shard = ? AND seq > ? ORDER BY seq LIMIT ?`

// HadParked implements contract.ParkedLister. The lease does not know.
func (l *lease) HadParked() bool { return true }

// ListParked implements contract.ParkedLister.
func (l *lease) ListParked(ctx context.Context, state string, after int64, limit int) ([]contract.ParkedRow, error) {
	var list []contract.ParkedRow
	args := []any{l.claim.Route, state, l.claim.Shard, after, limit}
	err := sqltx.EachRow(ctx, l.reads, listParkedSQL, args, func(scan func(...any) error) error {
		var row contract.ParkedRow
		err := scan(&row.Seq, &row.Arrival, &row.Key, &row.Closes, &row.Error)
		list = append(list, row)
		return err
	})
	if err != nil {
		return nil, l.store.dialect.errorf("list parked messages of shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	return list, nil
}
