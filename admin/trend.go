package admin

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

// Trend says how the backlog of a route changes.
type Trend struct {
	// PerSecond is by how many messages a second Pending grows. It is negative if Pending shrinks,
	// and 0 if it hardly changes.
	PerSecond float64 `json:"per_second"`
	// SecondsLeft is about when the backlog will be gone, at this pace. It is 0 unless the route is
	// catching up: its relays send, the backlog shrinks, and neither its oldest part nor a hot key is left behind.
	SecondsLeft int64 `json:"seconds_left,omitempty"`
}

const (
	// backlogAge is how long a message must have waited before its route has a backlog. A busy route
	// always has younger ones.
	backlogAge = 5 * time.Second
	// shortestTrend is the least time between two looks that shows a trend.
	shortestTrend = 2 * time.Second
	// slowTrend is that time for a route that sends fewer than slowRate messages a second.
	slowTrend, slowRate = 6 * time.Second, 2
	// steadyShare is the share of a route's traffic below which a change of its backlog is noise.
	steadyShare = 0.05
	// hotShare is the share of a backlog from which one key can decide how long it takes.
	hotShare = 0.05
	// reportNoise is the factor by which a key's pace can be off, because relays count only every 2 seconds.
	reportNoise = 1.5
)

// StatusWithTrends is like Status. But if relays work on a backlog, it looks again after 2 seconds,
// or after 6 if they send slowly or have a hot key. It returns that Status with its trends.
func (a *Admin) StatusWithTrends(ctx context.Context, o StatusOptions) (Status, error) {
	first, err := a.Status(ctx, o)
	if err != nil || !slices.ContainsFunc(first.Routes, func(r RouteStatus) bool { return r.hasBacklog(first.At) && r.sends() }) {
		return first, err
	}
	if first.Unknown != nil { // the database is too slow to be asked twice
		return first, nil
	}
	pause := shortestTrend
	if slices.ContainsFunc(first.Routes, func(r RouteStatus) bool {
		return r.hasBacklog(first.At) && r.sends() && (r.rate() > 0 && r.rate() < slowRate || len(first.hotKeys(&r)) > 0)
	}) {
		pause = slowTrend
	}
	if !backoff.Pause(ctx, pause+10*time.Millisecond) { // some clocks tick in milliseconds
		return Status{}, ctx.Err()
	}
	second, err := a.Status(ctx, o)
	second.SetTrends(&first)
	return second, err
}

// SetTrends gives each route with a backlog its Trend. earlier are looks with the same
// StatusOptions, the oldest first. A route is compared with the oldest one since it last stopped or
// began to send. That must be at least 2 seconds old.
func (s *Status) SetTrends(earlier ...*Status) {
	for i := range s.Routes {
		r := &s.Routes[i]
		if !r.hasBacklog(s.At) || !s.counted(r) {
			continue
		}
		for _, look := range slices.Backward(earlier) {
			before := look.Route(r.Name)
			if before == nil || !look.counted(before) || before.sends() != r.sends() {
				break
			}
			if passed := s.At.Sub(look.At); passed >= shortestTrend {
				r.Trend = r.trendSince(before, passed)
				r.Trend.waitForKeys(s.hotKeys(r), look.reportedKeys(r.Name), passed)
			}
		}
	}
}

func (s *Status) reportedKeys(route string) []BacklogEntry {
	if i := slices.IndexFunc(s.Backlogs, func(b Backlog) bool { return b.Route == route }); i >= 0 {
		return s.Backlogs[i].Keys
	}
	return nil
}

func (s *Status) hotKeys(r *RouteStatus) []BacklogEntry {
	return slices.DeleteFunc(slices.Clone(s.reportedKeys(r.Name)), func(key BacklogEntry) bool {
		return float64(key.Messages) < hotShare*float64(r.Pending)
	})
}

