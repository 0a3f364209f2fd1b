// Package backlog counts the messages of a route's topics that the route has not read or settled yet. It
// chooses which numbers to look at, and the store reads their topics.
package backlog

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/text/topics"
)

const (
	// mostOfRoute is how many numbers are looked at for one route. If it has more, they are a sample.
	mostOfRoute = 1 << 15
	// mostOfAll is how many numbers are looked at for all routes together. But each route may have
	// fewestOfRoute.
	mostOfAll     = 8 * mostOfRoute
	fewestOfRoute = 1 << 10
	// windowSize is how many neighbours a sample takes at each place. They mostly share a page.
	windowSize = 8
)

// Window is a range of numbers of one shard. It includes First and Last.
type Window struct {
	Shard       int
	Route       int // tells the routes apart
	First, Last int64
}

func (w Window) size() int64 { return w.Last - w.First + 1 }

// Reader reads the committed messages in the windows. It calls found with the Shard and Route of their
// window, and says how many have the topic. It may add up windows, or name a topic more than once.
type Reader func(windows []Window, found func(shard, route int, topic string, n int64)) error

// tally is the state of one route's count.
type tally struct {
	takes               map[int]func(topic string) bool // by shard
	unread, looked, own int64
}

// Count corrects Pending of the routes. Before, it counts each unread number as a message. Call
// Count once, when the routes have all other figures. After an error they are unchanged.
func Count(routes []admin.RouteStatus, read Reader) error {
	tallies := make([]tally, len(routes))
	for i := range routes {
		tallies[i] = newTally(&routes[i])
	}
	most := mostOfEach(tallies)
	var all []Window
	for i := range tallies {
		t := &tallies[i]
		for _, s := range routes[i].Shards {
			if t.takes[s.Shard] == nil {
				continue
			}
			for _, w := range sample(Window{s.Shard, i, s.Position + 1, s.Tail}, (t.unread-1)/most+1) {
				all, t.looked = append(all, w), t.looked+w.size()
			}
		}
	}
	if all == nil {
		return nil
	}
	if err := read(all, func(shard, route int, topic string, n int64) {
		if t := &tallies[route]; t.takes[shard](topic) {
			t.own += n
		}
	}); err != nil {
		return err
	}
	for i, t := range tallies {
		t.correct(&routes[i])
	}
	return nil
}

// newTally leaves out the shards whose topics are not known. All their numbers go on counting.
func newTally(r *admin.RouteStatus) tally {
	t := tally{takes: map[int]func(string) bool{}}
	var patterns []string
	var takes func(string) bool
	for _, s := range r.Shards {
		if s.Tail <= s.Position {
			continue
		}
		if !slices.Equal(patterns, s.Topics) {
			patterns = s.Topics
			takes, _ = topics.Matcher(patterns)
		}
		if takes != nil {
			t.takes[s.Shard], t.unread = takes, t.unread+s.Tail-s.Position
		}
	}
	return t
}

// mostOfEach returns how many numbers each route may look at.
func mostOfEach(tallies []tally) int64 {
	most := int64(mostOfRoute)
	for ; most > fewestOfRoute; most /= 2 {
		var sum int64
		for _, t := range tallies {
			sum += min(t.unread, most)
		}
		if sum <= mostOfAll {
			break
		}
	}
	return most
}

// sample returns windows with one in every stride numbers. It divides the numbers into equal parts,
// and takes a window at a random place of each. So neither a burst of one topic nor a repeating pattern
// misleads it. The places depend only on the arguments: the same backlog gives the same estimate.
func sample(of Window, stride int64) (windows []Window) {
	if stride == 1 {
		return []Window{of}
	}
	size := stride * windowSize
	for part := of.First / size; part <= of.Last/size; part++ {
		first := part*size + rand.New(rand.NewPCG(uint64(part), uint64(of.Shard))).Int64N(stride)*windowSize
		if w := (Window{of.Shard, of.Route, max(first, of.First), min(first+windowSize-1, of.Last)}); w.First <= w.Last {
			windows = append(windows, w)
		}
	}
	return windows
}

