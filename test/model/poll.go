package model

import "slices"

// This file is internal/postgres/poll: how a lease's Receive reads the log.

// dead reports whether the numbers that a statement with this snapshot did not
// find can never appear.
func (m *model) dead(g *group, seen snapshot) bool {
	if m.is(NoFence) {
		return true
	}
	if g.fence == 0 {
		return false
	}
	open := seen.openBelow(g.fence)
	if m.is(OnlyXip) {
		open = seen.listedBelow(g.fence)
	}
	return !open || g.orphan
}

// gaps are all missing numbers up to the position.
func (l *lease) gaps() (all set) {
	for _, g := range l.groups[:l.ngroups] {
		all |= g.numbers
	}
	return all
}

func (l *lease) unprobed() bool {
	for _, g := range l.groups[:l.ngroups] {
		if g.seen == 0 {
			return true
		}
	}
	return false
}

func (l *lease) addGroup(numbers set, seen snapshot) {
	if numbers == 0 {
		return
	}
	l.groups[l.ngroups] = group{numbers: numbers, seen: seen}
	l.ngroups++
}

func (l *lease) found(numbers set) {
	for i := range l.groups[:l.ngroups] {
		l.groups[i].numbers &^= numbers
	}
}

// probed is recordProbe in internal/postgres/poll: it takes note that every row
// which this snapshot sees was found and removed.
func (m *model) probed(l *lease, seen snapshot) {
	kept := l.groups[:0]
	for _, g := range l.groups[:l.ngroups] {
		if g.numbers == 0 || g.sought && m.dead(&g, seen) {
			l.gone |= g.row
			continue
		}
		g.seen, g.sought = m.keep(seen), false
		g.rests = m.Rests && g.fence != 0 && g.fence <= seen.xmax() && !g.orphan && seen.listedBelow(g.fence)
		if j := slices.IndexFunc(kept, func(other group) bool { return m.mayMerge(&other, &g, seen) }); j >= 0 {
			kept[j].numbers |= g.numbers
			kept[j].row |= g.row
			kept[j].fence = min(kept[j].fence, g.fence)
			continue
		}
		kept = append(kept, g)
	}
	l.setGroups(kept)
}

// mayMerge reports whether both groups rest, and wait for the same transactions.
func (m *model) mayMerge(a, b *group, seen snapshot) bool {
	return a.rests && b.rests && (seen.below(a.fence) == seen.below(b.fence) || m.is(MergesAnyGroups))
}

func (l *lease) setGroups(groups []group) {
	clear(l.groups[len(groups):])
	l.ngroups = uint8(len(groups))
}

// keep is a snapshot as a group keeps it.
func (m *model) keep(seen snapshot) snapshot {
	if m.passes() {
		return seen
	}
	return probed
}

// worthProbing reports whether a transaction that could fill the group has ended.
func (m *model) worthProbing(g *group, seen snapshot) bool {
	if m.is(SoughtOnlyWhenDead) {
		return m.dead(g, seen)
	}
	return g.seen == 0 || m.dead(g, seen) || g.seen.finishedSince(seen, g.fence)
}

// seekMore adds the groups that are worth probing to the sought ones, and
// reports whether there were any.
func (m *model) seekMore(l *lease, seen snapshot) (more bool) {
	for i := range l.groups[:l.ngroups] {
		if g := &l.groups[i]; !g.sought && m.worthProbing(g, seen) {
			g.sought, more = true, true
		}
	}
	return more
}

// seek makes the groups with these numbers the sought ones.
func (l *lease) seek(numbers set) {
	for i := range l.groups[:l.ngroups] {
		l.groups[i].sought = l.groups[i].numbers&numbers != 0
	}
}

func (l *lease) sought() (numbers set) {
	for _, g := range l.groups[:l.ngroups] {
		if g.sought {
			numbers |= g.numbers
		}
	}
	return numbers
}

