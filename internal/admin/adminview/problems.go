package adminview

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// Problem is one thing for people to fix. Programs get the findings, one for each route or topic.
type Problem struct {
	// Finding is the first of the problem's findings. It is Bad if any of them is.
	admin.Finding
	// Parts has the finding of each route or topic, if several share the problem.
	Parts []admin.Finding
	// NoRelay means that no relay runs at all. Since is then when the last one was seen.
	NoRelay bool
	// Overdue has the findings about the timers and schedules that this problem holds up.
	Overdue []admin.Finding

	status *admin.Status // may be nil
}

// Single returns one finding of a Status as a Problem.
func Single(s *admin.Status, f admin.Finding) Problem { return Problem{Finding: f, status: s} }

// traits says how people see the findings of one kind.
type traits struct {
	depth    int    // orders the kinds from cause to effect
	obstacle string // the state of a route whose new messages wait because of the finding
	shared   string // follows the number of routes that have the finding
}

// kinds has each kind of admin and storefindings.
var kinds = map[admin.Kind]traits{
	admin.KindLog: {}, admin.KindDisk: {}, admin.KindUnknown: {}, admin.KindDuplicate: {}, admin.KindInbox: {}, admin.KindUndecided: {},
	"dropped": {}, "expired": {}, "printed": {}, "unchecked": {}, "unrecorded": {},
	"adopted": {}, "captured": {}, "hidden": {}, kindReadOnly: {}, "slot": {}, "snapshot": {},
	admin.KindLocked:        {obstacle: "stalled"},
	admin.KindOrphaned:      {depth: 1, obstacle: "no relay", shared: "have no running relay or worker"},
	admin.KindPaused:        {depth: 2, obstacle: "paused", shared: "are paused"},
	admin.KindStopped:       {depth: 2, obstacle: "stalled", shared: "are stalled by database errors"},
	admin.KindAway:          {depth: 2, obstacle: "cannot send", shared: "cannot send, because a destination is unavailable"},
	admin.KindMixed:         {depth: 3},
	admin.KindNoFunction:    {depth: 3, shared: "have no function for the type of some messages"},
	admin.KindGivenUp:       {depth: 4, shared: "have given messages up"},
	admin.KindFailed:        {depth: 4, shared: "have failed messages"},
	admin.KindRetrying:      {depth: 4, shared: "have messages that wait for another attempt"},
	admin.KindTimersBroken:  {depth: 4},
	admin.KindStuck:         {depth: 5, obstacle: "late", shared: "have late messages"},
	admin.KindFairness:      {depth: 5},
	admin.KindTimersOverdue: {depth: 5},
	admin.KindUnrouted:      {depth: 6},

	admin.KindSchedulesMixed:   {depth: 3},
	admin.KindSchedulesFailing: {depth: 4},
	admin.KindSchedulesOverdue: {depth: 5},
}

// Obstacle returns the state of a route with such a finding, such as "stalled". It is empty if new messages do not wait.
func Obstacle(kind admin.Kind) string { return kinds[kind].obstacle }

// Problems turns the findings of a Status into what people read: causes before their effects, and
// each cause once. groups are the failures by cause. They may be empty.
func Problems(s *admin.Status, findings []admin.Finding, groups admin.Groups) []Problem {
	findings = withoutEchoes(findings)
	sortByCause(findings)
	all := make([]Problem, len(findings))
	for i, f := range findings {
		all[i] = Single(s, f)
		all[i].sharpen(groups)
	}
	all = fold(all, 2, (*Problem).sharedCause)
	all = fold(all, mostParts+1, (*Problem).sharedKind)
	return foldOverdue(foldOverdue(all, admin.KindTimersOverdue), admin.KindSchedulesOverdue)
}

func sortByCause(findings []admin.Finding) {
	troubled := map[string]bool{}
	for _, f := range findings {
		troubled[f.Route] = troubled[f.Route] || f.Bad
	}
	rank := func(f admin.Finding) int {
		depth := kinds[f.Kind].depth
		// A route's other problems cannot end while it is stalled. So that comes first, also as a note.
		stallsTroubledRoute := (depth == 1 || depth == 2) && troubled[f.Route]
		if (Problem{Finding: f}).Level() == Error || stallsTroubledRoute {
			return depth
		}
		if f.CatchingUp {
			return len(kinds)
		}
		return len(kinds) + 1 + depth
	}
	slices.SortStableFunc(findings, func(a, b admin.Finding) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), a.Since.Compare(b.Since))
	})
}

// withoutEchoes leaves out the errors of retrying messages on a route where nobody attempts them. The
// finding that says why counts these messages, and becomes as bad.
func withoutEchoes(findings []admin.Finding) (rest []admin.Finding) {
	idle := map[string]int{}
	for _, f := range findings {
		if f.Kind == admin.KindPaused || f.Kind == admin.KindOrphaned {
			idle[f.Route] = len(rest)
		}
		if f.Kind != admin.KindRetrying {
			rest = append(rest, f)
		}
	}
	for _, f := range findings {
		if f.Kind != admin.KindRetrying {
			continue
		}
		i, isIdle := idle[f.Route]
		if isIdle && (f.Bad || f.Error != "") {
			rest[i].Bad = rest[i].Bad || f.Bad
		} else {
			rest = append(rest, f)
		}
	}
	return rest
}

// fold joins the problems with the same key, if there are at least so many. An empty key joins none.
func fold(problems []Problem, least int, keyOf func(*Problem) string) (all []Problem) {
	counts := map[string]int{}
	for i := range problems {
		counts[keyOf(&problems[i])]++
	}
	first := map[string]int{}
	for _, p := range problems {
		key := keyOf(&p)
		if i, known := first[key]; known {
			all[i].add(p)
			continue
		}
		if key != "" && counts[key] >= least {
			first[key] = len(all)
		}
		all = append(all, p)
	}
	return all
}

