package sqlstore

import (
	"context"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
)

const (
	parkDiscardedSQL   = parkCopySQL + `'discarded', NULL, 0, expires FROM {log} WHERE seq {in ?3} ORDER BY seq`
	settleDiscardedSQL = `UPDATE postrider_cursor SET pos = ?3, unsettled = ?4 WHERE route = ?1 AND shard = ?2`
)

// discardPending discards the pending messages that are not parked. The transaction has locked the cursor.
func discardPending(ctx context.Context, tx *transaction, op admin.Operation) ([]int64, error) {
	selected, err := selectUnparked(ctx, tx, op)
	if err != nil {
		return nil, err
	}
	pending, progress, err := coverage.DiscardPending(ctx, tx.coverage(), op.Shard, op.Route, selected)
	if err != nil || pending == nil {
		return nil, err
	}
	each := tx.batch()
	each.exec(ctx, logSQL(parkDiscardedSQL, op.Shard), op.Route, op.Shard, numbers(pending))
	each.exec(ctx, settleDiscardedSQL, op.Route, op.Shard, progress.Pos, encodeNumbers(progress.Unsettled))
	each.exec(ctx, revokeSQL, op.Route, op.Shard)
	return pending, each.flush(ctx)
}
