package wal

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/origin"
	"github.com/postrider/postrider/source"
	"github.com/postrider/postrider/store/pgstore"
)

// After a failover, the stream may still come from the old primary while a lease was loaded on the new
// one. Both have other messages under the same numbers. So the stream feeds only leases of its origin.

// readOrigins asks the connection for replication for the origin of each shard. Its role may have no
// privilege on the schema, so it finds the sequences in the catalog.
func (n *session) readOrigins(ctx context.Context) error {
	columns := make([]string, n.shards)
	for shard := range columns {
		columns[shard] = origin.SQL(fmt.Sprintf(`(SELECT c.oid FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
			WHERE n.nspname = %s AND c.relname = '%s_seq')`, pgstore.Literal(n.cfg.Schema.Name()), pgstore.LogName(shard)))
	}
	results, err := n.conn.Exec(ctx, "SELECT "+strings.Join(columns, ", ")).ReadAll()
	origins := make([]int64, n.shards)
	for shard := 0; err == nil && shard < n.shards; shard++ {
		origins[shard], err = strconv.ParseInt(string(results[0].Rows[0][shard]), 10, 64)
	}
	if err != nil {
		return fmt.Errorf("identify the server of the replication connection: %w", err)
	}
	n.Stream.mu.Lock()
	defer n.Stream.mu.Unlock()
	n.origins = origins
	n.otherOrigin.Store(false)
	return nil
}

// mayFeed reports whether the follower's numbers are those of the stream. If not, the stream connects
// again. The caller holds mu.
func (s *Stream) mayFeed(shard int, f source.Follower) bool {
	lease, ok := f.(contract.OriginFollower)
	if ok && lease.Origin() != s.origins[shard] {
		s.otherOrigin.Store(true)
		return false
	}
	return true
}