// receiveSteps are what Receive may do next.
func (m *model) receiveSteps(s *state, i int) {
	l := &s.relays[i]
	if l.phase != working {
		return
	}
	who := uint8(i)
	if l.call.kind != none {
		if l.call.onCopy != s.isCopy {
			return
		}
		n := *s
		m.answer(&n, i)
		m.emit(step{act: actReceives, who: who, call: l.call.kind}, &n)
		return
	}
	if l.pass.on || l.unprobed() {
		ours := m.proves(s, i, NoMistake)
		proven := m.provesPage(s) && m.mayDie(s)
		n := *s
		m.stepPass(&n, i)
		cut := n
		m.proven(&n, i, actStepPass, ours, proven)
		m.cutSteps(&cut, i, ours && proven)
		return
	}
	if rows, ours := m.dueRows(s, l), m.proves(s, i, DueWithoutProof); (rows != 0 || !ours) && !m.givesBack(&l.settle) {
		n := *s
		n.relays[i].call = call{kind: due, onCopy: s.isCopy, found: rows}
		m.statement(&n, i, actDue, ours)
		if rows.len() > 1 { // or only the first, when there is room for no more
			n := *s
			n.relays[i].call = call{kind: due, onCopy: s.isCopy, found: m.firstParked(s, rows)}
			m.statement(&n, i, actDue, ours)
		}
	}
	if l.pos < l.tail || l.ngroups > 0 {
		ours := m.proves(s, i, PageWithoutProof)
		n := *s
		m.readPage(&n, i)
		cut := n
		m.proven(&n, i, actReadPage, ours, m.provesPage(s))
		m.cutSteps(&cut, i, ours && m.provesPage(s))
	}
	if tail := m.tail(s); tail != l.tail {
		n := *s
		n.relays[i].tail, n.relays[i].polled = tail, m.is(FirstPollUnchecked)
		if m.sameOrigin(s, i) || m.is(FirstPollUnchecked) && !l.polled {
			m.emit(step{act: actPoll, who: who, number: s.message(tail)}, &n)
		} else {
			m.lose(&n, i)
			m.emit(step{act: actOtherOrigin, who: who}, &n)
		}
	}
	m.askLocks(s, i)
}

// holds reports whether the lease is still the relay's, by the token.
func (m *model) holds(s *state, i int) bool { return int(s.cursor.token) == i+1 }

// statement ends a step that read from the log: a relay whose proof fails gives its
// lease up.
func (m *model) statement(n *state, i int, act act, ours bool) {
	if !ours {
		m.lose(n, i)
		m.emit(step{act: actFenced, who: uint8(i)}, n)
		return
	}
	m.emit(step{act: act, who: uint8(i)}, n)
}

// readPage reads the next rows, and with them some missing numbers.
func (m *model) readPage(s *state, i int) {
	l := &s.relays[i]
	there := m.seen(s)
	found := (there &^ upTo(l.pos)).lowest(m.PageSize) | there&m.inline(l)
	l.call = call{kind: page, onCopy: s.isCopy, found: found, seen: s.snapshot(), unproven: !m.mayDie(s)}
}

// cutSteps are the same read stopped after each of its rows but the last.
func (m *model) cutSteps(s *state, i int, ours bool) {
	found := s.relays[i].call.found
	for k := 1; k < found.len() && ours && m.may(s, cuts); k++ {
		n := *s
		n.spent[cuts]++
		n.relays[i].call.found, n.relays[i].call.cut = found.lowest(k), true
		m.emit(step{act: actCut, who: uint8(i), number: n.relays[i].call.found.lastOf()}, &n)
	}
}

// inline are the missing numbers that a page looks for: those that do not rest,
// while they are few.
func (m *model) inline(l *lease) (numbers set) {
	for _, g := range l.groups[:l.ngroups] {
		if !g.rests {
			numbers |= g.numbers
		}
	}
	if numbers.len() > m.InlineGaps {
		return 0
	}
	return numbers
}

// stepPass runs one statement of the pass, of many short ranges or of part of a
// long one.
func (m *model) stepPass(s *state, i int) {
	l := &s.relays[i]
	if !l.pass.on {
		l.seek(l.gaps())
		l.pass = pass{on: true, left: l.gaps(), full: true}
	}
	numbers, limit := m.nextOfPass(l.pass.left)
	l.call = call{kind: passing, onCopy: s.isCopy, found: (numbers & m.seen(s)).lowest(limit), seen: s.snapshot()}
}

// nextOfPass is what one statement of a pass looks for, and how many rows it
// returns at most.
func (m *model) nextOfPass(left set) (numbers set, limit int) {
	if first := firstRange(left); first.len() > m.PageSize {
		return first, m.PageSize
	}
	for left != 0 {
		r := firstRange(left)
		if numbers.len()+r.len() > m.PageSize {
			break
		}
		numbers |= r
		left &^= r
	}
	return numbers, maxNumbers
}

// firstRange is the first numbers of the set that follow each other.
func firstRange(s set) (r set) {
	if s == 0 {
		return 0
	}
	for n := s.first(); n <= maxNumbers && s.has(n); n++ {
		r |= only(n)
	}
	return r
}

// answer deals with what a statement returned.
func (m *model) answer(s *state, i int) {
	l := &s.relays[i]
	c := l.call
	l.call = call{}
	switch c.kind {
	case page:
		m.answerPage(s, i, c)
	case passing:
		m.answerPass(s, i, c)
	case due:
		m.answerDue(s, i, c)
	}
}

