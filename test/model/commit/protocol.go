package commit

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/postrider/postrider/test/model/internal/explore"
)

// instance says what may happen.
type instance struct {
	// scripts has a word for each transaction. Its letters are statements: L locks the row, and any
	// other letter enqueues a message with that key.
	scripts   string
	streaming bool
	// large makes the stream hand over a transaction's rows before it has decoded the transaction's end.
	// internal/postgres/wal does so from 1,000 rows or 1 MiB on.
	large bool
	// reinsert moves by DELETE and INSERT, so the stream has the old and the new numbers.
	reinsert bool
	mistake  mistake
}

const lockRow = 'L'

// mistake leaves one rule out.
type mistake string

const (
	noMove              mistake = "nothing is moved"
	checkAtEnqueue      mistake = "the check runs when a message is enqueued"
	lockAfterCheck      mistake = "the row is locked after the check"
	checkFirstKey       mistake = "only the first key is checked"
	checkLastMessage    mistake = "only the last message of a key is checked"
	moveOnlyStale       mistake = "only messages below the other's number are moved"
	drawInAnyOrder      mistake = "new numbers are drawn in any order"
	noNotice            mistake = "there is no notice"
	transactionalNotice mistake = "the notice is transactional"
	noticeBeforeDraw    mistake = "the notice precedes the new numbers"
	joinWithOldTail     mistake = "the relay joins without a new poll"
	joinWithGaps        mistake = "the relay joins while numbers are missing"
	joinBeforeTail      mistake = "the relay joins before it has read up to the tail"
)

// The promises, as they are reported when broken.
const (
	overtaken = "a message has overtaken one whose commit its transaction could see"
	swapped   = "a message has overtaken an earlier one of its transaction"
	repeated  = "a message was sent twice"
	lost      = "an unsent message counts as sent"
	stuck     = "the relay can no longer finish"
)

type message struct {
	id, transaction uint8
	key             byte
	statement       uint8 // its place in the script
}

// protocol is an instance whose scripts are parsed.
type protocol struct {
	instance
	statements []string  // by transaction
	messages   []message // in the order of the scripts
}

// step leads to another state.
type step struct {
	who, what string
	luck      bool // progress must not depend on it
	broken    string
	state
}

// explore returns the first broken promise, if there is one, and a shortest way to it.
func (in instance) explore() (states int, broken, way string) {
	p := &protocol{instance: in, statements: strings.Fields(in.scripts)}
	for t, script := range p.statements {
		for i := range len(script) {
			if script[i] != lockRow {
				p.messages = append(p.messages, message{uint8(len(p.messages)), uint8(t), script[i], uint8(i)})
			}
		}
	}
	return explore.Model[state, step]{
		AppendSteps: p.appendSteps,
		Outcome:     func(s *step) (state, bool, string) { return s.state, s.luck, cmp.Or(s.broken, p.check(&s.state)) },
		Finished:    p.finished,
		Stuck:       stuck,
		Describe:    func(s *step) string { return fmt.Sprintf("%-52s %s", s.who+" "+s.what, &s.state) },
	}.Explore()
}

// actor collects the steps of one party.
type actor struct {
	*protocol
	from  *state
	who   string
	steps *[]step
}

// does adds a step. The function changes a copy of the state.
func (a actor) does(what string, change func(*step)) {
	*a.steps = append(*a.steps, step{who: a.who, what: what, state: *a.from})
	s := &(*a.steps)[len(*a.steps)-1]
	change(s)
	if s.state == *a.from && s.broken == "" {
		*a.steps = (*a.steps)[:len(*a.steps)-1]
	}
}

// may adds a step that need never happen.
func (a actor) may(what string, change func(*step)) {
	a.does(what, func(s *step) {
		s.luck = true
		change(s)
	})
}

var transactionNames = [maxTransactions]string{"transaction A", "transaction B", "transaction C"}

// appendSteps appends everything that can happen next.
func (p *protocol) appendSteps(steps []step, from state) []step {
	for t := range uint8(len(p.statements)) {
		actor{p, &from, transactionNames[t], &steps}.produce(t)
	}
	relay := actor{p, &from, "the relay", &steps}
	relay.poll()
	if p.streaming {
		relay.follow()
		actor{p, &from, "the stream", &steps}.decode()
	}
	return steps
}

// send hands a message to the broker, and checks the order.
func (p *protocol) send(s *step, m message) {
	if s.sent.has(m.id) {
		s.broken = cmp.Or(s.broken, repeated)
	}
	for _, other := range p.messages {
		switch {
		case other.key != m.key || s.sent.has(other.id):
		case s.follows[m.transaction].has(other.transaction):
			s.broken = cmp.Or(s.broken, overtaken)
		case other.transaction == m.transaction && other.id < m.id:
			s.broken = cmp.Or(s.broken, swapped)
		}
	}
	s.sent.add(m.id)
}

// check returns the promise that a state breaks, if any.
func (p *protocol) check(s *state) string {
	for _, m := range p.messages {
		number := s.numbers[m.id]
		passed := number <= s.relay.pos && !s.relay.gaps.has(number)
		if s.transactions[m.transaction].stage == committed && passed && !s.sent.has(m.id) {
			return lost
		}
	}
	return ""
}

// finished reports whether all transactions have ended, and the relay has nothing left to do.
func (p *protocol) finished(s *state) bool {
	for t := range p.statements {
		if !s.transactions[t].ended() {
			return false
		}
	}
	r := &s.relay
	return r.pos == s.sequence && r.gaps == 0 && s.stream.length == 0 && r.queue.length == 0 && (r.feed == joined) == p.streaming
}