// sharedCause returns what several findings have in common if they have one cause.
func (p *Problem) sharedCause() string {
	switch {
	case p.NoRelay:
		return "no relay"
	case p.Kind == admin.KindUnrouted:
		return "unrouted"
	case p.Error != "" && (p.Kind == admin.KindAway || p.Kind == admin.KindStopped):
		return string(p.Kind) + " " + p.Error
	}
	return ""
}

// sharedKind returns what the problems of many routes have in common, so that they do not fill the screen.
func (p *Problem) sharedKind() string {
	if p.Route == "" || p.NoRelay || p.Kind == admin.KindUnrouted {
		return ""
	}
	return string(p.Kind) + " " + string(p.Level())
}

func (p *Problem) add(other Problem) {
	p.Parts = append(p.findings(), other.findings()...)
	p.Bad = p.Bad || other.Bad
	if !p.NoRelay && other.Since.Before(p.Since) {
		p.Since = other.Since
	}
}

func (p Problem) findings() []admin.Finding {
	if p.Parts == nil {
		return []admin.Finding{p.Finding}
	}
	return p.Parts
}

// Routes returns the number of routes that have the problem.
func (p Problem) Routes() int {
	names := map[string]bool{}
	for _, f := range p.findings() {
		names[f.Route] = true
	}
	return len(names)
}

// sharpen gives the problem its true start, and not the age of its oldest message. Of several errors
// it quotes the most frequent one.
func (p *Problem) sharpen(groups admin.Groups) {
	s := p.status
	switch r := s.Route(p.Route); {
	case r == nil:
	case p.Kind == admin.KindOrphaned:
		p.NoRelay, p.Since = len(s.Relays) == 0, time.Time{}
		for _, shard := range r.Shards { // only the lease of a killed relay keeps its end
			if shard.LeaseUntil.After(p.Since) {
				p.Since = shard.LeaseUntil
			}
		}
		if p.NoRelay && !s.RelaySeen.IsZero() {
			p.Since = s.RelaySeen
		}
	case p.Kind == admin.KindFailed:
		if first := p.quoteLargest(groups, outbox.StateFailed); !first.IsZero() && !groups.Partial {
			p.Since = first
		}
	case p.Kind == admin.KindRetrying && p.Error != "": // each attempt changes a message's time, so the start is not known
		p.quoteLargest(groups, outbox.StateRetrying)
	}
}

// quoteLargest replaces the latest error by what those of the largest group have in common. It returns when
// the first message got the state.
func (p *Problem) quoteLargest(all admin.Groups, state outbox.State) (first time.Time) {
	groups := slices.DeleteFunc(slices.Clone(all.Groups), func(g admin.Group) bool {
		return g.Route != p.Route || g.State != state || g.Queued || g.Reason.IsSnooze(g.Class) != (p.Reason == waits.Snoozed)
	})
	if len(groups) == 0 {
		return time.Time{}
	}
	groups = byCause(groups)
	if largest := groups[0]; largest.Error != "" {
		d := descriptionOf(p.Finding)
		d.Error, d.ErrorLabel = cmp.Or(largest.Common, largest.Error), phrase.PlainError
		ofCauses := " of " + phrase.Count(len(groups), "cause") + ", with " + phrase.Count(largest.Count, "message")
		switch {
		case all.Partial:
			d.ErrorLabel = "The most frequent error in a sample"
		case len(groups) > 1 && largest.Count == groups[1].Count:
			d.ErrorLabel = "One" + ofCauses
		case len(groups) > 1:
			d.ErrorLabel = "The most frequent" + ofCauses
		}
		p.Text, p.Finding.ErrorLabel, p.Error, p.Reason = d.String(), d.ErrorLabel, d.Error, largest.Reason
	}
	return slices.MinFunc(groups, func(a, b admin.Group) int { return a.First.Compare(b.First) }).First
}

// byCause joins the groups that differ only in their fate. The largest comes first.
func byCause(groups []admin.Group) (joined []admin.Group) {
	for _, g := range groups {
		i := slices.IndexFunc(joined, func(other admin.Group) bool { return g.Dropped != "" && other.Cause == g.Cause })
		if i < 0 {
			joined = append(joined, g)
			continue
		}
		joined[i].Count += g.Count
		if g.First.Before(joined[i].First) {
			joined[i].First = g.First
		}
	}
	slices.SortStableFunc(joined, func(a, b admin.Group) int { return cmp.Compare(b.Count, a.Count) })
	return joined
}

// kindReadOnly is storefindings.KindReadOnly, which this package may not import.
const kindReadOnly admin.Kind = "read_only"

// foldOverdue reports overdue timers or schedules as an effect of the problem that causes them, if there is one.
func foldOverdue(all []Problem, kind admin.Kind) []Problem {
	effect := slices.IndexFunc(all, func(p Problem) bool { return p.Kind == kind && !p.CatchingUp })
	cause := slices.IndexFunc(all, Problem.stopsTimers)
	if effect < 0 || cause < 0 {
		return all
	}
	folded := all[cause]
	folded.Bad, folded.Overdue = true, append(folded.Overdue, all[effect].Finding)
	all[min(cause, effect)] = folded
	later := max(cause, effect)
	return slices.Delete(all, later, later+1)
}

// stopsTimers reports whether no timer can fire, and no schedule can run, while the problem lasts.
func (p Problem) stopsTimers() bool {
	if p.NoRelay {
		return true
	}
	stopsWrites := p.Kind == admin.KindDisk || p.Kind == admin.KindLocked || p.Kind == kindReadOnly
	return stopsWrites && p.Bad && p.Route == ""
}
