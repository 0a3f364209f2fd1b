package pgstore

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

const (
	// holdLeaseSQL locks the cursor's row, which a takeover updates. So a relay that was replaced changes nothing.
	holdLeaseSQL = `SELECT count(*) FROM (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $3 FOR UPDATE) AS held`
	// recallSQL makes pending messages due at once. The concatenation hides the index of the state from the planner.
	recallSQL = `UPDATE {s}.parked SET due_at = ` + recalledSQL + `, changed_at = clock_timestamp() WHERE ` + numberedSQL + `
		AND state || '' = 'pending' AND EXISTS (SELECT FROM {s}.cursor WHERE route = $1 AND shard = $2 AND token = $4)`
)

// Recall makes the messages with these sequence numbers due immediately, if they are parked as
// pending. If another relay has taken over, the error is relay.ErrFenced and nothing is changed.
// See relay.Recaller. Applications do not need it.
func (c *Cursor) Recall(ctx context.Context, seqs []int64) error {
	var held int
	err := c.locking(ctx, func() error {
		var batch pgx.Batch
		batch.Queue(c.schema.sql(holdLeaseSQL), c.claim.Route, c.claim.Shard, c.token).QueryRow(func(row pgx.Row) error { return row.Scan(&held) })
		batch.Queue(parkedPlansSQL)
		batch.Queue(c.schema.sql(recallSQL), c.claim.Route, c.claim.Shard, seqs, c.token)
		return c.DB().SendBatch(ctx, &batch).Close()
	})
	if err != nil {
		return fmt.Errorf("make pending messages of shard %d of route %s due: %w", c.claim.Shard, c.claim.Route, err)
	}
	if held == 0 {
		_, err = c.whyLost(ctx)
	}
	return err
}
