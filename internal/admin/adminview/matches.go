package adminview

import (
	"context"
	"errors"
	"math"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// These bound the cost of OtherMatches. Each search for a state reads at most matchPages pages.
const (
	matchPages = 3
	matchLimit = 1000   // messages on a page
	matchLook  = 40_000 // see admin.Query.Look
	// mostMatches is how many suggestions a reader can take in.
	mostMatches = 8
)

// Match counts the messages of one route and state. Route is empty for those that no route has.
type Match struct {
	Route   string
	State   outbox.State
	Count   int64
	AtLeast bool

	sample       admin.Item
	onOtherRoute bool // the filter names a route, but not this one
}

// String returns a text such as "at least 1,000 pending on route orders".
func (m Match) String() string {
	text := phrase.Number(m.Count) + " " + string(m.State)
	if m.State == admin.Timer {
		text = phrase.Count(m.Count, "timer")
	}
	if m.AtLeast {
		text = "at least " + text
	}
	if m.Route != "" {
		text += " on route " + phrase.Escape(m.Route, "")
	}
	return text
}

// Filter returns f with the route and the state of the match.
func (m Match) Filter(f admin.Filter) admin.Filter {
	f.Route, f.States = m.Route, []outbox.State{m.State}
	return f
}

// Allows reports whether it makes sense to suggest the action for these messages.
func (m Match) Allows(action admin.Action) bool {
	switch {
	case !Accepts(action, m.State), m.sample.Expires.Equal(stored.ErasedExpires):
		return false
	case m.onOtherRoute && m.State != outbox.StateFailed: // the operator has left that route out on purpose
		return false
	case action == admin.Retry:
		return m.State != outbox.StatePending && !m.sample.ChangedAt.IsZero()
	case action == admin.Release:
		return m.sample.Holds
	case action == admin.Replay:
		return m.Route != ""
	}
	return true
}

// OtherMatches explains a filter that matched nothing. It finds the messages that match it apart from its
// states and its route, those on its route first. The search is bounded, so it may miss some.
func OtherMatches(ctx context.Context, a *admin.Admin, f admin.Filter) ([]Match, error) {
	all, err := matchesInAnyState(ctx, a, f)
	if route := f.Route; route != "" && err == nil {
		var layout admin.Layout
		if layout, err = a.Layout(ctx); err != nil {
			return nil, err
		}
		route, f.Route = layout.Current(route), ""
		var anywhere []Match
		anywhere, err = matchesInAnyState(ctx, a, f)
		for _, m := range anywhere {
			if m.Route != route {
				m.onOtherRoute = true
				all = append(all, m)
			}
		}
	}
	return all[:min(len(all), mostMatches)], err
}

func matchesInAnyState(ctx context.Context, a *admin.Admin, f admin.Filter) (all []Match, err error) {
	// Unrouted messages need an operator, so they come before those that are done.
	states := slices.Insert(slices.Clone(admin.States), slices.Index(admin.States, outbox.StateExpired), admin.NoRoute)
	searches := slices.Collect(slices.Chunk(states, 1)) // or sent messages would use up the limits
	if len(f.IDs)+len(f.Places) > 0 {
		searches = [][]outbox.State{states} // each search for an id may read all message tables
	}
	for _, search := range searches {
		f.States = search
		found, err := countMatches(ctx, a, f)
		if err != nil && !errors.Is(err, admin.ErrNotFound) { // the IDs may be those of timers
			return nil, err
		}
		all = append(all, found...)
	}
	found, err := TimerMatches(ctx, a, f)
	return append(all, found...), err
}

// countMatches counts by route and state. If a page ends within a route, the next one begins after that route.
func countMatches(ctx context.Context, a *admin.Admin, f admin.Filter) (all []Match, err error) {
	query := admin.Query{Filter: f, Limit: matchLimit, Look: matchLook}
	for range matchPages {
		page, err := a.List(ctx, query)
		if err != nil {
			return nil, err
		}
		for _, m := range page.Messages {
			i := slices.IndexFunc(all, func(known Match) bool { return known.Route == m.Route && known.State == m.State })
			if i < 0 {
				i = len(all)
				all = append(all, Match{Route: m.Route, State: m.State, AtLeast: page.Next != nil && page.Next.Route == m.Route, sample: m})
			}
			all[i].Count++
		}
		if page.Next == nil {
			break
		}
		query.After = &admin.Ref{Route: page.Next.Route, Place: admin.Place{Shard: math.MaxInt}}
	}
	return all, nil
}
