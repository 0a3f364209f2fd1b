package admin_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
)

var noon = time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)

// lookAt returns a Status of so many seconds after noon. Its route has two shards of 10,000 messages
// each, all of an hour before noon, and has read them up to the positions.
func lookAt(seconds int, first, second int64, edits ...func(*admin.RouteStatus)) *admin.Status {
	r := admin.RouteStatus{Name: "orders", OldestPending: noon.Add(-time.Hour)}
	r.Add(admin.ShardStatus{Shard: 0, Owner: "one", Position: first, Tail: 10_000})
	r.Add(admin.ShardStatus{Shard: 1, Owner: "one", Position: second, Tail: 10_000})
	r.PendingEstimated = 0
	for _, edit := range edits {
		edit(&r)
	}
	return &admin.Status{At: noon.Add(time.Duration(seconds) * time.Second), Routes: []admin.RouteStatus{r}}
}

func paused(r *admin.RouteStatus) { r.Paused = true }

func young(r *admin.RouteStatus) { r.OldestPending = noon.Add(-time.Second) }

func TestTrends(t *testing.T) {
	type looks = []*admin.Status
	sampled := func(n int64) func(*admin.RouteStatus) {
		return func(r *admin.RouteStatus) { r.Pending, r.PendingEstimated = n, n }
	}
	late := func(n int64) func(*admin.RouteStatus) {
		return func(r *admin.RouteStatus) { r.Pending, r.PendingEstimated, r.Shards[0].Unsettled = n, n, n }
	}
	away := func(r *admin.RouteStatus) { r.Troubles = []storage.Trouble{{Class: "unavailable", Since: noon}} }
	start := lookAt(0, 0, 0)
	for name, c := range map[string]struct {
		looks looks
		want  *admin.Trend
	}{
		"shrinks":      {looks{start, lookAt(10, 500, 500)}, &admin.Trend{PerSecond: -100, SecondsLeft: 190}},
		"stands still": {looks{start, lookAt(10, 0, 0)}, &admin.Trend{}},
		"grows":        {looks{start, lookAt(10, 5, 5, func(r *admin.RouteStatus) { r.Pending += 60; r.Shards[0].Tail += 60 })}, &admin.Trend{PerSecond: 5}},
		"only keeps up": {looks{start, lookAt(10, 5, 5, func(r *admin.RouteStatus) { r.Traffic = []admin.RelayTraffic{{Rate: 100}} })},
			&admin.Trend{}},
		"one message of a trickle is in flight": {looks{start, lookAt(6, 1, 0, func(r *admin.RouteStatus) { r.Traffic = []admin.RelayTraffic{{Rate: 1}} })},
			&admin.Trend{}},
		"a shard hangs": {looks{start, lookAt(10, 1000, 0)}, &admin.Trend{PerSecond: -100}},
		"the oldest goes first": {looks{start, lookAt(10, 1000, 0, func(r *admin.RouteStatus) { r.OldestPending = noon.Add(-time.Minute) })},
			&admin.Trend{PerSecond: -100, SecondsLeft: 190}},
		"a destination is away": {looks{lookAt(0, 0, 0, away), lookAt(10, 500, 500, away)}, &admin.Trend{PerSecond: -100}},
		"the later sample is higher by chance": {looks{lookAt(0, 0, 0, sampled(1800)), lookAt(10, 500, 500, sampled(1900))},
			&admin.Trend{PerSecond: -10, SecondsLeft: 190}},
		"a sampled late commit": {looks{lookAt(0, 10_000, 10_000, late(9000)), lookAt(10, 10_000, 10_000, late(8000))},
			&admin.Trend{PerSecond: -100, SecondsLeft: 80}},
		"the pause does not count": {looks{lookAt(-60, 0, 0, paused), start, lookAt(9, 0, 0), lookAt(10, 500, 500)},
			&admin.Trend{PerSecond: -100, SecondsLeft: 190}},
		"just resumed":       {looks{lookAt(0, 0, 0, paused), lookAt(10, 500, 500)}, nil},
		"too soon":           {looks{start, lookAt(1, 500, 500)}, nil},
		"no backlog":         {looks{start, lookAt(3, 500, 500, young)}, nil},
		"not all is counted": {looks{start, lookAt(10, 0, 0, func(r *admin.RouteStatus) { r.PendingAtLeast = true })}, nil},
		"a new route":        {looks{{At: noon}, lookAt(10, 500, 500)}, nil},
	} {
		now := c.looks[len(c.looks)-1]
		now.SetTrends(c.looks[:len(c.looks)-1]...)
		if got := now.Routes[0].Trend; (got == nil) != (c.want == nil) || got != nil && *got != *c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// Monitors go by Kind and Bad, and the messages are late all the same.
func TestARouteThatCatchesUpIsStillLate(t *testing.T) {
	for position, catchingUp := range map[int64]bool{0: false, 500: true} {
		now := lookAt(10, position, position)
		now.SetTrends(lookAt(0, 0, 0))
		all := now.Findings(0)
		if len(all) != 1 || all[0].Kind != admin.KindStuck || !all[0].Bad || all[0].CatchingUp != catchingUp || strings.Contains(all[0].Text, "done in about 3m10s") != catchingUp {
			t.Errorf("at %d: %+v", position, all)
		}
	}
}

// draining is a store whose route sends 100 messages a second.
type draining struct {
	admin.Store
	began time.Time
	edit  func(*admin.RouteStatus)
}

func (d draining) Status(context.Context, admin.StatusOptions) (admin.Status, error) {
	n := int64(time.Since(d.began).Seconds())
	return *lookAt(int(n), 50*n, 50*n, d.edit), nil
}

func TestOnlyABacklogAtWorkGetsASecondLook(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, edit := range map[string]func(*admin.RouteStatus){
			"behind": func(*admin.RouteStatus) {}, "paused": paused, "busy": young, "idle": func(r *admin.RouteStatus) { r.Pending = 0 },
		} {
			began := time.Now()
			s, err := admin.New(draining{began: began, edit: edit}).StatusWithTrends(t.Context(), admin.StatusOptions{})
			if want := name == "behind"; err != nil || time.Since(began) > 0 != want || s.Routes[0].Trend.Left() > 0 != want {
				t.Errorf("%s: %+v after %v, %v", name, s.Routes[0].Trend, time.Since(began), err)
			}
		}
	})
}

