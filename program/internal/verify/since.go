package verify

import (
	"context"

	"github.com/postrider/postrider/admin"
)

// LookBack is how many messages from before Check.Since are searched for those that became due after
// it. No index has that time, and the limit keeps Since fast on a store that deletes nothing.
const LookBack = 2_000_000

// begin returns the number after which the comparison of a shard begins.
func (r *Run) begin(ctx context.Context, shard admin.ShardStatus, shards int) (after int64, err error) {
	c := &r.check
	if !c.Since.After(c.Start) {
		return 0, nil
	}
	// A store that cannot jump to Since answers with its first message, so nothing is left out.
	first, err := c.Store.Scan(ctx, admin.Scan{Route: c.Route, Shard: shard.Shard, Filter: admin.Filter{Since: c.Since}, Look: 1, Limit: 1})
	if err != nil {
		return 0, err
	}
	if first.Looked == 0 {
		first.Last = shard.Tail + 1
	}
	if after = first.Last - 1 - LookBack/int64(shards); after <= 0 {
		return 0, nil
	}
	older, err := c.Store.Scan(ctx, admin.Scan{Route: c.Route, Shard: shard.Shard, UpTo: after, Look: 1, Limit: 1})
	r.LookBackExceeded = r.LookBackExceeded || older.Looked > 0
	return after, err
}
