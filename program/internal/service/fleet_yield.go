package service

import (
	"context"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/internal/yield"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// A relay of a fleet does not yield because of messages that spend attempts. Nor does it while the home
// database is down, because the others would not learn of it.

// fleetYield decides whether a relay of a fleet leaves its databases to others. A database moves with
// all its routes, so the route in the worst state decides.
type fleetYield struct {
	routes []fleetRoute
	choice yield.Choice
	last   map[*relay.Relay][]relay.RouteStats // at the last step
}

type fleetRoute struct {
	health   *yield.Health
	leftAway time.Time // when a database last went to another relay while a destination was away
	leftSole bool      // that was the route's only destination
}

// rememberFor is how long a relay counts as troubled after leftAway. Otherwise it would look healthy
// at once, and get the database again.
const rememberFor = time.Hour

// watchDestinations checks the destinations until ctx ends. That needs no database.
func (f *fleetRelay) watchDestinations(ctx context.Context, background *sync.WaitGroup) {
	for _, route := range f.routes {
		var check func(context.Context) error
		if checker, ok := wrap.As[outbox.Checker](route.Publisher); ok {
			check = func(ctx context.Context) error {
				_, err := checker.Check(ctx)
				return err
			}
		}
		health := yield.NewHealth(check)
		f.yield.routes = append(f.yield.routes, fleetRoute{health: health})
		background.Go(func() { health.Run(ctx) })
	}
}

// decide is fleet.Config.Yield.
func (f *fleetRelay) decide(peers []yield.Peer) (yield.State, bool) {
	stats := map[*relay.Relay][]relay.RouteStats{}
	for _, s := range f.list() {
		if r, _ := s.state(); r != nil {
			if routes := r.Stats().Routes; routes != nil {
				stats[r] = routes
			}
		}
	}
	var views []yield.View
	for i, facts := range f.yield.facts(stats) {
		views = append(views, f.yield.routes[i].health.Observe(facts, peers))
	}
	own := yield.Worst(views)
	yielded, _ := f.yield.choice.Step(own, peers, f.Logger)
	return own.State, yielded
}

// facts returns what publishing has shown, by the index of the route. now has the routes of each
// database that this relay serves.
func (y *fleetYield) facts(now map[*relay.Relay][]relay.RouteStats) []yield.Facts {
	all := make([]yield.Facts, len(y.routes))
	for i := range y.routes {
		f, route, works := &all[i], &y.routes[i], false
		for r, stats := range now {
			s, before := &stats[i], uint64(0)
			if last := y.last[r]; last != nil {
				before = last[i].Sent
			}
			f.Sent, f.Away, f.Stuck = f.Sent || s.Sent > before, f.Away || s.BreakerOpen, f.Stuck || s.Stuck
			works = works || s.DestinationsKnown > 0 && !s.Stuck && !s.Paused
			if (s.BreakerOpen || s.Stuck) && s.LastErrorAt.After(f.ErrorAt) {
				f.Error, f.ErrorAt = s.LastError, s.LastErrorAt
			}
		}
		for r, stats := range y.last {
			if s := &stats[i]; now[r] == nil && s.BreakerOpen && !y.choice.Status().Yielded {
				route.leftAway, route.leftSole = time.Now(), s.Destinations[0].Name == ""
			}
		}
		if f.Sent && route.leftSole {
			route.leftAway = time.Time{}
		}
		f.Stuck, f.Troubled = f.Stuck && !works, time.Since(route.leftAway) < rememberFor
	}
	y.last = now
	return all
}