// waitForKeys extends the estimate to that of the slowest hot key: its messages go in order, so it
// gains nothing when the others are done. A key without a known pace leaves no estimate.
func (t *Trend) waitForKeys(hot, before []BacklogEntry, passed time.Duration) {
	atRoutePace := float64(t.SecondsLeft)
	for _, key := range hot {
		i := slices.IndexFunc(before, func(e BacklogEntry) bool { return e.Name == key.Name })
		if atRoutePace == 0 || i < 0 || before[i].Messages <= key.Messages {
			t.SecondsLeft = 0
			return
		}
		left := passed.Seconds() * float64(key.Messages) / float64(before[i].Messages-key.Messages)
		if left > reportNoise*atRoutePace {
			t.SecondsLeft = max(t.SecondsLeft, roughly(left))
		}
	}
}

// counted reports whether the route's Pending has all its parts.
func (s *Status) counted(r *RouteStatus) bool { return s.Knows(FigureParked) && !r.PendingAtLeast }

func (r *RouteStatus) hasBacklog(now time.Time) bool {
	return r.Pending > 0 && Age(r.OldestPending, now) >= backlogAge
}

// sends reports whether relays serve the route, and know of nothing that stops them.
func (r *RouteStatus) sends() bool {
	return !r.Paused && !r.Orphaned && !slices.ContainsFunc(r.Troubles, func(t Trouble) bool { return t.Stops() })
}

func (r *RouteStatus) trendSince(before *RouteStatus, passed time.Duration) *Trend {
	change := float64(r.Pending - before.Pending)
	if r.PendingEstimated > 0 && before.PendingEstimated > 0 && r.mostlyUnread(before) {
		// Two samples may differ by more than the backlog has changed. The unread numbers are exact.
		share := float64(r.PendingEstimated) / float64(max(r.unread(), 1))
		change += share*float64(r.unread()-before.unread()) - float64(r.PendingEstimated-before.PendingEstimated)
	}
	t := &Trend{PerSecond: math.Round(change/passed.Seconds()*100) / 100}
	if math.Abs(t.PerSecond) <= steadyShare*r.rate() {
		return &Trend{}
	}
	if t.PerSecond < 0 && r.sends() && (r.OldestPending.After(before.OldestPending) || !r.standsStill(before)) {
		t.SecondsLeft = roughly(float64(r.Pending) / -t.PerSecond)
	}
	return t
}

// rate returns how many messages a second the relays send.
func (r *RouteStatus) rate() (sent float64) {
	for _, traffic := range r.Traffic {
		sent += traffic.Rate
	}
	return sent
}

func (r *RouteStatus) unread() (n int64) {
	for _, s := range r.Shards {
		n += s.Tail - s.Position
	}
	return n
}

func (r *RouteStatus) unsettled() (n int64) {
	for _, s := range r.Shards {
		n += s.Unsettled
	}
	return n
}

// mostlyUnread reports whether unread numbers make up most of the backlog and of its change. They do
// not while the route sends a large transaction that it had read past.
func (r *RouteStatus) mostlyUnread(before *RouteStatus) bool {
	return r.unsettled() < r.unread() && math.Abs(float64(r.unsettled()-before.unsettled())) <= math.Abs(float64(r.unread()-before.unread()))
}

// standsStill reports whether a shard had work, and has done none of it.
func (r *RouteStatus) standsStill(before *RouteStatus) bool {
	done := map[int]int64{}
	for _, s := range r.Shards {
		done[s.Shard] = s.Position - s.Unsettled
	}
	return slices.ContainsFunc(before.Shards, func(s ShardStatus) bool {
		was := s.Position - s.Unsettled
		return was < s.Tail && done[s.Shard] <= was
	})
}

// roughly rounds seconds up, so that an estimate does not look more exact than it is.
func roughly(seconds float64) int64 {
	unit := 1.0
	for _, larger := range []float64{10, 60, 600, 3600} {
		if seconds > 10*larger {
			unit = larger
		}
	}
	const tenYears = 10 * 365 * 24 * 3600 // it must fit into a time.Duration
	return int64(min(math.Ceil(seconds/unit)*unit, tenYears))
}

// Left returns SecondsLeft as a duration. It is 0 for a nil Trend.
func (t *Trend) Left() time.Duration {
	if t == nil {
		return 0
	}
	return time.Duration(t.SecondsLeft) * time.Second
}
