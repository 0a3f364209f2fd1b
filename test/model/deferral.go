package model

// This file is deferral: the relay drops messages from memory, keeps their numbers,
// and reads them again later. They stay unsettled, so the next lease needs to know
// nothing about it.

// The mistakes about deferral that can be planted.
const (
	DeferredFromMiddle   Mistake = "a message is deferred while a later one of its key stays in memory"
	DeferredIsSettled    Mistake = "deferred messages are not among the unsettled ones"
	NewOvertakesDeferred Mistake = "a new message is admitted although its key has deferred ones"
	ClosedBeforeDeferred Mistake = "a new message of a closed key is parked ahead of the deferred ones"
	ReloadIgnoresClosed  Mistake = "a reloaded message is published although its key is closed"
	ReloadOvertakes      Mistake = "a reloaded message is admitted although an earlier one was deferred meanwhile"
	ReloadingIsAdmitted  Mistake = "a message no longer counts as deferred while it is being reloaded"
	ReloadWithoutProof   Mistake = "deferred messages are reloaded without a proof of their server"
	HiddenIsErased       Mistake = "a deferred message is given up although a policy may hide its row"
)

// reload is a Reload whose statement was executed, and whose answer is on its way.
// Receive, Settle and publishing go on meanwhile.
type reload struct {
	key     uint8
	numbers set // that it asked for
	found   set // the numbers that have a row
	copied  set // of those, the ones that the copy drew: see server.message
}

func (l *lease) allDeferred() (all set) {
	for _, numbers := range l.deferred {
		all |= numbers
	}
	return all
}

// admit takes a new message of the log in. It joins its key's deferred messages even
// if the key is closed, because parking it would put it ahead of them.
func (m *model) admit(s *state, i int, e entry, staleCall uint8) {
	l := &s.relays[i]
	key := m.key(s, e.msg)
	ahead := l.deferred[key]
	if m.is(ReloadingIsAdmitted) {
		ahead &^= l.reload.numbers
	}
	if key == 0 || ahead == 0 || m.is(NewOvertakesDeferred) || m.is(ClosedBeforeDeferred) && l.closed[key-1] > 0 {
		m.place(s, i, e, staleCall)
		return
	}
	l.deferred[key] |= only(e.seq)
}

// deferralSteps need no server. Deferring a key's last message several times defers
// any suffix.
func (m *model) deferralSteps(s *state, i int) {
	l := &s.relays[i]
	if l.phase != working {
		return
	}
	for j, e := range l.hand.all() {
		if !m.may(s, deferrals) || e.parked || e.state != waiting || m.hasFollower(s, l, j) && !m.is(DeferredFromMiddle) {
			continue
		}
		n := *s
		n.spent[deferrals]++
		n.relays[i].hand.remove(j)
		n.relays[i].deferred[m.key(s, e.msg)] |= only(e.seq)
		m.emit(step{act: actDefer, who: uint8(i), number: e.msg}, &n)
	}
	if l.reload.numbers != 0 {
		n := *s
		m.answerReload(&n, i)
		m.emit(step{act: actReloaded, who: uint8(i)}, &n)
	}
}

// hasFollower reports whether a message in memory waits for this one.
func (m *model) hasFollower(s *state, l *lease, j int) bool {
	key := m.key(s, l.hand.of[j].msg)
	for _, e := range l.hand.all()[j+1:] {
		if key != 0 && !e.free && m.key(s, e.msg) == key {
			return true
		}
	}
	return false
}

// reloadSteps read any prefix of a key's deferred messages.
func (m *model) reloadSteps(s *state, i int) {
	l := &s.relays[i]
	if l.phase != working || l.reload.numbers != 0 {
		return
	}
	for key, deferred := range l.deferred {
		for count := 1; count <= deferred.len(); count++ {
			r := reload{key: uint8(key), numbers: deferred.lowest(count)}
			r.found = r.numbers & m.seen(s)
			if s.isCopy {
				r.copied = r.found &^ upTo(s.shared)
			}
			n := *s
			n.relays[i].reload = r
			m.proven(&n, i, actReload, m.proves(s, i, ReloadWithoutProof), r.found == r.numbers || !s.hides || m.is(HiddenIsErased))
		}
	}
}

// answerReload admits the messages in order, if they are still the first deferred ones
// of their key. A number without a row is settled: its message was erased.
func (m *model) answerReload(s *state, i int) {
	l := &s.relays[i]
	r := l.reload
	l.reload = reload{}
	if r.key != 0 && l.deferred[r.key].first() != r.numbers.first() && !m.is(ReloadOvertakes) {
		return
	}
	l.deferred[r.key] &^= r.numbers
	l.held &^= r.numbers &^ r.found
	r.found.each(func(n uint8) {
		e := entry{seq: n, msg: n, state: waiting}
		if r.copied.has(n) {
			e.msg += again
		}
		if m.is(ReloadIgnoresClosed) {
			l.hand.add(e)
		} else {
			m.place(s, i, e, 0)
		}
	})
}
