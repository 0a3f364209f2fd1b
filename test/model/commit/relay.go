package commit

// poll adds the steps of internal/postgres/poll that need no stream.
func (a actor) poll() {
	a.does("polls the tail", func(s *step) {
		r := &s.relay
		if r.tail = s.sequence; r.feed == following {
			r.feed, r.joinTail = catchingUp, r.tail
		}
	})
	if r := a.from.relay; r.pos < r.tail || r.gaps != 0 {
		a.does("reads", func(s *step) { a.readPage(s, maxMessages, false) })
		a.does("reads with proof", func(s *step) { a.readPage(s, maxMessages, true) })
		a.may("reads a full page", func(s *step) { a.readPage(s, 1, false) })
		a.may("reads a full page with proof", func(s *step) { a.readPage(s, 1, true) })
	}
}

// readPage looks for the gaps and for up to limit new rows, in one statement. With proof, it gives up
// the gaps whose transactions have ended.
func (p *protocol) readPage(s *step, limit int, proof bool) {
	r := &s.relay
	if proof {
		for n := range r.pos + 1 {
			if _, found := p.rowAt(&s.state, n); !found && !s.mayStillWrite(n) {
				r.gaps.remove(n)
			}
		}
	}
	for n := uint8(1); n <= s.sequence && limit > 0; n++ {
		if m, found := p.rowAt(&s.state, n); found {
			if n > r.pos {
				limit--
			}
			p.handOut(s, n, m)
		}
	}
	if limit > 0 {
		r.advance(r.tail)
	}
}

// rowAt returns the visible message with a number.
func (p *protocol) rowAt(s *state, number uint8) (message, bool) {
	for _, m := range p.messages {
		if s.numbers[m.id] == number && s.transactions[m.transaction].stage == committed {
			return m, true
		}
	}
	return message{}, false
}

// mayStillWrite reports whether an open transaction has drawn the number.
func (s *state) mayStillWrite(number uint8) bool {
	for _, drawn := range s.drawn {
		if drawn.has(number) {
			return true
		}
	}
	return false
}

// advance moves the position, and notes the numbers on the way as gaps.
func (r *relay) advance(to uint8) {
	r.gaps |= between(r.pos+1, to)
	r.pos = max(r.pos, to)
	r.tail = max(r.tail, r.pos) // a lower tail has the same effect, and would only multiply the states
}

// handOut sends a message, unless its number counts as done.
func (p *protocol) handOut(s *step, number uint8, m message) {
	s.relay.advance(number)
	if s.relay.gaps.has(number) {
		s.relay.gaps.remove(number)
		p.send(s, m)
	}
}

// follow adds the steps of internal/postgres/poll/feed.go.
func (a actor) follow() {
	switch r := a.from.relay; r.feed {
	case polling:
		a.does("follows the stream", func(s *step) {
			if s.relay.feed = following; a.mistake == joinWithOldTail {
				s.relay.feed, s.relay.joinTail = catchingUp, r.tail
			}
		})
	case following: // until its next poll
	case catchingUp:
		hasRead := r.pos >= r.joinTail || a.mistake == joinBeforeTail
		missesNone := r.gaps&between(1, r.joinTail) == 0 || a.mistake == joinWithGaps
		if hasRead && missesNone {
			a.does("joins the stream", func(s *step) { s.relay.feed, s.relay.joinTail = joined, 0 })
		}
	case joined:
		a.does("takes what was streamed", func(s *step) {
			for s.relay.queue.length > 0 {
				row := s.relay.queue.pop()
				a.handOut(s, row.number, a.messages[row.message])
			}
		})
	}
}

// decode adds the steps of internal/postgres/wal.
func (a actor) decode() {
	a.may("breaks", func(s *step) { s.relay.unfollow() })
	switch {
	case a.from.stream.length == 0:
	case a.from.stream.items[0].number == 0:
		a.does("brings a notice", func(s *step) {
			s.stream.pop()
			s.relay.unfollow()
		})
	default:
		a.does("brings a row", func(s *step) {
			if row := s.stream.pop(); s.relay.feed != polling {
				s.relay.queue.push(row)
			}
		})
	}
}

func (r *relay) unfollow() { r.feed, r.joinTail, r.queue = polling, 0, records{} }
