package unrouted

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/topics"
)

// describe adds what a cursor's record knows to its route, which may be nil. A shard gets the topics of
// its next lease, so that the store counts their messages as pending.
func describe(ctx context.Context, r coverage.Reader, route *admin.RouteStatus, c *coverage.Cursor) error {
	if route == nil {
		return nil
	}
	if keep := c.Retention(); keep < 0 {
		route.RetentionSent = "keep"
	} else if keep > 0 && route.RetentionSent == "" {
		route.RetentionSent = keep.Truncate(time.Millisecond).String()
	}
	i := slices.IndexFunc(route.Shards, func(s admin.ShardStatus) bool { return s.Shard == c.Shard })
	if i < 0 || len(c.Subscriptions()) == 0 || skips(route.Shards[i].Owner, c) {
		return nil
	}
	if route.Shards[i].Topics = c.Wanted(); topics.Covers(c.Topics, c.Wanted()) {
		return nil
	}
	route.Topics = topics.Union(route.Topics, c.Wanted())
	return addOldest(ctx, r, route, c)
}

// skips reports whether the shard's owner is a relay up to v0.3.0 that lacks a topic. Any other relay would
// have sent a heartbeat by now, or lost its lease.
func skips(owner string, c *coverage.Cursor) bool {
	return owner != "" && !topics.Covers(c.Topics, c.Wanted()) && !slices.ContainsFunc(c.Subscriptions(), func(s *coverage.Subscription) bool {
		return s.Relays[owner] != 0 || s.Since > c.Now-2*s.Lease
	})
}

// addOldest includes the new topics in OldestPending. It looks as far ahead as the stores do.
func addOldest(ctx context.Context, r coverage.Reader, route *admin.RouteStatus, c *coverage.Cursor) error {
	groups, err := r.Topics(ctx, c.Shard, coverage.Range{c.Pos + 1, coverage.End}, 1000)
	if groups = slices.DeleteFunc(groups, func(g coverage.Group) bool { return !c.Takes(g.Topic) }); err != nil || len(groups) == 0 {
		return err
	}
	first := slices.MinFunc(groups, func(a, b coverage.Group) int { return cmp.Compare(a.Range[0], b.Range[0]) })
	return r.Messages(ctx, c.Shard, coverage.Range{first.Range[0], first.Range[0]}, first.Topic, func(m coverage.Message) {
		if at := time.UnixMicro(m.CreatedAt).UTC(); route.OldestPending.IsZero() || at.Before(route.OldestPending) {
			route.OldestPending = at
		}
	})
}
