package split

import (
	"cmp"
	"fmt"

	"github.com/postrider/postrider/test/model/internal/explore"
)

// instance says what may happen.
type instance struct {
	messages [2]int // how many each key has
	mistake  mistake
}

// mistake leaves one rule out.
type mistake string

const (
	noTrigger          mistake = "there is no trigger"
	triggerWithoutLock mistake = "the trigger is installed without waiting for writers"
	countBeforeGate    mistake = "the trigger reads the count before the gate"
	noGate             mistake = "there is no gate"
	forwardKeepsNumber mistake = "a forwarded row keeps the parent's number"
	relaysRun          mistake = "the relays run during the split"
	tailWithoutLock    mistake = "the tail is read without waiting for writers"
	batchesCommit      mistake = "each batch commits by itself"
	noLastMove         mistake = "the rows above the watermark are not moved"
	lockBehindGate     mistake = "the split waits for the table while it holds the gate"
	sequenceFromOne    mistake = "the child's sequence starts at 1"
	cursorFromZero     mistake = "the child's cursor starts at 0"
	noUnsettled        mistake = "the child's cursor lacks the unsettled numbers"
	tailIsFinal        mistake = "the tail behind the gate counts as final"
)

// step leads to another state.
type step struct {
	who, what string
	luck      bool // progress must not depend on it
	broken    string
	state
}

// explore returns the first broken promise, if there is one, and a shortest way to it.
func (in instance) explore() (states int, broken, way string) {
	return explore.Model[state, step]{
		AppendSteps: in.appendSteps,
		Outcome:     func(s *step) (state, bool, string) { return s.state, s.luck, cmp.Or(s.broken, s.check()) },
		Finished:    (*state).finished,
		Stuck:       stuck,
		Describe: func(s *step) string {
			return fmt.Sprintf("%-58s parent: %s; child: %s", s.who+" "+s.what, s.describe(parent), s.describe(child))
		},
	}.Explore()
}

// actor collects the steps of one party.
type actor struct {
	instance
	from  *state
	who   string
	steps *[]step
}

// does adds a step, and returns it for the caller to change its copy of the state.
// The pointer is valid until the next step is added.
func (a actor) does(what string) *step {
	*a.steps = append(*a.steps, step{who: a.who, what: what, state: *a.from})
	return &(*a.steps)[len(*a.steps)-1]
}

// may adds a step that need never happen.
func (a actor) may(what string) *step {
	s := a.does(what)
	s.luck = true
	return s
}

// appendSteps appends everything that can happen next.
func (in instance) appendSteps(steps []step, from state) []step {
	as := func(who string) actor { return actor{in, &from, who, &steps} }
	as("the staying key's writer").write(staying, 0)
	as("the moving key's writer").write(moving, in.messages[staying])
	as("the split").split()
	if !from.splitting() || in.mistake == relaysRun {
		as("the parent's relay").relay(parent)
	}
	if from.phase == done {
		as("the child's relay").relay(child)
	}
	return steps
}

// write continues the key's first message whose transaction has not ended.
func (a actor) write(key uint8, first int) {
	i := first
	for i < first+a.messages[key] && a.from.messages[i].stage >= committed {
		i++
	}
	if i == first+a.messages[key] {
		return
	}
	m := a.from.messages[i]
	if m.open() {
		a.may("rolls back").messages[i] = message{stage: rolledBack}
	}
	switch m.stage {
	case unwritten:
		a.may("locks the parent").messages[i] = message{stage: locked, key: key, shard: parent, holdsParent: true}
		if key == moving && a.from.phase == done {
			a.may("locks the child").messages[i] = message{stage: locked, key: key, shard: child}
		}
	case locked:
		s := a.does("draws a number")
		s.tails[m.shard]++
		m.stage, m.number = drawn, s.tails[m.shard]
		if m.shard == child || s.phase == installing || a.mistake == noTrigger {
			m.stage = inserted // no trigger fires
		}
		s.messages[i] = m
	case drawn, triggered:
		a.trigger(i, m)
	case inserted:
		a.does("commits").messages[i] = message{stage: committed, key: key, shard: m.shard, number: m.number}
	}
}