// Within 2 seconds, a slow route may end no call, or two at once.
func TestASlowRouteIsWatchedLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for rate, want := range map[float64]time.Duration{0: 2 * time.Second, 0.7: 6 * time.Second, 100: 2 * time.Second} {
			store := draining{began: time.Now(), edit: func(r *admin.RouteStatus) { r.Traffic = []admin.RelayTraffic{{Rate: rate}} }}
			if s, err := admin.New(store).StatusWithTrends(t.Context(), admin.StatusOptions{}); err != nil || s.At.Sub(noon) != want {
				t.Errorf("at %v a second: %v, %v", rate, s.At.Sub(noon), err)
			}
		}
	})
}

// At the route's pace, the backlog takes 190 seconds.
func TestAHotKeyDecidesTheEstimate(t *testing.T) {
	withKey := func(s *admin.Status, n int64) *admin.Status {
		if n > 0 {
			s.Backlogs = []storage.Backlog{{Route: "orders", Keys: []storage.BacklogEntry{{Name: "k", Messages: n}}}}
		}
		return s
	}
	for name, c := range map[string]struct{ before, now, want int64 }{
		"slower than the rest": {6050, 6000, 1200},
		"the whole backlog":    {20_000, 19_000, 190},
		"not shrinking":        {6000, 6000, 0},
		"newly reported":       {0, 6000, 0},
		"one of many":          {200, 200, 190},
	} {
		now := withKey(lookAt(10, 500, 500), c.now)
		now.SetTrends(withKey(lookAt(0, 0, 0), c.before))
		if got := now.Routes[0].Trend.SecondsLeft; got != c.want {
			t.Errorf("%s: %d seconds, want %d", name, got, c.want)
		}
	}
}
