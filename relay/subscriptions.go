package relay

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/relay/internal/incident"
	"github.com/postrider/postrider/relay/internal/pacing"
)

// cursorsPerUpdate is how many cursors one transaction changes.
const cursorsPerUpdate = 100

// subscriptionWatch tells the store which topics this relay takes, also on shards that it does not hold.
// It ends the subscriptions of relays that are gone. Package coverage has the rules.
type subscriptionWatch struct {
	relay  *Relay
	shards int
	joined chan struct{} // closed when the relay may begin to send: it has subscribed, or waits no longer
	wake   chan struct{} // of capacity one: the roster has changed

	retention atomic.Int64 // of sent messages, with the other routes' settings

	members atomic.Pointer[[]Member] // of the roster; nil: it cannot be read
	listed  chan struct{}            // closed after the first look at the roster

	kept atomic.Pointer[map[string]bool] // this relay's routes that existed at the first look; nil before it

	subscribed atomic.Bool            // a look has succeeded, so no other relay skips this one's topics
	lastError  atomic.Pointer[string] // of a look; nil: none has failed

	// Only run uses these fields.
	steadySince time.Time // since when all looks have succeeded; zero: none has
	lastAnswer  time.Time // when the store last answered a request of a look
	configured  bool
	removed     removedLog
}

func newSubscriptionWatch(r *Relay, shards int) *subscriptionWatch {
	s := &subscriptionWatch{relay: r, shards: shards, joined: make(chan struct{}), wake: make(chan struct{}, 1), listed: make(chan struct{})}
	s.removed.warned = map[string]bool{}
	s.retention.Store(int64(r.config.Retention.Sent))
	s.subscribed.Store(r.tables == nil)
	return s
}

// whyNotSubscribed returns the reason for RouteStats.Unfit, or "" once the relay has subscribed.
func (s *subscriptionWatch) whyNotSubscribed() string {
	if s.subscribed.Load() {
		return ""
	}
	const reason = "this relay has not yet recorded its topics in the database, so other relays may skip the messages of a new topic"
	if text := s.lastError.Load(); text != nil {
		return reason + ": " + *text
	}
	return reason
}

// subscriber returns the route's configuration for the store. Printing is a route's real purpose only if
// it names its topics, and either is deployed together with routes that send or has DeletePrinted.
func (r *route) subscriber() coverage.Subscriber {
	c := &r.relay.config
	sends := func(other Route) bool { return other.To != coverage.Stdout }
	namesTopics := !slices.Contains(r.Topics, "**")
	return coverage.Subscriber{
		Owner: c.Owner, Topics: r.Topics, Lease: c.Lease, Retention: r.relay.explicit.retention,
		Debug:         !sends(r.Route) && (!namesTopics || !slices.ContainsFunc(c.Routes, sends)),
		DeletePrinted: r.DeletePrinted && namesTopics,
	}
}

// request returns what a new lease of the route needs to choose its topics.
func (r *route) request() *coverage.Request {
	return &coverage.Request{Subscriber: r.subscriber(), Live: r.relay.subscriptions.live(r.Name), KeepsKeys: r.keepsKeys()}
}

// noteMembers stores the roster. complete is false if it may lack other relays.
func (s *subscriptionWatch) noteMembers(members []Member, complete bool) {
	if complete {
		s.members.Store(&members)
	} else {
		s.members.Store(nil)
	}
	if !isClosed(s.listed) {
		close(s.listed)
	}
}

// live returns the roster as the route sees it.
func (s *subscriptionWatch) live(route string) coverage.Live {
	members := s.members.Load()
	if members == nil {
		return nil
	}
	live := coverage.Live{}
	for _, m := range *members {
		live[m.Owner] = slices.Contains(m.Routes, route)
	}
	return live
}

// run looks once in each lease until ctx ends, and more often during a rollout.
func (s *subscriptionWatch) run(ctx context.Context) {
	r, join := s.relay, sync.OnceFunc(func() { close(s.joined) })
	defer join()
	if r.tables == nil {
		return
	}
	lease, failures := r.config.Lease, 0
	defer time.AfterFunc(lease/3, join).Stop()
	for ctx.Err() == nil {
		began, pause := time.Now(), min(heartbeatEvery, lease/3)
		if !r.backoff.Unavailable() {
			switch calm, err := s.refresh(ctx); {
			case err != nil:
				s.lastError.Store(new(describe(err)))
				if failures++; failures == 5 && ctx.Err() == nil && !r.backoff.Unavailable() {
					r.config.Logger.Warn("cannot record this relay's topics in the database, so a change of topics may not take effect; retrying automatically", "error", describe(err),
						"fix", incident.CheckDatabase(r.config.Command))
				}
				pause = min(pacing.StorePause(failures), lease)
			case calm:
				failures, pause = 0, lease
			default:
				failures, pause = 0, min(max(pause, 10*time.Since(began)), lease)
			}
			if failures == 0 || failures > 1 {
				join()
			}
		}
		select {
		case <-time.After(pause):
		case <-s.wake:
		case <-ctx.Done():
		}
	}
}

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

// removedLog warns of routes that nobody serves, such as that of a handler which was removed from the code.
// It warns once for each name, because a scheduled job leaves its route unserved again and again.
type removedLog struct {
	unservedSince map[string]time.Time
	warned        map[string]bool
}

// warnOfRemoved notes which routes are unserved, and warns of those that have been for the grace period. own
// has this relay's routes. Only a relay with handlers warns: its author may not know that they have routes.
func (s *subscriptionWatch) warnOfRemoved(cursors []*coverage.Cursor, own map[string]*route) {
	config := &s.relay.config
	log := &s.removed
	members := s.members.Load()
	isHandler := func(r *route) bool { return r.can.handler != nil }
	if members == nil || !slices.ContainsFunc(s.relay.running(), isHandler) {
		log.unservedSince = nil
		return
	}
	served := map[string]bool{}
	for _, m := range *members {
		for _, name := range m.Routes {
			served[name] = true
		}
	}
	for _, c := range cursors {
		if c.Held || c.Unserved || own[c.Route] != nil {
			served[c.Route] = true
		}
	}
	earlier := log.unservedSince
	log.unservedSince = map[string]time.Time{}
	for _, c := range cursors {
		if served[c.Route] || log.warned[c.Route] {
			continue
		}
		since := earlier[c.Route]
		if since.Before(s.steadySince) { // it is new, or the store was unavailable
			since = time.Now()
		}
		log.unservedSince[c.Route] = since
		if time.Since(since) < coverage.GraceLeases*config.Lease {
			continue
		}
		log.warned[c.Route] = true
		config.Logger.Warn("no process runs a handler or route, so its messages wait, and retention cannot delete them", "other", c.Route,
			"fix", "start it; or, if it was removed for good and its waiting messages are not needed, run: "+
				config.Command("route remove "+cmdline.Operand(c.Route)))
	}
}