func (m *model) answerPage(s *state, i int, c call) {
	l := &s.relays[i]
	late, fresh := c.found&upTo(l.pos), c.found&^upTo(l.pos)
	full := c.cut || fresh.len() == m.PageSize
	decides := c.seen
	if m.is(OlderSnapshot) {
		if l.before != 0 {
			decides = l.before
		}
		l.before = c.seen
	}
	l.seek(m.inline(l))
	if m.seekMore(l, decides) {
		m.startPass(s, i, late, fresh, full, c)
		return
	}
	if c.unproven && m.dying(l, c.seen) { // it looks again, and cannot prove it
		m.lose(s, i)
		return
	}
	l.found(late)
	if c.cut && fresh == 0 && !m.is(CutIsProbed) {
		l.seek(0)
		m.handOut(s, i, late, c)
		return // not all of them were looked for
	}
	m.probed(l, c.seen)
	if !m.is(LateAfterFresh) {
		m.handOut(s, i, late, c)
	}
	m.advance(s, i, fresh, full, c)
	if m.is(LateAfterFresh) {
		m.handOut(s, i, late, c)
	}
}

// startPass holds the page back, and forgets its late rows: the pass finds them
// again, in their order among the others.
func (m *model) startPass(s *state, i int, late, fresh set, full bool, c call) {
	l := &s.relays[i]
	left := l.sought()
	if m.is(LateBeforePass) {
		l.found(late)
		m.handOut(s, i, late, c)
		left &^= late
	}
	if m.is(PageBeforePass) {
		m.advance(s, i, fresh, full, c)
		fresh, full = 0, true
	}
	l.pass = pass{on: true, left: left, rows: fresh, full: full, first: c.seen, seen: m.keep(c.seen)}
	if m.is(PassByOwnSnapshot) {
		l.pass.first = 0
	}
}

func (m *model) answerPass(s *state, i int, c call) {
	l := &s.relays[i]
	p := &l.pass
	if p.first == 0 {
		p.first = c.seen
	}
	numbers, limit := m.nextOfPass(p.left)
	switch {
	case c.cut:
		p.left &^= upTo(c.found.lastOf())
	case c.found.len() == limit: // the range goes on
		p.left &^= numbers & upTo(c.found.lastOf())
	default:
		p.left &^= numbers
	}
	rows := c.found
	if !m.is(PassHandsOutAll) {
		rows &= m.visibleIn(s, p.first)
	}
	l.found(rows)
	m.handOut(s, i, rows, c)
	if p.left == 0 {
		m.endPass(s, i, c)
	}
}

func (s set) lastOf() (n uint8) {
	s.each(func(m uint8) { n = m })
	return n
}

// endPass counts everything as looked for at the pass's snapshot, and lets the
// page that waited go.
func (m *model) endPass(s *state, i int, c call) {
	l := &s.relays[i]
	p := l.pass
	l.pass = pass{}
	first := p.first
	if m.is(PassSeenLast) {
		first = c.seen
	}
	m.probed(l, first)
	m.advance(s, i, p.rows, p.full, call{seen: p.seen, stale: c.stale})
}

// end is the position after a page of these rows.
func (l *lease) end(rows set, full bool) uint8 {
	end := max(l.pos, rows.lastOf())
	if !full {
		end = max(end, l.tail)
	}
	return end
}

// advance hands the rows of the page out and moves the position past them and,
// if the page was not full, to the tail. What is not among the rows is missing.
func (m *model) advance(s *state, i int, rows set, full bool, c call) {
	l := &s.relays[i]
	end := l.end(rows, full)
	missing := upTo(end) &^ upTo(l.pos) &^ rows
	l.pos = end
	if !m.is(GapsForgotten) {
		l.addGroup(missing, m.keep(c.seen))
	}
	m.handOut(s, i, rows, c)
}

// handOut puts rows of the log in line; the session takes them in at once.
func (m *model) handOut(s *state, i int, rows set, c call) {
	l := &s.relays[i]
	rows.each(func(n uint8) {
		l.held |= only(n)
		m.admit(s, i, entry{seq: n, msg: s.message(n)}, c.stale)
	})
}

// askLocks is checkWriters in internal/postgres/poll: it gives up waiting for transactions that
// never wrote to the log. A writer holds the lock of its INSERT from before it draws
// its first number.
func (m *model) askLocks(s *state, i int) {
	l := &s.relays[i]
	n := *s
	changed := false
	for j := range n.relays[i].groups[:l.ngroups] {
		g := &n.relays[i].groups[j]
		if g.fence == 0 || g.orphan || m.ownerOpen(s, g.fence) {
			continue
		}
		g.orphan, changed = true, true
	}
	if !changed {
		return
	}
	if m.is(LocksDecide) {
		kept := n.relays[i].groups[:0]
		for _, g := range n.relays[i].groups[:l.ngroups] {
			if !g.orphan {
				kept = append(kept, g)
			}
		}
		n.relays[i].setGroups(kept)
	}
	m.statement(&n, i, actAskLocks, m.proves(s, i, LocksWithoutProof))
}

func (m *model) ownerOpen(s *state, fence uint8) bool {
	if m.is(LocksForgetPrepared) {
		return false
	}
	for i := range s.writers {
		if w := &s.writers[i]; w.stage == open && w.drawn > 0 && w.xid < fence && !m.Writers[i].Copied {
			return true
		}
	}
	return false
}
