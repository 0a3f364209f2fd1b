package topics

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/postrider/postrider/test/model/internal/explore"
)

// instance says what may happen. Each letter is a topic.
type instance struct {
	messages   string // in the order of their numbers
	relays     [2]string
	legacy     []string
	otherRoute bool // has sent every message
	mistake    mistake
}

// mistake leaves one rule out.
type mistake string

const (
	joinOwesNothing  mistake = "a subscription is owed nothing until the lease is taken"
	joinKeepsLease   mistake = "a join does not flag the lease"
	checkBeforeRead  mistake = "the flag is checked before the snapshot of the read"
	checkOnlyFlag    mistake = "a read checks the flag, but not the token"
	ownTopics        mistake = "a lease has only its holder's topics"
	noHistory        mistake = "new topics also apply to numbers that are done"
	gapsAreDone      mistake = "the previous topics apply to all numbers up to the position"
	takeOwesNothing  mistake = "a lease's topics are not owed for the open numbers"
	sendAnyTopic     mistake = "a holder publishes all topics of its lease"
	skipLacking      mistake = "a holder skips a topic that it lacks"
	parkedUnordered  mistake = "a pending message does not block its key"
	neverFail        mistake = "a message stays pending after its topic has left the lease"
	deleteFailed     mistake = "retention deletes a message that failed for its topic"
	expiryForgets    mistake = "an expired subscription is owed nothing"
	expiryKeepsLease mistake = "an expiry does not flag the lease"
	deleteUnread     mistake = "retention does not require that some route read the message"
	deleteOwed       mistake = "retention ignores what a route owes"
	trustLegacy      mistake = "the history ignores legacy relays"
	markAtPosition   mistake = "the low-water mark is the position"
	compareTopics    mistake = "a legacy relay's change is detected only by comparing topics"
)

// The promises, as they are reported when broken.
const (
	deleted   = "retention may delete an unsent message"
	skipped   = "an unsent message is listed as sent"
	overtaken = "a message has overtaken an earlier one of its key"
	misrouted = "a relay has published a topic that it lacks"
	stuck     = "a message without a subscription blocks its key for ever"
)

// set has one bit for each message. A list of topics is the set of the messages with these topics.
type set uint8

func (s set) has(m set) bool { return s&m != 0 }
func (s set) lowest() set    { return s & -s }

// prefix returns the members below the first missing one.
func (s set) prefix() set { return (^s).lowest() - 1 }

// filled returns all messages up to the highest member.
func (s set) filled() set { return s | s>>1 | s>>2 }

func (in *instance) withTopics(topics string) (s set) {
	for i, topic := range in.messages {
		if strings.ContainsRune(topics, topic) {
			s |= 1 << i
		}
	}
	return s
}

// progress is what a settle saves. Pending and failed messages are also done.
type progress struct{ done, pending, failed set }

type cursor struct {
	progress
	topics      set
	outdated    bool
	overwritten bool // a legacy relay has changed the topics
	legacyHolds bool
}

type history struct {
	closed, read set // the numbers done under earlier leases, and those read with their topic
	topics, mark set // of the last lease that kept the history
	owed         set
}

type lease struct {
	progress
	topics               set
	held, valid, checked bool
}

// truth is what the promises are checked against. The protocol cannot read it.
type truth struct {
	published, owed set
	ordered         set    // subscribed since their commit
	after           [3]set // for each message, those that had committed before it got its number
	legacyRan       bool
}

type state struct {
	numbered, committed set
	subscribed          [2]bool
	leases              [2]lease
	cursor              cursor
	history             history
	truth               truth
}

// step leads to another state.
type step struct {
	who, what string
	which     int
	luck      bool // progress must not depend on it
	broken    string
	state
}

// explore returns the first broken promise, if there is one, and a shortest way to it.
func (in *instance) explore() (states int, broken, way string) {
	return explore.Model[state, step]{
		AppendSteps: in.appendSteps,
		Outcome:     func(s *step) (state, bool, string) { return s.state, s.luck, cmp.Or(s.broken, in.check(&s.state)) },
		Finished:    in.settled,
		Stuck:       stuck,
		Describe: func(s *step) string {
			return fmt.Sprintf("%s %d %s; the cursor is %+v", s.who, s.which+1, s.what, s.cursor)
		},
	}.Explore()
}

