package admintext

import (
	"slices"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/text/phrase"
)

// kindReadOnly is storetext.KindReadOnly, which this package may not import.
const kindReadOnly admin.Kind = "read_only"

// foldTimers reports overdue timers as an effect of the problem that causes them, if there is one.
func foldTimers(all []Problem) []Problem {
	effect := slices.IndexFunc(all, func(p Problem) bool { return p.Kind == admin.KindTimersOverdue && !p.CatchingUp })
	cause := slices.IndexFunc(all, Problem.stopsTimers)
	if effect < 0 || cause < 0 {
		return all
	}
	folded := all[cause]
	folded.Bad, folded.OverdueTimers = true, new(all[effect].Finding)
	all[min(cause, effect)] = folded
	later := max(cause, effect)
	return slices.Delete(all, later, later+1)
}

// stopsTimers reports whether no timer can fire while the problem lasts.
func (p Problem) stopsTimers() bool {
	if p.NoRelay {
		return true
	}
	stopsWrites := p.Kind == admin.KindDisk || p.Kind == admin.KindLocked || p.Kind == kindReadOnly
	return stopsWrites && p.Bad && p.Route == ""
}

// WaitingTimers returns the number of waiting and overdue timers in words. It is empty if there are none,
// or if that is not known.
func WaitingTimers(s *admin.Status) string {
	t := &s.Timers
	if t.Waiting == 0 {
		return ""
	}
	text := phrase.Count(t.Waiting, "timer") + " waiting"
	if t.Overdue > 0 {
		text += ", " + phrase.Number(t.Overdue) + " overdue"
	}
	if t.AtLeast {
		return "at least " + text
	}
	return text
}
