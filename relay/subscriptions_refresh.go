package relay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/db/coverage"
)

// cursorsPerUpdate is how many cursors one transaction changes.
const cursorsPerUpdate = 100

// refresh brings the subscriptions up to date. calm means that no rollout is under way. With many shards it
// may take long, so it gives up only when no request has succeeded for a lease.
func (s *subscriptionWatch) refresh(ctx context.Context) (calm bool, err error) {
	r, began := s.relay, time.Now()
	reading, cancel := context.WithTimeout(ctx, r.config.Lease)
	defer cancel()
	cursors, err := coverage.ReadCursors(reading, r.tables, coverage.AllShards, nil)
	if err != nil {
		return false, err
	}
	s.retention.Store(int64(r.retentionWith(cursors)))
	if time.Since(s.lastAnswer) > 2*r.config.Lease {
		s.steadySince = time.Now()
	}
	s.lastAnswer = time.Now()
	settledIn := time.Since(s.steadySince) >= r.config.Lease
	routes := s.routesOf(cursors)
	own := map[routeShard]*coverage.Cursor{}
	stale := map[int][]string{}
	s.noteKept(cursors, routes)
	s.warnOfRemoved(cursors, routes)
	renew := func(c *coverage.Cursor, tail int64) {
		route := routes[c.Route]
		c.Subscribe(route.subscriber(), tail)
		if !s.subscribed.Load() {
			c.Announce(route.subscriber())
		}
		// After an outage of the store, the other relays get time to renew theirs.
		if settledIn || r.once != nil {
			c.Expire(tail)
		}
		// A lease that is about to be taken stores the settings and the topics by itself.
		if c.Held = c.Held || !settledIn; settledIn && !s.configured && c.Route == route.Name {
			c.Configure(route.subscriber())
		}
		own[routeShard{c.Route, c.Shard}] = c
	}
	for _, c := range cursors {
		if routes[c.Route] == nil || c.Unserved {
			continue
		}
		subscriptions := len(c.Subscriptions()) > 1
		renew(c, c.Pos)
		if c.Encode() && (settledIn || subscriptions || len(c.Subscriptions()) > 1) || c.Outdated() && !c.Held {
			stale[c.Shard] = append(stale[c.Shard], c.Route)
		}
	}
	for shard, names := range stale {
		for some := range slices.Chunk(names, cursorsPerUpdate) {
			err = cmp.Or(s.update(ctx, shard, some, renew), err)
		}
	}
	if err != nil {
		return false, err
	}
	s.subscribed.Store(true)
	s.configured = s.configured || settledIn
	calm = settledIn || len(own) >= s.shards*len(r.config.Routes) // other relays may be creating cursors
	for at, c := range own {
		calm = calm && len(c.Subscriptions()) == 1
		if route := routes[at.route]; route.Name == at.route {
			route.follow(c, began)
		}
	}
	return calm, nil
}

// noteKept stores which of the relay's routes are not new, unless an earlier look has done so.
func (s *subscriptionWatch) noteKept(cursors []*coverage.Cursor, own map[string]*route) {
	if s.kept.Load() != nil {
		return
	}
	kept := map[string]bool{}
	for _, c := range cursors {
		if own[c.Route] != nil {
			kept[c.Route] = true
		}
	}
	s.kept.Store(&kept)
}

// update changes cursors. If that fails it tries each half, so that a locked row delays no other route.
func (s *subscriptionWatch) update(ctx context.Context, shard int, routes []string, change func(*coverage.Cursor, int64)) error {
	writing, cancel := context.WithDeadline(ctx, s.lastAnswer.Add(s.relay.config.Lease))
	defer cancel()
	err := coverage.Update(writing, s.relay.tables, shard, routes, change)
	if err == nil {
		s.lastAnswer = time.Now()
		return nil
	}
	if half := len(routes) / 2; half > 0 && writing.Err() == nil && !s.relay.backoff.Unavailable() {
		return cmp.Or(s.update(ctx, shard, routes[:half], change), s.update(ctx, shard, routes[half:], change))
	}
	return err
}

// routesOf returns the relay's routes by the name that they have in the store. One that waits to continue
// another route has that route's name.
func (s *subscriptionWatch) routesOf(cursors []*coverage.Cursor) map[string]*route {
	begun, routes := map[string]bool{}, map[string]*route{}
	for _, c := range cursors {
		begun[c.Route] = true
	}
	for _, r := range s.relay.running() {
		if routes[r.Name] = r; r.Continue != "" && !begun[r.Name] {
			routes[r.Continue] = r
		}
	}
	return routes
}
