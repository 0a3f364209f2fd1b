package sqlstore

import (
	"context"
	"database/sql"
	"slices"

	"github.com/postrider/postrider/internal/db/sqltx"
)

// recentTopicsLimit is how many of the newest messages of each shard Topics reads.
const recentTopicsLimit = 1000

// Topics returns the topics of recent messages, sorted, each once. shards is the number of shards.
func Topics(ctx context.Context, d *Dialect, db *sql.DB, shards int) (topics []string, err error) {
	seen := map[string]bool{}
	for shard := range shards {
		err := sqltx.EachRow(ctx, d.pool(db), logSQL(recentTopicsSQL, shard), []any{recentTopicsLimit}, func(scan func(...any) error) error {
			var topic string
			var count, newest int64
			if err := scan(&topic, &count, &newest); err != nil {
				return err
			}
			if !seen[topic] {
				seen[topic], topics = true, append(topics, topic)
			}
			return nil
		})
		if err != nil {
			return nil, d.errorf("read the topics of recent messages: %w", err)
		}
	}
	slices.Sort(topics)
	return topics, nil
}
