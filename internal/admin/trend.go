package admin

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// Trend says how the backlog of a route changes.
type Trend struct {
	// PerSecond is the growth of Backlog in messages per second. It is negative if Backlog
	// shrinks, and 0 if it hardly changes.
	PerSecond float64 `json:"per_second"`
	// SecondsLeft estimates the time until the backlog is cleared at the current rate. It is 0 unless the
	// route is catching up, which means that the backlog shrinks because messages are sent, that neither
	// its oldest part nor a hot key is left behind, and that most of it is not waiting for messages that
	// have failed an attempt.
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

// StatusWithTrends is like Status. But if relays work on a backlog, it reads the Status again after
// 2 seconds, or after 6 if they send slowly or have a hot key. It returns that Status with its
// trends.
func (a *Admin) StatusWithTrends(ctx context.Context, o StatusOptions) (Status, error) {
	first, err := a.Status(ctx, o)
	if err != nil || !slices.ContainsFunc(first.Routes, func(r RouteStatus) bool { return r.isWorkedOn(first.At) }) {
		return first, err
	}
	if first.Unknown != nil { // the database is too slow to be asked twice
		return first, nil
	}
	pause := shortestTrend
	if slices.ContainsFunc(first.Routes, func(r RouteStatus) bool {
		return r.isWorkedOn(first.At) && (r.rate() > 0 && r.rate() < slowRate || len(first.hotKeys(&r)) > 0)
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

// SetTrends sets the Trend of each route that has a backlog. earlier are previous Status values, read
// with the same StatusOptions, the oldest first. Each route is compared with the oldest of them that
// was read since the route last stopped or started sending, or since an operator last retried or
// replayed its messages. That Status must be at least 2 seconds old.
func (s *Status) SetTrends(earlier ...*Status) {
	for i := range s.Routes {
		r := &s.Routes[i]
		if !r.hasBacklog(s.At) || !s.counted(r) {
			continue
		}
		after := r
		for _, look := range slices.Backward(earlier) {
			before := look.Route(r.Name)
			if before == nil || !look.counted(before) || before.sends() != r.sends() || after.refilledSince(before) {
				break
			}
			after = before
			if passed := s.At.Sub(look.At); passed >= shortestTrend {
				r.Trend = r.trendSince(before, passed)
				r.Trend.waitForKeys(s.hotKeys(r), look.reportedKeys(r.Name), passed)
			}
		}
	}
}

// refilledSince reports whether the counts show that an operator has put messages back into the backlog.
func (r *RouteStatus) refilledSince(before *RouteStatus) bool {
	change := r.backlog() - before.backlog()
	// A retry lowers this count. So does retention, which is why a small drop is ignored.
	retried := before.givenUp() - r.givenUp()
	if float64(retried) > steadyShare*math.Abs(float64(change)) {
		return true
	}
	// Without a replay, the backlog gains only new messages, scheduled ones, and those that an estimate has missed.
	explained := r.numbered() - before.numbered() + before.parked(outbox.StateScheduled).Count
	if r.PendingEstimated+before.PendingEstimated > 0 {
		explained += before.unread() + before.unsettled()
	}
	return change > max(explained, 0)
}

// givenUp returns how many messages only an operator's retry would send.
func (r *RouteStatus) givenUp() int64 {
	return r.parked(outbox.StateFailed).Count + r.parked(outbox.StateExpired).Count + r.parked(outbox.StateDiscarded).Count
}

// numbered returns how many numbers the route's shards have given out.
func (r *RouteStatus) numbered() (n int64) {
	for _, s := range r.Shards {
		n += s.Tail
	}
	return n
}

func (s *Status) reportedKeys(route string) []storage.BacklogEntry {
	if i := slices.IndexFunc(s.Backlogs, func(b storage.Backlog) bool { return b.Route == route }); i >= 0 {
		return s.Backlogs[i].Keys
	}
	return nil
}

func (s *Status) hotKeys(r *RouteStatus) []storage.BacklogEntry {
	return slices.DeleteFunc(slices.Clone(s.reportedKeys(r.Name)), func(key storage.BacklogEntry) bool {
		return float64(key.Messages) < hotShare*float64(r.backlog())
	})
}

// waitForKeys extends the estimate to that of the slowest hot key: its messages go in order, so it
// gains nothing when the others are done. A key without a known pace leaves no estimate.
func (t *Trend) waitForKeys(hot, before []storage.BacklogEntry, passed time.Duration) {
	atRoutePace := float64(t.SecondsLeft)
	for _, key := range hot {
		i := slices.IndexFunc(before, func(e storage.BacklogEntry) bool { return e.Name == key.Name })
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

// counted reports whether the route's backlog has all its parts. If a count is capped, messages that only change
// their state would seem to appear or disappear.
func (s *Status) counted(r *RouteStatus) bool { return s.Knows(FigureParked) && !r.backlogCapped() }

func (r *RouteStatus) hasBacklog(now time.Time) bool {
	return r.backlog() > 0 && Age(r.OldestWaiting(), now) >= backlogAge
}

// isWorkedOn reports whether the route has a backlog that may change within seconds. Messages that wait for a
// later attempt or for an operator are no reason to look twice.
func (r *RouteStatus) isWorkedOn(now time.Time) bool {
	if !r.hasBacklog(now) || !r.sends() {
		return false
	}
	oldest := max(Age(r.OldestPending, now), Age(r.OldestDue, now), Age(r.parked(outbox.StateRetrying).QueuedAt, now))
	blockedMove := r.parked(outbox.StateBlocked).Count > 0 && (r.held() == 0 || r.rate() > 0)
	return oldest >= backlogAge || blockedMove
}

// sends reports whether relays serve the route, and know of nothing that stops them.
func (r *RouteStatus) sends() bool {
	stopped := slices.ContainsFunc(r.Troubles, func(t storage.Trouble) bool { return t.Stops() })
	stalled := slices.ContainsFunc(r.Traffic, func(t RelayTraffic) bool { return t.Stalled != "" })
	return !r.Paused && !r.Orphaned && !stopped && !stalled
}

func (r *RouteStatus) trendSince(before *RouteStatus, passed time.Duration) *Trend {
	change := float64(r.backlog() - before.backlog())
	if r.PendingEstimated > 0 && before.PendingEstimated > 0 && r.mostlyUnread(before) {
		// Two samples may differ by more than the backlog has changed. The unread numbers are exact.
		share := float64(r.PendingEstimated) / float64(max(r.unread(), 1))
		change += share*float64(r.unread()-before.unread()) - float64(r.PendingEstimated-before.PendingEstimated)
	}
	// Messages also leave the backlog unsent, and an estimate can be too high.
	ended := float64(max(r.ended()-before.ended(), 0))
	sent := r.mayHaveSent(before)
	if !sent && r.PendingEstimated+before.PendingEstimated > 0 {
		change = max(change, -ended)
	}
	traffic := r.rate() * passed.Seconds()
	inFlight := min(traffic/2, 1) // of a trickle, either look may have met one message
	if math.Abs(change) <= steadyShare*traffic+inFlight {
		return &Trend{}
	}
	t := &Trend{PerSecond: math.Round(change/passed.Seconds()*100) / 100}
	shrinksBySending := r.sends() && sent && change+ended < 0
	oldestMoves := r.OldestPending.After(before.OldestPending) || !r.standsStill(before)
	heldBefore := max(before.held(), before.parked(outbox.StateBlocked).Count) // a first error adds all blocked ones
	mostIsHeld := 2*r.held() > r.backlog() && r.held() >= heldBefore
	if shrinksBySending && oldestMoves && !mostIsHeld {
		t.SecondsLeft = roughly(float64(r.backlog()) / -t.PerSecond)
	}
	return t
}

// ended returns how many parked messages are not part of the backlog.
func (r *RouteStatus) ended() (n int64) {
	for _, c := range r.Parked {
		if c.State != outbox.StateRetrying && c.State != outbox.StateBlocked {
			n += c.Count - c.Due
		}
	}
	return n
}

// held returns how much of the backlog waits for a later attempt or for an operator. If some messages are
// retrying, that includes all blocked ones, because the counts do not say what each of them waits for.
func (r *RouteStatus) held() int64 {
	retrying := r.rejected() + r.parked(outbox.StateRetrying).Snoozed
	if retrying == 0 {
		return r.Held.Messages
	}
	return retrying + r.parked(outbox.StateBlocked).Count
}

// mayHaveSent is false if each relay of the route reports that it has sent nothing since the earlier look.
func (r *RouteStatus) mayHaveSent(before *RouteStatus) bool {
	if len(r.Traffic) == 0 || r.rate() > 0 {
		return true
	}
	sent := map[string]uint64{}
	for _, t := range before.Traffic {
		sent[t.Relay] = t.Sent
	}
	reports := map[string]bool{}
	for _, t := range r.Traffic {
		if t.Sent > sent[t.Relay] {
			return true
		}
		reports[t.Relay] = true
	}
	return slices.ContainsFunc(r.Shards, func(s ShardStatus) bool { return s.Owner != "" && !reports[s.Owner] }) // it has not reported yet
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
