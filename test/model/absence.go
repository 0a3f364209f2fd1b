package model

// This file is what keeps a statement from seeing a row that is there: a policy
// that hides the rows of some topics, and a subscription, which writes rows with
// numbers that another server drew.

// The mistakes about absence that can be planted.
const (
	HiddenIsDead Mistake = "a missing number is given up although a policy may hide its row"
	HiddenIsLate Mistake = "a page is handed out although a policy may hide some of its rows"
	CopiedIsDead Mistake = "a missing number is given up although a subscription may still write its row"
)

// hiddenRows are the numbers that a policy hides now: those of the first writer.
func (m *model) hiddenRows(s *state) (out set) {
	for n := uint8(1); n <= s.last && s.hides; n++ {
		if s.log[s.message(n)-1].writer == 1 {
			out |= only(n)
		}
	}
	return out
}

// seen are the committed rows that a statement of the relay returns.
func (m *model) seen(s *state) set { return m.committed(s) &^ m.hiddenRows(s) }

// subscribed reports whether a subscription may still write rows.
func (m *model) subscribed(s *state) bool {
	for i := range m.Writers {
		if m.Writers[i].Copied && s.writers[i].stage == open {
			return true
		}
	}
	return false
}

// provesPage reports whether a page may be handed out: a row that is hidden may
// come before one of its key that is not.
func (m *model) provesPage(s *state) bool {
	return !s.hides || m.is(HiddenIsDead) || m.is(HiddenIsLate)
}

// mayDie reports whether a statement that runs now may give numbers up.
func (m *model) mayDie(s *state) bool {
	return (!s.hides || m.is(HiddenIsDead)) && (!m.subscribed(s) || m.is(CopiedIsDead))
}

// dying is someLookDead in internal/postgres/poll: it reports whether numbers are dead if a
// statement with this snapshot did not find them although it saw everything.
func (m *model) dying(l *lease, seen snapshot) bool {
	for i := range l.groups[:l.ngroups] {
		if g := &l.groups[i]; g.numbers != 0 && m.dead(g, seen) {
			return true
		}
	}
	return false
}

// proven ends a step that read from the log. A relay that cannot prove that it saw
// every row gives its lease up.
func (m *model) proven(n *state, i int, act act, ours, proven bool) {
	if ours && !proven {
		m.lose(n, i)
		m.emit(step{act: actUnproven, who: uint8(i)}, n)
		return
	}
	m.statement(n, i, act, ours)
}

// hideSteps are what somebody does to the table.
func (m *model) hideSteps(s *state) {
	n := *s
	n.hides = !s.hides
	switch {
	case s.hides:
		m.emit(step{act: actShow}, &n)
	case m.may(s, hidings):
		n.spent[hidings]++
		m.emit(step{act: actHide}, &n)
	}
}