// actor collects the steps of one party.
type actor struct {
	*instance
	step
	steps []step
}

// does adds a step, and returns it so that the caller can change its state.
func (a *actor) does(what string) *step {
	a.steps = append(a.steps, a.step)
	s := &a.steps[len(a.steps)-1]
	s.what = what
	return s
}

// may adds a step that need never happen.
func (a *actor) may(what string) *step {
	s := a.does(what)
	s.luck = true
	return s
}

// appendSteps appends everything that can happen next.
func (in *instance) appendSteps(steps []step, from state) []step {
	a := actor{in, step{state: from}, steps}
	each := func(who string, count int, act func()) {
		for a.who, a.which = who, 0; a.which < count; a.which++ {
			act()
		}
	}
	each("producer", len(in.messages), a.produce)
	each("relay", len(in.relays), a.subscribe)
	each("relay", len(in.relays), a.take)
	each("relay", len(in.relays), a.serve)
	each("legacy relay", len(in.legacy), a.serveLegacy)
	return a.steps
}

// union returns the topics of all subscriptions.
func (in *instance) union(s *state) (topics set) {
	for i, subscribed := range s.subscribed {
		if subscribed {
			topics |= in.withTopics(in.relays[i])
		}
	}
	return topics
}

func (a *actor) produce() {
	m := set(1) << a.which
	subscribed := m & a.union(&a.state)
	switch {
	case a.numbered == m-1:
		s := a.may("inserts")
		s.numbered |= m
		s.truth.owed |= subscribed
		s.truth.after[a.which] = s.committed &^ s.truth.published
	case (a.numbered &^ a.committed).has(m):
		s := a.may("commits")
		s.committed |= m
		if !s.cursor.outdated {
			s.truth.owed |= subscribed & s.history.topics
		}
		if !s.truth.legacyRan {
			s.truth.ordered |= subscribed
		}
	}
}

func (a *actor) subscribe() {
	if !a.subscribed[a.which] {
		s := a.may("joins")
		s.subscribed[a.which] = true
		s.cursor.outdated = s.cursor.outdated || a.mistake != joinKeepsLease
		if a.mistake != joinOwesNothing {
			s.history.owed |= a.withTopics(a.relays[a.which]) &^ s.numbered
		}
		return
	}
	s := a.may("loses its subscription")
	s.subscribed[a.which] = false
	s.cursor.outdated = s.cursor.outdated || a.mistake != expiryKeepsLease
	left := a.union(&s.state)
	s.truth.ordered &= left
	s.history.owed &= left | s.numbered
	if a.mistake == expiryForgets {
		s.history.owed &= left
	}
}

func (a *actor) take() {
	if !a.subscribed[a.which] {
		return
	}
	s := a.does("takes the lease")
	s.luck = !a.cursor.outdated && (a.leases[0].valid || a.leases[1].valid)
	topics, closed := a.union(&a.state), a.cursor.done
	switch a.mistake {
	case ownTopics:
		topics = a.withTopics(a.relays[a.which])
	case noHistory:
		closed = 0
	case gapsAreDone:
		closed = closed.filled()
	}
	h := &s.history
	h.closed, h.read, h.topics = closed, a.readWithTopic(&a.state)&closed, topics
	if a.mistake != takeOwesNothing {
		h.owed |= topics &^ closed
	}
	s.cursor = cursor{progress: a.cursor.progress, topics: topics}
	a.fence(s)
	s.leases[a.which] = lease{progress: a.cursor.progress, topics: topics, held: true, valid: true}
}

// fence changes the token. A lease that checks it can do nothing more, so its state is dropped.
func (a *actor) fence(s *step) {
	for i := range s.leases {
		if s.leases[i].valid = false; a.mistake != checkOnlyFlag {
			s.leases[i] = lease{}
		}
	}
}

