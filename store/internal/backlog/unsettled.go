package backlog

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/relay"
)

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
		keepOlder(&s.oldestAny, oldest)
		if takes := s.takes[shard]; takes == nil || takes(topic) {
			s.own += n
			keepOlder(&s.oldest, oldest)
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
	var topics []string
	var takes func(string) bool
	for _, s := range r.Shards {
		if !slices.Equal(topics, s.Topics) {
			topics = s.Topics
			takes, _ = relay.Matcher(topics)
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
	keepOlder(&s.route.OldestPending, s.oldest)
}

// keepOlder sets at to the earlier of both times. A zero time counts as none.
func keepOlder(at *time.Time, other time.Time) {
	if !other.IsZero() && (at.IsZero() || other.Before(*at)) {
		*at = other
	}
}
