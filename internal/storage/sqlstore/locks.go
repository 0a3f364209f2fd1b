package sqlstore

import (
	"context"
	"fmt"
)

// SQLite has one writer at a time, so it needs none of these locks. On MySQL, whoever changes a
// route's state on a shard locks the cursor's row first. Applications lock none of these rows.
const (
	forUpdate = `{sqlite}{mysql} FOR UPDATE{end}`

	// lockRoutesSQL keeps others from creating cursors, and from deleting messages. It comes before
	// all other locks.
	lockRoutesSQL = `SELECT 1 FROM postrider_meta WHERE name = 'shards' FOR UPDATE;`

	lockCursorSQL  = lockRoutesSQL + `SELECT 1 FROM postrider_cursor WHERE route = ?1 AND shard = ?2 FOR UPDATE;`
	lockRouteSQL   = lockRoutesSQL + `SELECT 1 FROM postrider_cursor WHERE route = ?1 FOR UPDATE;`
	lockShardSQL   = lockRoutesSQL + `SELECT 1 FROM postrider_cursor WHERE shard = ?1 FOR UPDATE;`
	lockCounterSQL = `SELECT 1 FROM postrider_counter WHERE shard = ?1 FOR UPDATE;`
)

// lock runs some of the statements above.
func (t *transaction) lock(ctx context.Context, statements string, args ...any) error {
	if !t.mysql {
		return nil
	}
	if _, err := t.ExecContext(ctx, statements, args...); err != nil {
		return fmt.Errorf("lock the routes' positions: %w", err)
	}
	return nil
}
