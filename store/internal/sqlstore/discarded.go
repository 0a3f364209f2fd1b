package sqlstore

import (
	"context"

	"github.com/postrider/postrider/internal/db/sqltx"
)

const discardedSQL = `SELECT seq, error FROM postrider_parked
	WHERE route = ?1 AND shard = ?2 AND seq {in ?3} AND +state = 'discarded'`

// Discarded returns those of the messages that are discarded, each with its last error. A relay
// asks for parked messages that it has in flight.
func (l *lease) Discarded(ctx context.Context, seqs []int64) (map[int64]string, error) {
	found := map[int64]string{}
	err := sqltx.EachRow(ctx, l.reads, discardedSQL, []any{l.claim.Route, l.claim.Shard, numbers(seqs)}, func(scan func(...any) error) error {
		var seq int64
		var text string
		err := scan(&seq, &text)
		found[seq] = text
		return err
	})
	if err != nil {
		return nil, l.store.dialect.errorf("find discarded messages of shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	return found, nil
}
