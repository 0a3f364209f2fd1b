package sqlstore

import (
	"context"
	"database/sql"

	"github.com/postrider/postrider/relay"
)

const reloadSQL = `SELECT ` + messageColumns + ` FROM {log} {index PRIMARY} WHERE seq {in ?1} ORDER BY seq`

// Reload implements contract.Reloader.
func (l *lease) Reload(ctx context.Context, seqs []int64) ([]relay.Delivery, error) {
	rows, err := l.reads.QueryContext(ctx, logSQL(reloadSQL, l.claim.Shard), numbers(seqs))
	if err != nil {
		return nil, l.receiveError(ctx, err)
	}
	defer rows.Close()
	all, err := l.scanReloaded(rows)
	if err != nil {
		return nil, l.receiveError(ctx, err)
	}
	return readable(all), nil
}

func (l *lease) scanReloaded(rows *sql.Rows) (all []row, err error) {
	var now int64
	for rows.Next() {
		r, err := scanRow(rows, false, &now)
		if err != nil {
			return nil, err
		}
		r.Again = r.Seq <= l.readBefore
		all = append(all, r)
	}
	return all, rows.Err()
}
