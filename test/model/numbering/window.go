package numbering

import "slices"

// window says which arrivals a list skips. A survey builds the next one in stages.
type window struct {
	stage, origin uint8
	skipped       [messages]bool // by arrival
}

// The stages of a survey.
const (
	readCounter = iota
	seeUnused
	readUncommitted
	readCommitted
)

func (a actor) skips(arrival uint8) bool {
	return a.window.skipped[arrival] && (a.window.origin == a.on || a.mistake == windowAnywhere)
}

// surveyStep is survey of store/mysqlstore.
func (a actor) surveyStep(db server) {
	if !a.surveys || a.survey.stage != readCounter && a.survey.origin != a.on {
		return
	}
	next := a.survey
	next.stage, next.origin = next.stage+1, a.on
	for at, m := range db.arrivals.items() {
		var found bool
		switch a.survey.stage {
		case readCounter:
			next.skipped[at] = true
		case seeUnused:
			if db.fates[m] == drawn && a.mistake != surveyDuringInsert {
				return
			}
		case readUncommitted:
			deleting := slices.ContainsFunc(a.state.sequencers[:], func(n sequencer) bool { return n.locked && n.on == a.on && slices.Contains(n.batch[:], m) })
			found = (db.fates[m] == open || db.fates[m] == waiting && !deleting) && a.mistake != noDirtySurvey
		case readCommitted:
			found = db.fates[m] == waiting && a.mistake != onlyDirtySurvey
		}
		next.skipped[at] = next.skipped[at] && (!found || a.skips(uint8(at)))
	}
	a.may([]string{"reads AUTO_INCREMENT", "sees the table unused", "reads uncommitted rows", "reads committed rows"}[a.survey.stage], func(s *step, _ *server) {
		if s.survey = next; next.stage > readCommitted {
			s.window, s.survey = next, window{}
		}
	})
}
