package dashboard

import (
	"cmp"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// route is a route with what the pages say about it.
type route struct {
	*admin.RouteStatus
	Problems []problem
}

// ByName returns a route, or nil.
func (s state) ByName(name string) *route {
	if s.Status == nil {
		return nil
	}
	if r := s.Route(name); r != nil {
		return s.withProblems(r)
	}
	return nil
}

func (s state) withProblems(status *admin.RouteStatus) *route {
	r := &route{RouteStatus: status}
	for i := range s.Problems {
		if s.Problems[i].Route == r.Name {
			r.Problems = append(r.Problems, s.Problems[i])
		}
	}
	return r
}

// Worst returns at most n routes whose names contain a text. Those with problems come first.
func (s state) Worst(n int, part string) []*route {
	var troubled, others []*route
	for i := range s.Routes {
		if !strings.Contains(s.Routes[i].Name, part) {
			continue
		}
		if r := s.withProblems(&s.Routes[i]); r.Problems != nil {
			troubled = append(troubled, r)
		} else {
			others = append(others, r)
		}
	}
	slices.SortStableFunc(troubled, func(a, b *route) int { return cmp.Compare(a.Level(), b.Level()) })
	return append(troubled, others...)[:min(n, len(troubled)+len(others))]
}

// Level is "bad", "warn" or "good".
func (r *route) Level() string {
	if r.Problems == nil {
		return "good"
	}
	return r.Problems[0].Level()
}

// Obstacle returns the problem that makes the route's new messages wait, or nil.
func (r *route) Obstacle() *problem {
	for i := range r.Problems {
		if adminview.Obstacle(r.Problems[i].Kind) != "" {
			return &r.Problems[i]
		}
	}
	return nil
}

// Word says how the route is doing.
func (r *route) Word() string {
	switch obstacle := r.Obstacle(); {
	case obstacle != nil && obstacle.CatchingUp:
		return "catching up"
	case obstacle != nil:
		return adminview.Obstacle(obstacle.Kind)
	case len(r.Problems) == 1 && r.Problems[0].Kind == admin.KindFairness:
		return "at its limit"
	case r.Level() == "bad":
		return "has errors"
	case r.Problems != nil:
		return "has warnings"
	}
	return "healthy"
}

// CanResume is false for a route that postrider adopt has paused.
func (r *route) CanResume() bool { return r.PausedBy != admin.PausedByAdopt }

// To is the route's destination. It is empty if it is not known.
func (r *route) To() string {
	if len(r.Traffic) == 0 || len(r.Destinations) > 0 {
		return strings.Join(r.Destinations, ", ")
	}
	return r.Traffic[0].To
}

// Rate returns how many messages a second are sent on a route, or on all if name is empty.
func (s state) Rate(name string) string {
	sum, known := 0.0, false
	for r := range s.routes(name) {
		for _, t := range r.Traffic {
			sum, known = sum+t.Rate, true
		}
	}
	if !known {
		return "–"
	}
	return rate(sum)
}

// Count returns how many messages have a state on a route, or on all if name is empty.
func (s state) Count(name string, of outbox.State) string {
	sum, about, more := int64(0), "", ""
	for r := range s.routes(name) {
		n, atLeast := r.Count(of)
		if of == outbox.StatePending {
			if n, atLeast = r.Pending, r.PendingAtLeast; r.PendingEstimated > 0 {
				about = "≈ "
			}
		}
		if sum += n; atLeast {
			more = "+"
		}
	}
	if of != outbox.StatePending && !s.Knows(admin.FigureParked) {
		return "?"
	}
	return about + count(sum) + more
}

// Backlog returns how many messages are unsent on a route, or on all if name is empty.
func (s state) Backlog(name string) string {
	text := atLeast(s.backlog(name))
	for r := range s.routes(name) {
		if r.PendingEstimated > 0 {
			return "≈ " + text
		}
	}
	return text
}

func (s state) backlog(name string) (sum int64, more bool) {
	for r := range s.routes(name) {
		sum, more = sum+r.Backlog, more || r.BacklogAtLeast
	}
	return sum, more
}

// Oldest returns how long the oldest message has waited on a route, or on any if name is empty.
func (s state) Oldest(name string) string {
	if !s.Knows(admin.FigureOldestPending) {
		return "?"
	}
	if age := s.oldest(name); age > 0 {
		return duration(age)
	}
	return "–"
}

func (s state) oldest(name string) (age time.Duration) {
	for r := range s.routes(name) {
		age = max(age, admin.Age(r.OldestWaiting(), s.At))
	}
	return age
}

func (s state) routes(name string) iter.Seq[*admin.RouteStatus] {
	return func(yield func(*admin.RouteStatus) bool) {
		for i := range s.Routes {
			if r := &s.Routes[i]; (name == "" || name == r.Name || slices.Contains(r.EarlierNames, name)) && !yield(r) {
				return
			}
		}
	}
}

// Shares says on how many shards of each route a relay works. It names the first routes only.
func (s state) Shares(relay string) string {
	var all []string
	for r := range s.routes("") {
		n := 0
		for _, shard := range r.Shards {
			if shard.Owner == relay {
				n++
			}
		}
		if n > 0 {
			all = append(all, fmt.Sprintf("%d of %s of %s", n, plural("shard", s.Shards), r.Name))
		}
	}
	if more := len(all) - cardRoutes; more > 0 {
		all = append(all[:cardRoutes], "and "+plural("other route", more))
	}
	return cmp.Or(strings.Join(all, ", "), "no shards")
}

// Policy says what happens to a message that the broker refuses, as far as that is known.
func (r *route) Policy() string {
	var all []string
	for _, t := range r.Traffic {
		text := "A message fails after " + plural("attempt", t.MaxAttempts) + "."
		if t.MaxAttempts > 1 {
			text += " The backoff starts at " + seconds(t.FirstWait) + ", and is at most " + seconds(t.LongestWait) + "."
		}
		if t.RetriesLong {
			text += " If its failure would block its key, it gets " + plural("attempt", defaults.BlockingMaxAttempts) +
				", with waits of up to " + seconds(defaults.BlockingRetryMax.Seconds()) + "."
		}
		if !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	if len(all) > 1 {
		all = []string{"The relays of this route have different retry settings."}
	}
	switch r.OnFailure {
	case "hold":
		all = append(all, "A failed message blocks its key (on_failure: hold).")
	case "release":
		all = append(all, "A failed message does not block its key (on_failure: release).")
	}
	return strings.Join(all, " ")
}

// backlogRows is how many keys, and how many tenants, a page shows for each route.
const backlogRows = 5

// Backlogs returns the largest backlogs. route and key narrow them, unless they are empty.
func (v *view) Backlogs(route, key string) []storage.Backlog {
	s := v.Status().Value.Status
	if s == nil {
		return nil
	}
	return adminview.Backlogs(s, route, key, backlogRows)
}

// unsentLink returns the address of a route's backlog, or that of all routes. pairs are further filters.
func unsentLink(route string, pairs ...any) string {
	return address("messages", url.Values{"route": {route}, "state": backlogStates}, pairs...)
}

// TenantLink returns the address of a tenant's backlog. It is empty if no filter selects exactly that.
func (v *view) TenantLink(b storage.Backlog, tenant string) string {
	header := b.TenantHeader + "=" + tenant
	hidden := len(v.Hides()) > 0
	if hidden || tenant == "" || b.TenantHeader == "" || clean.Trim(header) != header {
		return ""
	}
	return unsentLink(b.Route, "header", header)
}
