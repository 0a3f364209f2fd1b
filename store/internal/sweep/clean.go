package sweep

import (
	"context"
	"fmt"

	"github.com/postrider/postrider/relay"
)

// Tables is what Clean needs from a store. Each function handles one page. more means that it is
// worth calling again at once.
type Tables struct {
	Shards      int
	CleanLog    func(ctx context.Context, shard int, keep relay.Retention) (deleted int64, more bool, err error)
	CleanParked func(ctx context.Context, keep relay.Retention) (deleted int64, more bool, err error)
}

// Clean cleans one page of each shard's message table, and one page of parked messages. It stops at
// the first error, and returns what was deleted until then. See relay.Cleaner.
func Clean(ctx context.Context, t Tables, keep relay.Retention) (relay.Cleaned, error) {
	var total relay.Cleaned
	if keep.Sent >= 0 {
		for shard := range t.Shards {
			deleted, more, err := t.CleanLog(ctx, shard, keep)
			if err != nil {
				return total, fmt.Errorf("delete old messages of shard %d: %w", shard, err)
			}
			total.Log += deleted
			total.More = total.More || more
		}
	}
	deleted, more, err := t.CleanParked(ctx, keep)
	if err != nil {
		return total, fmt.Errorf("delete old parked messages: %w", err)
	}
	total.Parked = deleted
	total.More = total.More || more
	return total, nil
}
