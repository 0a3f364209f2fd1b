package admin_test

import (
	"flag"
	"maps"
	"slices"
	"strconv"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// condition adds a fault, or something harmless, that began at a time. It removes nothing.
type condition func(s *admin.Status, r *admin.RouteStatus, since time.Time)

func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// park counts one more message of a state, as a store does.
func park(r *admin.RouteStatus, state outbox.State, since time.Time) *admin.StateCount {
	i := slices.IndexFunc(r.Parked, func(c admin.StateCount) bool { return c.State == state })
	if i < 0 {
		i, r.Parked = len(r.Parked), append(r.Parked, admin.StateCount{State: state})
	}
	c := &r.Parked[i]
	c.Count++
	c.Oldest = earlier(c.Oldest, since)
	return c
}

func parks(state outbox.State) condition {
	return func(_ *admin.Status, r *admin.RouteStatus, since time.Time) { park(r, state, since) }
}

func reports(t storage.Trouble) condition {
	return func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		t.Since = since
		r.Troubles = append(r.Troubles, t)
	}
}

var messageConditions = map[string]condition{
	"a new or replayed message": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		r.Pending++
		r.OldestPending = earlier(r.OldestPending, since)
	},
	"a blocked message":   parks(outbox.StateBlocked),
	"a failed attempt":    parks(outbox.StateRetrying),
	"a failed message":    parks(outbox.StateFailed),
	"a scheduled message": parks(outbox.StateScheduled),
	"a discarded message": parks(outbox.StateDiscarded),
	"a held key": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		park(r, outbox.StateFailed, since)
		park(r, outbox.StateBlocked, since)
		r.Held.Add(1, 1, 100)
	},
	"a due message": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		park(r, outbox.StateScheduled, since).Due++
		r.OldestDue = earlier(r.OldestDue, since)
	},
	"a snooze": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		park(r, outbox.StateRetrying, since).Snoozed++
	},
	"an operator's retry": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		c := park(r, outbox.StateRetrying, since)
		c.Queued++
		c.QueuedAt = earlier(c.QueuedAt, since)
	},
	"an expiry": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		park(r, outbox.StateExpired, since).Recent++
	},
	"a due timer": func(s *admin.Status, _ *admin.RouteStatus, since time.Time) {
		s.Timers.Overdue++
		s.Timers.OverdueSince = earlier(s.Timers.OverdueSince, since)
	},
}

var relayConditions = map[string]condition{
	"an outage":        reports(storage.Trouble{Class: "unavailable"}),
	"a wrong password": reports(storage.Trouble{Class: "unavailable", Alarm: true}),
	"a denial":         reports(storage.Trouble{Class: "retryable", Alarm: true}),
	"a database error": reports(storage.Trouble{Class: "store", Shard: new(0)}),
	"a stalled worker": func(_ *admin.Status, r *admin.RouteStatus, _ time.Time) {
		r.Traffic = append(r.Traffic, admin.RelayTraffic{Stalled: "no connection"})
	},
	"a shrinking backlog": func(_ *admin.Status, r *admin.RouteStatus, _ time.Time) {
		r.Trend = &admin.Trend{PerSecond: -10, SecondsLeft: 5}
	},
	"a lock": func(s *admin.Status, r *admin.RouteStatus, since time.Time) {
		s.Found = append(s.Found, admin.Finding{Kind: admin.KindLocked, Route: r.Name, Bad: noon.Sub(since) > time.Minute})
	},
	"a burst of timers": func(s *admin.Status, _ *admin.RouteStatus, _ time.Time) { s.Relays[0].Timers = "behind" },
}

// idleConditions end the relays' attempts, and so the troubles that they report.
var idleConditions = map[string]condition{
	"no relay": func(_ *admin.Status, r *admin.RouteStatus, _ time.Time) { r.Orphaned = true },
	"a pause": func(_ *admin.Status, r *admin.RouteStatus, since time.Time) {
		r.Paused, r.PausedAt = true, earlier(r.PausedAt, since)
	},
}

func drawCondition(t *rapid.T, s *admin.Status, from ...map[string]condition) {
	all := map[string]condition{}
	for _, some := range from {
		maps.Copy(all, some)
	}
	name := rapid.SampledFrom(slices.Sorted(maps.Keys(all))).Draw(t, "condition")
	age := rapid.SampledFrom([]time.Duration{time.Second, time.Hour, 90 * time.Second}).Draw(t, "age")
	all[name](s, &s.Routes[0], noon.Add(-age))
}

func hasProblem(s *admin.Status) bool {
	return slices.ContainsFunc(s.Findings(0), func(f admin.Finding) bool { return f.Bad })
}

func checkStatuses(t *testing.T, property func(*rapid.T, *admin.Status)) {
	if err := flag.Set("rapid.checks", strconv.Itoa(testsize.Pick(5000, 200_000))); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		onFailure := rapid.SampledFrom([]string{"hold", "release", ""}).Draw(t, "on_failure")
		route := admin.RouteStatus{Name: "orders", OnFailure: onFailure, Shards: []admin.ShardStatus{{Owner: "one"}}}
		property(t, &admin.Status{At: noon, Routes: []admin.RouteStatus{route}, Relays: []admin.RelayStatus{{Owner: "one", Timers: "firing"}}})
	})
}

func TestAddingAFaultNeverEndsAProblem(t *testing.T) {
	checkStatuses(t, func(t *rapid.T, s *admin.Status) {
		for range rapid.IntRange(0, 2).Draw(t, "earlier conditions") {
			drawCondition(t, s, messageConditions, relayConditions, idleConditions)
		}
		for range 4 {
			before := hasProblem(s)
			drawCondition(t, s, messageConditions, relayConditions)
			if before && !hasProblem(s) {
				t.Fatalf("the problem is gone: %+v", s.Findings(0))
			}
		}
	})
}

func TestAnIdleRouteKeepsTheProblemsOfItsMessages(t *testing.T) {
	checkStatuses(t, func(t *rapid.T, s *admin.Status) {
		for range rapid.IntRange(1, 3).Draw(t, "earlier conditions") {
			drawCondition(t, s, messageConditions)
		}
		before := hasProblem(s)
		drawCondition(t, s, idleConditions)
		if before && !hasProblem(s) {
			t.Fatalf("the problem is gone: %+v", s.Findings(0))
		}
	})
}
