package admin

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/internal/transport/scheme"
)

// addBacklog merges one relay's report into s.Backlogs.
func (s *Status) addBacklog(reported storage.Backlog) {
	route := s.Route(reported.Route)
	if route == nil {
		return
	}
	i, found := slices.BinarySearchFunc(s.Backlogs, route.Name, func(b storage.Backlog, name string) int { return cmp.Compare(b.Route, name) })
	if !found {
		s.Backlogs = slices.Insert(s.Backlogs, i, storage.Backlog{Route: route.Name})
	}
	b := &s.Backlogs[i]
	// A key is on one shard. If two relays report it, they have counted the same messages around a handover.
	b.Keys = mergeEntries(b.Keys, reported.Keys, func(x, y int64) int64 { return max(x, y) })
	b.Tenants = mergeEntries(b.Tenants, reported.Tenants, func(x, y int64) int64 { return x + y })
	b.TenantHeader = cmp.Or(b.TenantHeader, reported.TenantHeader)
	b.LimitReached = b.LimitReached || reported.LimitReached
	to := route.Destinations
	if len(to) == 0 && len(route.Traffic) > 0 { // not every store records them
		to = []string{route.Traffic[0].To}
	}
	b.SuggestOrderNone = len(b.Keys) > 0 && len(to) == 1 && scheme.Unordered(to[0])
}

func mergeEntries(all, more []storage.BacklogEntry, combine func(x, y int64) int64) []storage.BacklogEntry {
	for _, e := range more {
		if i := slices.IndexFunc(all, func(known storage.BacklogEntry) bool { return known.Name == e.Name }); i >= 0 {
			all[i].Messages = combine(all[i].Messages, e.Messages)
		} else {
			all = append(all, e)
		}
	}
	slices.SortFunc(all, func(a, b storage.BacklogEntry) int {
		return cmp.Or(cmp.Compare(b.Messages, a.Messages), cmp.Compare(a.Name, b.Name))
	})
	return all
}

// fairnessLimits returns a finding for each route at its limit. It is Bad once messages are late.
func (s *Status) fairnessLimits(maxAge time.Duration) (all []Finding) {
	for _, b := range s.Backlogs {
		if !b.LimitReached {
			continue
		}
		f := Finding{Kind: KindFairness, Route: b.Route, Title: "a large backlog delays the messages of other keys, tenants and destinations"}
		if route := s.Route(b.Route); route != nil {
			f.Bad = routeCheck{RouteStatus: route, now: s.At, maxAge: maxAge}.withoutHeld().isLate()
		}
		f.describe(phrase.Fact("Other messages normally pass such a backlog, but it has outgrown the limit for that."), phrase.Fact("They wait behind it until it shrinks."))
		f.advise(phrase.Say("If a destination is unavailable or slow, fix that first."),
			phrase.Say("To let the other messages pass now, raise limits.parked_pending above the size of the backlog and restart the relays. That uses more memory in the relays, and more rows in the database."),
			phrase.Run("keys "+cmdline.Flag("route", b.Route), "shows the largest backlogs"))
		all = append(all, f)
	}
	return all
}
