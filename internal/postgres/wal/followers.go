package wal

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/pgreplication"
	"github.com/postrider/postrider/internal/storage"
)

// Live reports whether the stream is currently delivering messages. It implements postgres.Stream.
func (s *Stream) Live() bool { return s.live.Load() }

// follower is a follower that has not lost the stream. Its address identifies one
// subscription.
type follower struct{ postgres.Follower }

// Follow subscribes f to one shard. It implements postgres.Stream.
func (s *Stream) Follow(shard int, f postgres.Follower) (leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.live.Load() || !s.mayFeed(shard, f) { // checked under mu, because loseFollowers changes live before it locks mu
		f.Lost()
		return func() {}
	}
	subscription := &follower{f}
	if s.followers[shard] == nil {
		s.followers[shard] = map[*follower]struct{}{}
	}
	s.followers[shard][subscription] = struct{}{}
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.followers[shard], subscription)
	}
}

// setBehind makes the relay poll until the stream has caught up.
func (n *session) setBehind(reason string) {
	n.loseFollowers()
	n.setState(Behind, reason, "")
	if n.Live() { // the stream has caught up in the meantime
		n.setState(Streaming, "", "")
	}
}

// setCaughtUp lets the leases follow the stream.
func (s *Stream) setCaughtUp() {
	if !s.live.Swap(true) {
		s.setState(Streaming, "", "")
	}
}

// loseFollowers ends all subscriptions and tells the followers.
func (s *Stream) loseFollowers() {
	s.live.Store(false)
	s.mu.Lock()
	lost := s.followers
	s.followers = map[int]map[*follower]struct{}{}
	s.mu.Unlock()
	for _, some := range lost {
		for f := range some {
			f.Lost()
		}
	}
}

// allFollowers returns the followers of all shards.
func (s *Stream) allFollowers() (all []postgres.Follower) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, some := range s.followers {
		for f := range some {
			all = append(all, f.Follower)
		}
	}
	return all
}

// handOut gives the rows to all followers of the shard. Each follower gets a slice of its own.
func (s *Stream) handOut(shard int, rows []storage.Delivery, from postgres.LSN, next uint64, late time.Duration) {
	s.mu.Lock()
	some := make([]postgres.Follower, 0, len(s.followers[shard]))
	for f := range s.followers[shard] {
		some = append(some, f.Follower)
	}
	s.mu.Unlock()
	for i, f := range some {
		if i < len(some)-1 {
			f.Committed(slices.Clone(rows), from, next, late)
		} else {
			f.Committed(rows, from, next, late)
		}
	}
}

// After a failover, the stream may still come from the old primary while a lease was loaded on the new
// one. Both have other messages under the same numbers. So the stream feeds only leases of its origin.

// readOrigins asks the connection for replication for the origin of each shard. Its role may have no
// privilege on the schema, so it finds the sequences in the catalog.
func (n *session) readOrigins(ctx context.Context) error {
	columns := make([]string, n.shards)
	for shard := range columns {
		columns[shard] = pgreplication.OriginSQL(fmt.Sprintf(`(SELECT c.oid FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
			WHERE n.nspname = %s AND c.relname = '%s_seq')`, postgres.Literal(n.cfg.Schema.Name()), postgres.LogName(shard)))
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
func (s *Stream) mayFeed(shard int, f postgres.Follower) bool {
	lease, ok := f.(contract.OriginFollower)
	addedByReshard := shard >= len(s.origins)
	if addedByReshard || (ok && lease.Origin() != s.origins[shard]) {
		s.otherOrigin.Store(true)
		return false
	}
	return true
}
