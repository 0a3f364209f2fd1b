package relay

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/coverage"
)

// cursorsPerUpdate is how many cursors one transaction changes.
const cursorsPerUpdate = 100

// refresh brings this relay's subscriptions on all cursors up to date. calm means that no rollout is under way. With many
// shards it may take long, so it gives up only when no request has succeeded for a lease.
//
// The subscriptions guard against skipped messages: a lease reads the topics of all of them, so no relay passes over a
// message that only another relay of the route takes.
func (s *subscriptionWatch) refresh(ctx context.Context) (calm bool, err error) {
	began := time.Now()
	cursors, err := s.readCursors(ctx)
	if err != nil {
		return false, err
	}
	s.retention.Store(int64(s.relay.retentionWith(cursors)))
	routes := s.ownRoutes()
	s.noteKept(cursors, routes)
	s.warnOfRemoved(ctx, cursors, routes)

	pass := refreshPass{rules: s.renewalRules(), routes: routes, renewed: map[routeShard]*coverage.Cursor{}}
	for shard, names := range pass.preview(cursors) {
		for some := range slices.Chunk(names, cursorsPerUpdate) {
			err = cmp.Or(s.update(ctx, shard, some, pass.renew), err)
		}
	}
	if err != nil {
		return false, err
	}

	s.subscribed.Store(true)
	if pass.rules.isSteady {
		s.configured = true
	}
	pass.endOutdatedLeases(began)
	return pass.isCalm(s.shards * len(s.relay.config.Routes)), nil
}

// readCursors reads the cursors of all routes, and notes that the store has answered.
func (s *subscriptionWatch) readCursors(ctx context.Context) ([]*coverage.Cursor, error) {
	lease := s.relay.config.Lease
	ctx, cancel := context.WithTimeout(ctx, lease)
	defer cancel()
	cursors, err := coverage.ReadCursors(ctx, s.relay.tables, coverage.AllShards, nil)
	if err != nil {
		return nil, err
	}
	if time.Since(s.lastAnswer) > 2*lease { // the relay has just started, or the store was unavailable
		s.steadySince = time.Now()
	}
	s.lastAnswer = time.Now()
	return cursors, nil
}

// renewalRules returns the rules for a refresh that has just read the cursors.
func (s *subscriptionWatch) renewalRules() renewalRules {
	return renewalRules{
		isFirst:      !s.subscribed.Load(),
		isSteady:     time.Since(s.steadySince) >= s.relay.config.Lease,
		isSingleRun:  s.relay.once != nil,
		isConfigured: s.configured,
	}
}

// renewalRules decide what a refresh does to one cursor. They do no I/O. TestRulesOfARenewal has an example of each.
type renewalRules struct {
	isFirst      bool // no refresh of this relay has succeeded yet
	isSteady     bool // the store has answered this relay's refreshes for a lease, without a long gap
	isSingleRun  bool
	isConfigured bool // a steady refresh has stored this relay's settings
}

// apply changes a cursor in memory. tail is the highest number of its shard.
func (rules renewalRules) apply(c *coverage.Cursor, by coverage.Subscriber, tail int64) {
	c.Subscribe(by, tail)
	if rules.isFirst {
		// The relay that has started last has the latest topics, even if a rollback has brought them back.
		c.Announce(by)
	}
	if rules.isSteady || rules.isSingleRun {
		// After an outage of the store, the other relays get a lease's time to renew their subscriptions before they
		// expire. A single run does not live that long.
		c.Expire(tail)
	}
	if !rules.isSteady {
		// After its start or an outage of the store, the relay is about to take leases, which store its topics and
		// settings. So it treats the cursor as held, and leaves both to them.
		c.Held = true
		return
	}
	if !rules.isConfigured {
		c.Configure(by)
	}
}

// preview applies the rules to a cursor that was read without a lock, and reports whether the stored one needs a write.
func (rules renewalRules) preview(c *coverage.Cursor, by coverage.Subscriber) (needsWrite bool) {
	wasInRollout := isInRollout(c)
	rules.apply(c, by, c.Pos)
	hasChanged := c.Encode()
	switch {
	case c.Outdated() && !c.Held: // no lease is there to store the new topics
		return true
	case !hasChanged:
		return false
	case wasInRollout || isInRollout(c): // until it is written, other relays may skip this one's messages
		return true
	}
	return rules.isSteady // before that, the relay's leases store the change
}

// isInRollout reports whether the relays of the cursor's route differ in their topics.
func isInRollout(c *coverage.Cursor) bool { return len(c.Subscriptions()) > 1 }

// refreshPass is the state of one refresh.
type refreshPass struct {
	rules   renewalRules
	routes  map[string]*route               // this relay's, by their names in the store
	renewed map[routeShard]*coverage.Cursor // their cursors: as written, or else as previewed
}

// preview returns, by shard, the routes of this relay whose cursors need a write. Usually there are none, so a refresh
// locks no row.
func (p *refreshPass) preview(cursors []*coverage.Cursor) (stale map[int][]string) {
	stale = map[int][]string{}
	for _, c := range cursors {
		if p.routes[c.Route] == nil || c.Unserved {
			continue
		}
		needsWrite := p.rules.preview(c, p.routes[c.Route].subscriber())
		p.renewed[routeShard{c.Route, c.Shard}] = c
		if needsWrite {
			stale[c.Shard] = append(stale[c.Shard], c.Route)
		}
	}
	return stale
}

// renew applies the rules to a cursor that is locked for a write.
func (p *refreshPass) renew(c *coverage.Cursor, tail int64) {
	p.rules.apply(c, p.routes[c.Route].subscriber(), tail)
	p.renewed[routeShard{c.Route, c.Shard}] = c
}

// endOutdatedLeases has those leases taken again whose topics have changed. The cursors were read after the given time.
func (p *refreshPass) endOutdatedLeases(readAfter time.Time) {
	for at, c := range p.renewed {
		p.routes[at.route].follow(c, readAfter)
	}
}

// isCalm reports whether the next refresh may wait for a whole lease. The relay's routes have so many cursors in the end.
func (p *refreshPass) isCalm(cursors int) bool {
	if !p.rules.isSteady && len(p.renewed) < cursors { // other relays may be creating the missing ones
		return false
	}
	for _, c := range p.renewed {
		if len(c.Subscriptions()) != 1 {
			return false
		}
	}
	return true
}

// noteKept stores which of the relay's routes are not new, unless an earlier refresh has done so.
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

// wasKept reports whether this route of the relay is known to have existed when the relay started. It waits for the first refresh.
func (s *subscriptionWatch) wasKept(stored string) bool {
	<-s.joined
	kept := s.kept.Load()
	return kept != nil && (*kept)[stored]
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

// ownRoutes returns the relay's routes by their stored names.
func (s *subscriptionWatch) ownRoutes() map[string]*route {
	routes := map[string]*route{}
	for _, r := range s.relay.running() {
		routes[r.storedName] = r
	}
	return routes
}
