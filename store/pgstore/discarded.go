package pgstore

import (
	"context"
	"fmt"
)

// discardedSQL finds each row by its key. ORDER BY and OFFSET 0 keep that plan, whatever the statistics say.
const discardedSQL = `SELECT coalesce(json_object_agg(n, p.error), '{}') FROM unnest($3::bigint[]) AS n,
	LATERAL (SELECT state, error FROM {s}.parked WHERE route = $1 AND shard = $2 AND seq BETWEEN n AND n ORDER BY seq OFFSET 0) AS p
	WHERE p.state = 'discarded'`

// Discarded returns which of the given messages are discarded, each with its last error. A relay
// calls it for parked messages that it has in flight. It is safe for concurrent use.
// Applications do not need it.
func (c *Cursor) Discarded(ctx context.Context, seqs []int64) (found map[int64]string, err error) {
	if err := c.DB().QueryRow(ctx, c.schema.sql(discardedSQL), c.claim.Route, c.claim.Shard, seqs).Scan(&found); err != nil {
		return nil, fmt.Errorf("find discarded messages of shard %d of route %s: %w", c.claim.Shard, c.claim.Route, err)
	}
	return found, nil
}
