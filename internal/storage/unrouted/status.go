package unrouted

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/text/topics"
)

// AddStatus adds the unrouted messages, the stored retention, and rollouts of topics. s has its routes
// and relays already.
func AddStatus(ctx context.Context, r coverage.Reader, o admin.StatusOptions, s *admin.Status) error {
	byTopic, unknown, rollouts, complete := map[string]admin.Unrouted{}, map[string]bool{}, map[string]*coverage.Cursor{}, true
	scheduled := dropped{}
	printed := map[string][]string{} // topics by route
	cursors := newWithUnread(r)
	for number := range s.Shards {
		shard, err := coverage.ReadShard(ctx, cursors, number)
		if err != nil {
			return err
		}
		if err := cursors.countPending(ctx, shard, o.CountUpTo, s); err != nil {
			return err
		}
		all, err := count(ctx, r, o, shard, byTopic)
		if err != nil {
			return err
		}
		complete = complete && all
		maps.Copy(printed, shard.OnlyPrinted())
		for _, c := range shard.Cursors {
			if cursors.added[c] {
				continue
			}
			if err := describe(ctx, r, s.Route(c.Route), c); err != nil {
				return err
			}
			if err := subtractDiscarded(ctx, r, s.Route(c.Route), shard, c, o.CountUpTo); err != nil {
				return err
			}
			if err := scheduled.count(ctx, r, shard, c, o.CountUpTo); err != nil {
				return err
			}
			if err := countFates(ctx, r, s.Route(c.Route), shard, c, o.CountUpTo); err != nil {
				return err
			}
			if len(c.Subscriptions()) > 1 {
				rollouts[c.Route] = c
			}
			if !unknown[c.Route] {
				if unknown[c.Route], err = shard.HasUnknown(ctx, r, c); err != nil {
					return err
				}
			}
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		u := byTopic[topic]
		u.AtLeast = !complete
		s.Unrouted = append(s.Unrouted, u)
	}
	if !complete && len(byTopic) == 0 {
		s.Found = append(s.Found, storefindings.Unchecked())
	}
	for i := range s.Routes {
		name := s.Routes[i].Name
		s.Found = append(s.Found, scheduled.findings(name, s.Names)...)
		if patterns := printed[name]; patterns != nil {
			s.Found = append(s.Found, storefindings.Printed(name, patterns))
		}
		if unknown[name] {
			f := storefindings.Unrecorded(s.Names.Current(name))
			f.Route = name // package admin translates it, but not the advice
			s.Found = append(s.Found, f)
		}
		if c := rollouts[name]; c != nil {
			s.Found = append(s.Found, rollout(s, c)...)
		}
	}
	return nil
}

// count adds the unrouted messages of one shard.
func count(ctx context.Context, r coverage.Reader, o admin.StatusOptions, shard *coverage.Shard, byTopic map[string]admin.Unrouted) (complete bool, err error) {
	routes := map[string]string{} // by topic
	return shard.FindUnrouted(ctx, r, o.CountUpTo, o.LookBack, func(g coverage.Group) {
		u := byTopic[g.Topic]
		if _, known := routes[g.Topic]; !known && u.Route == "" {
			routes[g.Topic] = shard.Debtor(g.Topic, g.Range)
			u.Route = routes[g.Topic]
		}
		u.Topic, u.Messages = g.Topic, u.Messages+g.Unexpired
		if newest := time.UnixMicro(g.Newest).UTC(); newest.After(u.Newest) {
			u.Newest = newest
		}
		byTopic[g.Topic] = u
	})
}

// subtractDiscarded corrects Pending of a route, which may be nil. The store counts all unread messages of its topics.
func subtractDiscarded(ctx context.Context, r coverage.Reader, route *admin.RouteStatus, shard *coverage.Shard, c *coverage.Cursor, limit int) error {
	if route == nil {
		return nil
	}
	n, err := shard.CountToDiscard(ctx, r, c, limit)
	if route.Pending -= n; n > 0 && route.Pending == 0 {
		route.OldestPending = time.Time{}
	}
	return err
}

// rollout describes a route with several subscriptions, unless its running relays agree and take all.
func rollout(s *admin.Status, c *coverage.Cursor) []admin.Finding {
	var relays []storefindings.Subscriber
	var served []string
	var since, until int64
	for _, sub := range c.Subscriptions() {
		running := slices.DeleteFunc(slices.Sorted(maps.Keys(sub.Relays)), func(owner string) bool {
			return !slices.ContainsFunc(s.Relays, func(r admin.RelayStatus) bool { return r.Owner == owner })
		})
		if since = max(since, sub.Since); len(running) == 0 {
			until = max(until, sub.Until)
			continue
		}
		relays = append(relays, storefindings.Subscriber{Relay: running[0], Topics: sub.Topics})
		served = append(served, sub.Topics...)
	}
	began := time.UnixMicro(since).UTC()
	dropped := slices.DeleteFunc(slices.Clone(c.Wanted()), func(p string) bool { return topics.Covers(served, []string{p}) })
	switch {
	case len(relays) > 1:
		return []admin.Finding{storefindings.Rollout(c.Route, relays, began, s.At)}
	case len(relays) == 1 && len(dropped) > 0:
		left := admin.Age(s.At, time.UnixMicro(until))
		return []admin.Finding{storefindings.GracePeriod(c.Route, dropped, began, left, blocksKeys(s, c, dropped))}
	}
	return nil
}

// blocksKeys reports whether the messages of topics that no running relay has block their keys.
func blocksKeys(s *admin.Status, c *coverage.Cursor, patterns []string) bool {
	live := coverage.Live{}
	for _, r := range s.Relays {
		live[r.Owner] = slices.Contains(r.Routes, c.Route)
	}
	route := s.Route(c.Route)
	holds := route != nil && route.OnFailure == "hold"
	return holds || topics.Covers(c.Ordered(live), patterns)
}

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
	if i < 0 || len(c.Subscriptions()) == 0 {
		return nil
	}
	if route.Shards[i].Topics = c.Wanted(); topics.Covers(c.Topics, c.Wanted()) {
		return nil
	}
	route.Topics = topics.Union(route.Topics, c.Wanted())
	return addOldest(ctx, r, route, c)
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

// A route gets its cursor on a shard with its first lease there. If it has begun on other shards, its topics are
// known, and its messages on this shard are pending like any that it has not read.

// withUnread is a Reader that adds a cursor at the start of each shard which a route has never read. Nothing
// may store these cursors. It is not safe for concurrent use.
type withUnread struct {
	coverage.Reader
	added map[*coverage.Cursor]bool
	all   []*coverage.Cursor // of all routes and shards; nil until they are needed
}

func newWithUnread(r coverage.Reader) *withUnread {
	return &withUnread{Reader: r, added: map[*coverage.Cursor]bool{}}
}

// Cursors implements coverage.Reader.
func (r *withUnread) Cursors(ctx context.Context, shard int, routes []string) ([]*coverage.Cursor, error) {
	here, err := r.Reader.Cursors(ctx, shard, routes)
	if err != nil || (routes != nil && len(here) == len(routes)) {
		return here, err
	}
	if r.all == nil {
		if r.all, err = r.Reader.Cursors(ctx, coverage.AllShards, nil); err != nil {
			return nil, err
		}
	}
	skip := map[string]bool{}
	for _, c := range here {
		skip[c.Route] = true
	}
	for _, c := range r.all {
		if c.Started > 0 || c.Unserved { // it may start after these messages, or its topics are not known
			skip[c.Route] = true
		}
	}
	for _, c := range r.all {
		if skip[c.Route] || (routes != nil && !slices.Contains(routes, c.Route)) {
			continue
		}
		unread := &coverage.Cursor{Route: c.Route, Shard: shard, Topics: c.Topics, To: c.To, Now: c.Now}
		here = append(here, unread)
		skip[c.Route], r.added[unread] = true, true
	}
	return here, nil
}

// countPending adds the messages of the shard to the routes that have never read it.
func (r *withUnread) countPending(ctx context.Context, shard *coverage.Shard, limit int, s *admin.Status) error {
	unread := slices.DeleteFunc(slices.Clone(shard.Cursors), func(c *coverage.Cursor) bool { return !r.added[c] || s.Route(c.Route) == nil })
	if len(unread) == 0 {
		return nil
	}
	groups, err := r.Topics(ctx, shard.Number, coverage.Range{shard.Floor + 1, shard.Tail}, limit)
	if err != nil {
		return err
	}
	slices.SortFunc(groups, func(a, b coverage.Group) int { return cmp.Compare(a.Range[0], b.Range[0]) })
	var looked int64
	for _, g := range groups {
		looked += g.All
	}
	for _, c := range unread {
		own := slices.DeleteFunc(slices.Clone(groups), func(g coverage.Group) bool { return !c.Takes(g.Topic) })
		if len(own) == 0 {
			continue
		}
		route := s.Route(c.Route)
		for _, g := range own {
			route.Pending += g.All
		}
		route.PendingAtLeast = route.PendingAtLeast || looked >= int64(limit)
		first := own[0].Range[0]
		err := r.Messages(ctx, shard.Number, coverage.Range{first, first}, own[0].Topic, func(m coverage.Message) {
			if at := time.UnixMicro(m.CreatedAt).UTC(); route.OldestPending.IsZero() || at.Before(route.OldestPending) {
				route.OldestPending = at
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}
