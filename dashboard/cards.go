package dashboard

import (
	"context"
	"slices"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/adminview"
	"github.com/postrider/postrider/internal/text/phrase"
)

const (
	// cardCounts is about how many failures the overview reads to find their largest cause.
	cardCounts = 10_000
	// cardRoutes is how many routes a card lists.
	cardRoutes = 5
)

// card is a problem as the overview shows it. Several routes may share it.
type card struct {
	adminview.Problem
	// Shown are the first of its Parts, and More is the number of the others.
	Shown []part
	More  int
	Steps []phrase.Step
}

// MayBeOlder reports whether Since is only when a running relay first saw the problem.
func (c card) MayBeOlder() bool { return c.Kind == admin.KindAway || c.Kind == admin.KindStopped }

type part struct {
	admin.Finding
	Facts string
}

// Cards returns the problems, causes before their effects.
func (v *view) Cards() (cards []card) {
	s := v.Status().Value
	var groups admin.Groups
	if slices.ContainsFunc(s.Problems, func(p problem) bool { return p.Kind == admin.KindFailed || p.Kind == admin.KindRetrying }) {
		groups = load(v, "largest causes", func(ctx context.Context, _ func(admin.Groups)) (admin.Groups, error) {
			return v.d.admin.Groups(ctx, admin.Filter{}, func(g admin.Groups) bool { return g.Messages < cardCounts })
		}).Value
	}
	for _, p := range s.folded(groups) {
		cards = append(cards, v.d.card(p))
	}
	return cards
}

func (s state) folded(groups admin.Groups) []adminview.Problem {
	findings := make([]admin.Finding, len(s.Problems))
	for i := range s.Problems {
		findings[i] = s.Problems[i].Finding
	}
	return adminview.Problems(s.Status, findings, groups)
}

// CardCount returns how many problems the overview shows.
func (s state) CardCount() int { return len(s.folded(admin.Groups{})) }

func (d *Dashboard) card(p adminview.Problem) card {
	shown, more := p.ShownParts()
	c := card{Problem: p, More: more, Steps: p.Steps(d.steps)}
	for _, f := range shown {
		c.Shown = append(c.Shown, part{f, p.Part(f)})
	}
	return c
}

// Waiting says how many messages the route would try to send if nothing stopped it.
func (r *route) Waiting() string { return adminview.Waiting(r.RouteStatus) }

// delay says that messages of an action wait, because their route stands still.
type delay struct {
	problem
	Messages int64
}

// Delays returns what keeps the messages of an action from being sent.
func (v *view) Delays(a action) (all []delay) {
	if a.Action == admin.Discard || a.State != ready && a.State != running && a.State != done { // the count may still change routes
		return nil
	}
	for _, on := range a.routes {
		if r := v.Status().Value.ByName(on.name); r != nil {
			if p := r.Obstacle(); p != nil && p.Kind != admin.KindStuck {
				all = append(all, delay{*p, on.messages})
			}
		}
	}
	return all
}
