package commit

import "slices"

// produce adds the steps of a transaction.
func (a actor) produce(t uint8) {
	tx := a.from.transactions[t]
	if tx.stage < logged && tx.done > 0 {
		a.may("rolls back", func(s *step) { a.rollBack(s, t) })
	}
	script := a.statements[t]
	onlyLateLockLeft := a.mistake == lockAfterCheck && script[tx.done:] == string(lockRow)
	switch {
	case tx.ended():
	case tx.stage == logged:
		a.does("becomes visible", func(s *step) { s.transactions[t], s.drawn[t] = transaction{stage: committed}, 0 })
	case tx.toMove != 0 || tx.mustEmit:
		a.move(t)
	case tx.stage == working && (int(tx.done) == len(script) || onlyLateLockLeft):
		a.does("begins its commit, and checks", func(s *step) {
			s.transactions[t].stage = checked
			s.follows[t] = s.visible()
			if a.mistake != noMove && a.mistake != checkAtEnqueue {
				a.checkKeys(s, t)
			}
		})
	case int(tx.done) == len(script):
		a.does("logs its commit", func(s *step) { a.logCommit(s, t) })
	case script[tx.done] != lockRow:
		a.does("enqueues", func(s *step) { a.enqueue(s, t) })
	case !slices.ContainsFunc(a.from.transactions[:], func(other transaction) bool { return other.hasLock }):
		a.does("locks the row", func(s *step) {
			s.transactions[t].hasLock = true
			s.transactions[t].done++
			if tx.stage == checked { // otherwise the check will see at least as much
				s.follows[t] = s.visible()
			}
		})
	}
}

func (p *protocol) enqueue(s *step, t uint8) {
	for _, m := range p.messages {
		if m.transaction == t && m.statement == s.transactions[t].done {
			s.draw(m)
			s.inserted[m.id] = s.sequence
		}
	}
	s.transactions[t].done++
	if p.mistake == checkAtEnqueue {
		p.checkKeys(s, t)
	}
}

// draw gives a message the next number.
func (s *state) draw(m message) {
	s.sequence++
	s.numbers[m.id] = s.sequence
	s.drawn[m.transaction].add(s.sequence)
}

// checkKeys decides in one statement which messages of a transaction must move.
func (p *protocol) checkKeys(s *step, t uint8) {
	tx := &s.transactions[t]
	own := slices.DeleteFunc(slices.Clone(p.messages), func(m message) bool { return m.transaction != t || s.numbers[m.id] == 0 })
	for i, m := range own {
		isLast := !slices.ContainsFunc(own[i+1:], func(later message) bool { return later.key == m.key })
		keyOverlooked := p.mistake == checkFirstKey && m.key != own[0].key
		messageOverlooked := p.mistake == checkLastMessage && !isLast
		if keyOverlooked || messageOverlooked || !p.stale(&s.state, m) {
			continue
		}
		for _, other := range own {
			if other.key == m.key && (other == m || p.mistake != moveOnlyStale) {
				tx.toMove.add(other.id)
			}
		}
	}
	tx.mustEmit = tx.toMove != 0 && p.streaming && p.mistake != noNotice
}

// stale reports whether a visible message has the same key and a higher number.
func (p *protocol) stale(s *state, m message) bool {
	return slices.ContainsFunc(p.messages, func(other message) bool {
		return s.visible().has(other.transaction) && other.key == m.key && s.numbers[other.id] > s.numbers[m.id]
	})
}

// move adds the next step of a move. Nobody sees the UPDATE before the commit, so it is part of the draw.
func (a actor) move(t uint8) {
	tx := a.from.transactions[t]
	if tx.mustEmit && (tx.toMove == 0 || a.mistake == noticeBeforeDraw) {
		a.does("emits the notice", func(s *step) {
			s.transactions[t].mustEmit = false
			if a.mistake == transactionalNotice {
				s.transactions[t].hasNotice = true
			} else {
				s.stream.push(record{})
			}
		})
		return
	}
	for _, m := range a.messages {
		if !tx.toMove.has(m.id) {
			continue
		}
		a.does("draws a new number", func(s *step) {
			s.draw(m)
			s.transactions[t].toMove.remove(m.id)
		})
		if a.mistake != drawInAnyOrder {
			return
		}
	}
}

// logCommit appends a transaction to the stream. Its notice follows its INSERTs, but the relay acts on a
// notice at once, and keeps the rows of a small transaction until their end.
func (p *protocol) logCommit(s *step, t uint8) {
	var rows, moved []record
	for _, m := range p.messages {
		if m.transaction == t {
			rows = append(rows, record{s.inserted[m.id], m.id})
			if p.reinsert && s.numbers[m.id] != s.inserted[m.id] {
				moved = append(moved, record{s.numbers[m.id], m.id})
			}
			s.inserted[m.id] = 0
		}
	}
	switch tx := &s.transactions[t]; {
	case tx.hasNotice && p.large:
		rows = append(rows, record{})
	case tx.hasNotice:
		rows = slices.Insert(rows, 0, record{})
	}
	s.transactions[t].stage, s.transactions[t].hasNotice = logged, false
	if p.streaming {
		for _, r := range append(rows, moved...) {
			s.stream.push(r)
		}
	}
}

func (p *protocol) rollBack(s *step, t uint8) {
	s.transactions[t], s.follows[t], s.drawn[t] = transaction{stage: rolledBack}, 0, 0
	for _, m := range p.messages {
		if m.transaction == t {
			s.numbers[m.id], s.inserted[m.id] = 0, 0
		}
	}
}