func (t tally) correct(r *admin.RouteStatus) {
	if t.looked == 0 {
		return
	}
	own := t.own
	r.PendingEstimated -= t.unread
	if t.looked < t.unread {
		// A sample cannot prove that no message waits.
		own = max(int64(math.Round(float64(t.own)/float64(t.looked)*float64(t.unread))), 1)
		r.PendingEstimated += own
	}
	if r.Pending = max(r.Pending+own-t.unread, 0); r.Pending == 0 {
		r.OldestPending = time.Time{} // the store has taken a message of another topic for it
	}
}

// maxUnsettled is how many unsettled numbers are counted exactly, for all routes together. A sample
// of the rest may be as large again. But each route may have fewestOfRoute.
const maxUnsettled = 1 << 17

// AgeReader is a Reader that also reports when the oldest of the messages was enqueued.
type AgeReader func(windows []Window, found func(shard, route int, topic string, n int64, oldest time.Time)) error

// stratum is a part of a route's unsettled numbers that is sampled at one rate.
type stratum struct {
	route             *admin.RouteStatus
	takes             map[int]func(topic string) bool // by shard; nil if its topics are not known
	size, looked, own int64
	oldest, oldestAny time.Time // of the route's topics, and of all
}

// CountUnsettled counts the messages among the unsettled numbers. Such a number
// may have no committed message, or one of another topic. unsettled has these numbers by the index of
// their route. Before the call, Pending counts each as a message. CountUnsettled corrects Pending and
// OldestPending. Call it before Count. After an error the routes are unchanged.
func CountUnsettled(routes []admin.RouteStatus, unsettled map[int][]Window, read AgeReader) error {
	if len(unsettled) == 0 {
		return nil
	}
	budget := max(maxUnsettled/int64(len(unsettled)), fewestOfRoute)
	var strata []stratum
	var all []Window
	for i, ranges := range unsettled {
		takes := matchers(&routes[i])
		for _, part := range splitByLength(ranges, budget) {
			s := stratum{route: &routes[i], takes: takes}
			for _, w := range part {
				s.size += w.size()
			}
			for _, whole := range part {
				whole.Route = len(strata)
				for _, w := range sample(whole, (s.size-1)/budget+1) {
					all, s.looked = append(all, w), s.looked+w.size()
				}
			}
			strata = append(strata, s)
		}
	}
	if err := read(all, func(shard, i int, topic string, n int64, oldest time.Time) {
		s := &strata[i]
		KeepOlder(&s.oldestAny, oldest)
		if takes := s.takes[shard]; takes == nil || takes(topic) {
			s.own += n
			KeepOlder(&s.oldest, oldest)
		}
	}); err != nil {
		return err
	}
	for _, s := range strata {
		s.correct()
	}
	return nil
}

// matchers returns the topic matcher of each shard.
func matchers(r *admin.RouteStatus) map[int]func(string) bool {
	all := map[int]func(string) bool{}
	var patterns []string
	var takes func(string) bool
	for _, s := range r.Shards {
		if !slices.Equal(patterns, s.Topics) {
			patterns = s.Topics
			takes, _ = topics.Matcher(patterns)
		}
		all[s.Shard] = takes
	}
	return all
}

// splitByLength separates the shortest ranges that fit the budget from the rest. So a huge open
// transaction does not hide a small one that has committed.
func splitByLength(ranges []Window, budget int64) [2][]Window {
	ranges = slices.SortedStableFunc(slices.Values(ranges), func(a, b Window) int { return cmp.Compare(a.size(), b.size()) })
	n := 0
	for ; n < len(ranges) && ranges[n].size() <= budget; n++ {
		budget -= ranges[n].size()
	}
	return [2][]Window{ranges[:n], ranges[n:]}
}

func (s stratum) correct() {
	if s.looked < s.size {
		if s.own == 0 { // a sample cannot prove that no message waits
			s.own, s.oldest = 1, s.oldestAny
		} else {
			s.own = int64(math.Round(float64(s.own) / float64(s.looked) * float64(s.size)))
		}
		s.route.PendingEstimated += s.own
	}
	s.route.Pending += s.own - s.size
	KeepOlder(&s.route.OldestPending, s.oldest)
}

// KeepOlder sets at to the earlier of both times. A zero time counts as none.
func KeepOlder(at *time.Time, other time.Time) {
	if !other.IsZero() && (at.IsZero() || other.Before(*at)) {
		*at = other
	}
}