// trigger is forward_message. It has two steps: the gate, and then the shard count.
func (a actor) trigger(i int, m message) {
	atGate := m.stage == drawn
	if a.mistake == countBeforeGate {
		atGate = !atGate
	}
	var s *step
	if atGate {
		if a.from.gateClosed() && a.mistake != noGate {
			return
		}
		s = a.does("passes the gate")
		m.holdsGate = a.mistake != noGate
	} else {
		s = a.does("reads the shard count")
		m.sawSplit = s.phase == done
	}
	m.stage++
	if m.stage == inserted && m.sawSplit && m.key == moving {
		s.what += " and forwards"
		m.shard = child
		if a.mistake != forwardKeepsNumber {
			s.tails[child]++
			m.number = s.tails[child]
		}
	}
	s.messages[i] = m
}

func (a actor) split() {
	parentFree := !a.from.has(func(m message) bool { return m.holdsParent })
	gateFree := !a.from.has(func(m message) bool { return m.holdsGate })
	next := func(what string, p phase) *step {
		s := a.does(what)
		s.phase = p
		return s
	}
	switch a.from.phase {
	case installing:
		if parentFree || a.mistake == triggerWithoutLock {
			next("installs the trigger", starting)
		}
	case starting:
		next("stops the relays and begins", catchingUp)
	case catchingUp:
		if parentFree || a.mistake == tailWithoutLock {
			next("reads the tail", movingBatch).batchTail = a.from.tails[parent]
		}
		if gateFree {
			next("takes the gate", movingRest)
		}
	case movingBatch:
		s := next("moves a batch", catchingUp)
		a.move(s, s.batchTail)
		s.watermark, s.batchTail = s.batchTail, 0
	case movingRest:
		if parentFree || a.mistake != lockBehindGate {
			s := next("moves the remaining rows", settingSequence)
			if a.mistake != noLastMove {
				a.move(s, s.tails[parent])
			}
			s.final = s.watermark
			if a.mistake == tailIsFinal {
				s.final = s.tails[parent]
			}
			s.watermark = 0 // no longer used, and would multiply the states
		}
	case settingSequence:
		s := next("sets the child's sequence", copyingCursor)
		if a.mistake != sequenceFromOne {
			s.tails[child] = s.tails[parent]
		}
	case copyingCursor:
		s := next("copies the cursor", committing)
		switch a.mistake {
		case cursorFromZero:
		case noUnsettled:
			s.cursors[child].position = s.cursors[parent].position
		default:
			s.cursors[child] = s.cursors[parent]
		}
	case committing:
		next("commits", done).endMoves(child)
	}
	if a.from.splitting() {
		a.may("crashes, and will run again").crash(starting)
		a.may("crashes, and is abandoned").crash(abandoned)
	}
}

// move takes the moving key's committed rows above the watermark, up to a number.
func (a actor) move(s *step, upTo uint8) {
	for i, m := range s.messages {
		if m.stage == committed && m.key == moving && s.watermark < m.number && m.number <= upTo {
			s.messages[i].moved = true
		}
	}
	if a.mistake == batchesCommit {
		s.endMoves(child)
	}
}

// endMoves leaves the moved rows in a shard: the child on a commit, and the parent on a crash.
func (s *state) endMoves(shard uint8) {
	for i := range s.messages {
		if m := &s.messages[i]; m.moved {
			m.moved, m.shard = false, shard
		}
	}
}

// crash undoes the split's transaction. The trigger stays.
func (s *state) crash(then phase) {
	s.endMoves(parent)
	s.phase, s.watermark, s.batchTail, s.final = then, 0, 0, 0
	s.tails[child], s.cursors[child] = 0, cursor{}
}

// relay reads, sends and drops gaps in separate steps, so a stop can leave any valid cursor.
func (a actor) relay(shard uint8) {
	c := a.from.cursors[shard]
	if c.position < a.from.tails[shard] {
		after := &a.does("reads the next number").cursors[shard]
		after.position++
		after.unsettled[after.position] = true
	}
	var busy [2]bool // the key has an unsettled row with a lower number
	for number, unsettled := range c.unsettled {
		if !unsettled {
			continue
		}
		dead, hole := true, number <= int(a.from.final)
		for i, m := range a.from.messages {
			if m.shard != shard || int(m.number) != number {
				continue
			}
			dead = false
			hole = hole && m.stage != committed
			if m.stage == committed && !busy[m.key] {
				busy[m.key] = true
				s := a.does("sends a message")
				if m.sent {
					s.broken = repeated
				}
				s.messages[i].sent = true
				s.cursors[shard].unsettled[number] = false
			}
		}
		if dead {
			a.does("drops a dead gap").cursors[shard].unsettled[number] = false
		} else if hole {
			a.does("passes a final number without a row").cursors[shard].unsettled[number] = false
		}
	}
}
