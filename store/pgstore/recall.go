package pgstore

import (
	"context"
	"fmt"
)

// recallSQL makes pending messages due at once. It locks the cursor's row, which a takeover
// updates. So a relay that was replaced changes nothing.
const recallSQL = `WITH held AS MATERIALIZED (
		SELECT 1 FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $3 FOR UPDATE),
	due AS (
		UPDATE {s}.parked SET due_at = ` + recalledSQL + `, changed_at = clock_timestamp()
		WHERE route = $1 AND shard = $2 AND seq = ANY ($4::bigint[]) AND state = 'pending' AND EXISTS (SELECT FROM held))
	SELECT count(*) FROM held`

// Recall makes the messages with these numbers due at once, if they are parked as pending. The
// error is relay.ErrFenced if another relay has taken over. Then nothing has changed. See
// relay.Recaller.
func (c *Cursor) Recall(ctx context.Context, seqs []int64) error {
	var held int
	err := c.locking(ctx, func() error {
		return c.DB().QueryRow(ctx, c.schema.sql(recallSQL), c.claim.Route, c.claim.Shard, c.token, seqs).Scan(&held)
	})
	if err != nil {
		return fmt.Errorf("make pending messages of shard %d of route %s due: %w", c.claim.Shard, c.claim.Route, err)
	}
	if held == 0 {
		_, err = c.whyLost(ctx)
	}
	return err
}