func (a *actor) serve() {
	l := a.leases[a.which]
	if !l.held {
		return
	}
	if a.mistake == checkBeforeRead && !a.cursor.outdated {
		a.does("checks the flag").leases[a.which].checked = true
	}
	if m := (a.committed &^ l.done).lowest(); m != 0 && (!a.cursor.outdated || l.checked) {
		a.read(m)
	}
	if !l.valid {
		return
	}
	if m := l.pending.lowest(); a.cursor.pending.has(m) {
		a.retry(m)
	}
	s := a.does("settles")
	s.cursor.progress, s.history.mark = l.progress, l.done.prefix()
	if a.mistake == markAtPosition {
		s.history.mark = l.done.filled()
	}
}

func (a *actor) read(m set) {
	s := a.does("reads")
	l := &s.leases[a.which]
	l.done, l.checked = l.done|m, false
	lacks := !a.withTopics(a.relays[a.which]).has(m)
	switch {
	case !l.topics.has(m), lacks && a.mistake == skipLacking:
	case lacks && a.mistake != sendAnyTopic, l.pending != 0 && a.mistake != parkedUnordered:
		l.pending |= m
	default:
		a.publish(s, m)
	}
}

// retry handles the first pending message.
func (a *actor) retry(m set) {
	switch {
	case a.withTopics(a.relays[a.which]).has(m):
		s := a.does("publishes a pending message")
		s.leases[a.which].pending &^= m
		a.publish(s, m)
	case !a.leases[a.which].topics.has(m) && a.mistake != neverFail:
		l := &a.does("fails a pending message").leases[a.which]
		l.pending, l.failed = l.pending&^m, l.failed|m
	}
}

func (a *actor) publish(s *step, m set) {
	t := &s.truth
	if !a.withTopics(a.relays[a.which]).has(m) {
		s.broken = misrouted
	}
	t.published |= m
	t.ordered &^= m
	for i := range t.after {
		if m == 1<<i && t.after[i].has(t.ordered) {
			s.broken = overtaken
		}
		t.after[i] &^= m
	}
}

func (a *actor) serveLegacy() {
	topics := a.withTopics(a.legacy[a.which])
	if c := a.cursor; !c.legacyHolds || c.topics != topics {
		s := a.may("takes the lease")
		a.fence(s)
		s.cursor.topics, s.cursor.legacyHolds, s.cursor.overwritten = topics, true, c.overwritten || c.topics != topics
		s.truth.legacyRan, s.truth.ordered, s.truth.after = true, 0, [3]set{}
		return
	}
	if m := (a.committed &^ a.cursor.done).lowest(); m != 0 {
		s := a.may("reads and settles")
		s.cursor.done |= m
		s.truth.published |= m & topics
	}
	if m := a.cursor.pending.lowest(); m != 0 {
		s := a.may("publishes a pending message")
		s.cursor.pending &^= m
		s.truth.published |= m
	}
}

// readWithTopic returns the numbers to which, by the history, their message's topic applies.
func (in *instance) readWithTopic(s *state) set {
	h, overwritten := s.history, s.cursor.overwritten
	if in.mistake == compareTopics {
		overwritten = s.cursor.topics != h.topics
	}
	if overwritten && in.mistake != trustLegacy {
		h.topics &= h.mark
	}
	return h.read | h.topics&^h.closed
}

// check returns the promise that a listing or retention would break in this state, if any.
func (in *instance) check(s *state) string {
	read, done := in.readWithTopic(s), s.cursor.done&^s.cursor.pending
	deletable, needed := done, ^s.truth.published
	if (done & read &^ s.cursor.failed).has(needed) {
		return skipped
	}
	if in.mistake != deleteFailed {
		deletable &^= s.cursor.failed
	}
	if in.mistake != deleteOwed {
		deletable &^= s.history.owed &^ read
	}
	if in.otherRoute {
		needed &= s.truth.owed
	} else if in.mistake != deleteUnread {
		deletable &= read
	}
	if deletable.has(needed) {
		return deleted
	}
	return ""
}

// settled reports whether everything is done, or waits for a relay that has a subscription.
// Without any subscription, no progress is promised.
func (in *instance) settled(s *state) bool {
	topics := in.union(s)
	return topics == 0 || s.cursor.done == s.committed && s.cursor.pending.lowest()&^topics == 0
}
