package dashboard

import (
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/outbox"
)

const (
	// sampleEvery is how often Run takes a sample. Open pages add more, at most one in minSample.
	sampleEvery = 30 * time.Second
	minSample   = 5 * time.Second
	// maxSample is the longest time that a sample covers. A longer one is a gap in the charts.
	maxSample = 3 * sampleEvery
	// keepSamples is the time that the charts show.
	keepSamples = time.Hour
)

// sample describes all routes together, since the previous sample.
type sample struct {
	At       time.Time `json:"at"`
	Enqueued float64   `json:"enqueued_per_second"` // rolled-back messages count, too
	Sent     float64   `json:"sent_per_second"`
	Oldest   float64   `json:"oldest_seconds"`
	// Backlog is the sum of all routes, at the time of the sample.
	Backlog        int64 `json:"backlog"`
	BacklogAtLeast bool  `json:"backlog_at_least,omitempty"`
}

// samples are the samples of the last hour. They are only in memory.
type samples struct {
	mu   sync.Mutex
	all  []sample
	last *admin.Status
}

func (s *samples) add(now *admin.Status) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.last
	if before != nil && now.At.Sub(before.At).Abs() < minSample || !now.Knows(admin.FigureOldestPending) {
		return
	}
	s.last = now
	s.all = slices.DeleteFunc(s.all, func(old sample) bool { return now.At.Sub(old.At) > keepSamples || old.At.After(now.At) })
	if before == nil {
		return
	}
	passed := now.At.Sub(before.At)
	if passed <= 0 || passed > maxSample {
		return
	}
	next := sample{
		At: now.At, Enqueued: float64(enqueued(before, now)) / passed.Seconds(), Sent: sentRate(before, now),
		Oldest: state{Status: now}.oldest("").Seconds(),
	}
	next.Backlog, next.BacklogAtLeast = state{Status: now}.backlog("")
	// A capped count falls when messages move into the capped state. That must not look like progress.
	noneLeft := next.Sent == 0 && givenUp(now) <= givenUp(before)
	if next.BacklogAtLeast && noneLeft && len(s.all) > 0 {
		next.Backlog = max(next.Backlog, s.all[len(s.all)-1].Backlog)
	}
	s.all = append(s.all, next)
}

// givenUp counts the messages that have left the backlog without being sent.
func givenUp(s *admin.Status) (sum int64) {
	for i := range s.Routes {
		for _, state := range []outbox.State{outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded} {
			n, _ := s.Routes[i].Count(state)
			sum += n
		}
	}
	return sum
}

func (s *samples) list() []sample {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]sample{}, s.all...)
}

// enqueued returns how many numbers the shards have given out between two times.
func enqueued(before, now *admin.Status) (n int64) {
	latest := now.Tails()
	for shard, tail := range before.Tails() {
		n += max(latest[shard]-tail, 0)
	}
	return n
}

// sentRate returns how many messages a second were sent between two times. A relay's own rate covers
// only its last seconds. So for a longer time the counters are compared.
func sentRate(before, now *admin.Status) (sum float64) {
	passed := now.At.Sub(before.At)
	for i := range now.Routes {
		for _, t := range now.Routes[i].Traffic {
			old := trafficOf(before.Route(now.Routes[i].Name), t.Relay)
			if passed < 2*minSample || old == nil || old.Sent > t.Sent {
				sum += t.Rate
				continue
			}
			// Reports come at other times than samples, and an idle relay seldom makes one.
			between := min(max(t.At.Sub(old.At), passed-minSample), passed+minSample)
			sum += float64(t.Sent-old.Sent) / between.Seconds()
		}
	}
	return sum
}

func trafficOf(r *admin.RouteStatus, relay string) *admin.RelayTraffic {
	for i := 0; r != nil && i < len(r.Traffic); i++ {
		if r.Traffic[i].Relay == relay {
			return &r.Traffic[i]
		}
	}
	return nil
}

// trendOver is about how far a trend looks back. So a route that hangs looks stuck after this time.
const trendOver = 15 * time.Second

// looks are the recent Statuses that trends are measured against, the oldest first.
type looks struct {
	mu  sync.Mutex
	all []*admin.Status
}

// setTrends gives a new Status its trends, and keeps it for later ones.
func (l *looks) setTrends(now *admin.Status) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// A look from the future means that the clock was set back.
	l.all = slices.DeleteFunc(l.all, func(old *admin.Status) bool { return now.At.Sub(old.At) > maxSample || old.At.Sub(now.At) > minSample })
	for len(l.all) > 1 && now.At.Sub(l.all[1].At) >= trendOver {
		l.all = slices.Delete(l.all, 0, 1)
	}
	now.SetTrends(l.all...)
	if len(l.all) == 0 || now.At.Sub(l.all[len(l.all)-1].At) >= minSample {
		l.all = append(l.all, now)
	}
}

// Course says what the route's backlog does. It is empty if the route has no Trend.
func (r *route) Course() string {
	if r.Trend == nil {
		return ""
	}
	return adminview.Trend(r.Trend)
}
