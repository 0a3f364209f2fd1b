package numbering

import (
	"fmt"
	"slices"

	"github.com/postrider/postrider/test/model/internal/explore"
)

const messages = 3

// instance says what may happen.
type instance struct {
	messages, sequencers, relays   int
	freeze, crash, failover, reset bool
	surveys                        bool
	mistake                        mistake
}

// mistake leaves one rule out.
type mistake string

const (
	dirtyRead          mistake = "the list has uncommitted rows"
	lowWaterMark       mistake = "the list begins after the last moved row"
	twoSnapshots       mistake = "the list is read by two statements"
	deleteRange        mistake = "a range is deleted instead of the list"
	scanWaits          mistake = "the move waits for uncommitted rows"
	noLock             mistake = "the counter is not locked"
	counterBeforeLock  mistake = "the counter is read only before the lock"
	trustCounter       mistake = "the counter is not compared with the numbers in use"
	noTimeout          mistake = "the server keeps the transaction of a frozen sequencer"
	readAnywhere       mistake = "a read does not prove its origin"
	settleAnywhere     mistake = "a settle does not prove its origin"
	noStartTime        mistake = "the origin lacks the server's start time"
	surveyDuringInsert mistake = "a survey does not wait for running INSERTs"
	noDirtySurvey      mistake = "a survey reads only committed rows"
	onlyDirtySurvey    mistake = "a survey takes uncommitted deletions for final"
	windowAnywhere     mistake = "a window is used on another origin"
)

// The promises, as they are reported when broken.
const (
	phantom   = "an uncommitted message was published"
	overtaken = "a message has overtaken an earlier one of its key"
	reused    = "a number was given twice"
	skipped   = "an unsent message counts as sent"
	stuck     = "a committed message can no longer be sent"
)

// fate is the state of a message on one server.
type fate uint8

const (
	absent  fate = iota
	drawn        // has an arrival, and no row yet
	open         // inserted, not committed
	waiting      // committed, in postrider_outbox
	moved        // deleted from postrider_outbox
)

// list has messages, which count from 1, and then zeros.
type list [messages]uint8

func (l list) items() []uint8 {
	if end := slices.Index(l[:], 0); end >= 0 {
		return l[:end]
	}
	return l[:]
}

func (l *list) add(message uint8) { l[len(l.items())] = message }

type server struct {
	up           bool
	fates        [messages + 1]fate
	arrivals     list // in the order of the INSERTs
	log          list // by number
	counter, pos uint8
}

type sequencer struct {
	locked, frozen bool
	on             uint8 // the server of its transaction
	last           uint8 // the counter as it has read it
	before         uint8 // the counter before the list
	batch          list
	scanned        uint8 // how many arrivals the list has passed
}

type relay struct {
	leased      bool
	origin, pos uint8
}

type state struct {
	servers             [2]server
	survivor            uint8 // 1 once the copy is taken
	sequencers          [2]sequencer
	relays              [2]relay
	window, survey      window
	enqueued, published [messages + 1]bool
}

// step leads to another state.
type step struct {
	who, what string
	which, on uint8
	luck      bool // progress must not depend on it
	broken    string
	state
}

// explore returns the first broken promise, if there is one, and a shortest way to it.
func (in instance) explore() (states int, broken, way string) {
	return explore.Model[state, step]{
		Start:       state{servers: [2]server{{up: true}}},
		AppendSteps: in.appendSteps,
		Outcome:     func(s *step) (state, bool, string) { return s.state, s.luck, s.broken },
		Finished:    (*state).settled,
		Stuck:       stuck,
		Describe: func(s *step) string {
			return fmt.Sprintf("server %d: %s %d %s; the message table has %v", s.on+1, s.who, s.which+1, s.what, s.servers[s.on].log.items())
		},
	}.Explore()
}

// actor collects the steps of one party on one server.
type actor struct {
	instance
	step
	steps *[]step
}

// does adds a step. The function changes a copy of the state.
func (a actor) does(what string, change func(s *step, db *server)) {
	*a.steps = append(*a.steps, a.step)
	s := &(*a.steps)[len(*a.steps)-1]
	s.what = what
	change(s, &s.servers[s.on])
}

// may adds a step that need never happen.
func (a actor) may(what string, change func(*step, *server)) {
	a.luck = true
	a.does(what, change)
}

// appendSteps appends everything that can happen next.
func (in instance) appendSteps(steps []step, from state) []step {
	for on, db := range from.servers {
		each := func(who string, count int, act func(actor, server)) {
			for which := range uint8(count) {
				act(actor{in, step{who: who, which: which, on: uint8(on), state: from}, &steps}, db)
			}
		}
		if db.up {
			each("producer", in.messages, actor.produce)
			each("sequencer", in.sequencers, actor.number)
			each("relay", in.relays, actor.relay)
			each("surveyor", 1, actor.surveyStep)
			each("fault", 1, actor.fail)
		}
	}
	return steps
}

func (a actor) produce(db server) {
	m := a.which + 1
	switch {
	case db.fates[m] == drawn:
		a.may("writes its row", func(_ *step, db *server) { db.fates[m] = open })
	case db.fates[m] == open:
		a.may("commits", func(_ *step, db *server) { db.fates[m] = waiting })
		a.may("rolls back", func(_ *step, db *server) { db.fates[m] = absent })
	case !a.enqueued[m] && (m != 2 || a.enqueued[1] && db.fates[1] != open && db.fates[1] != drawn):
		a.may("inserts", func(s *step, db *server) {
			s.enqueued[m], db.fates[m] = true, open
			if a.surveys {
				db.fates[m] = drawn
			}
			db.arrivals.add(m)
		})
	}
}

// number is numberBatch of store/mysqlstore.
func (a actor) number(db server) {
	n := a.state.sequencers[a.which]
	rollBack := func(s *step, _ *server) { s.sequencers[s.which] = sequencer{} }
	switch {
	case n.batch == (list{}):
		a.list(db, sequencer{on: a.on, before: db.counter})
	case n.on != a.on:
	case !n.locked:
		a.does("rolls back", rollBack)
		a.lock(db, n)
		if a.mistake == twoSnapshots {
			a.list(db, n)
		}
	case n.frozen:
		a.may("wakes", func(s *step, _ *server) { s.sequencers[s.which].frozen = false })
		if a.mistake != noTimeout {
			a.does("is disconnected by the server", rollBack)
		}
	default:
		a.does("rolls back", rollBack)
		if a.freeze {
			a.may("freezes", func(s *step, _ *server) { s.sequencers[s.which].frozen = true })
		}
		if a.mistake != scanWaits || !slices.Contains(db.fates[:], open) {
			a.does("moves the batch and commits", a.move)
		}
	}
}

// lock leads on only if the list is still current. A counter that was set back hides a change,
// and then the count of moved rows shows it.
func (a actor) lock(db server, n sequencer) {
	n.locked, n.last = true, max(db.counter, uint8(len(db.log.items())))
	current := db.counter == n.before
	if a.reset {
		current = current && !slices.ContainsFunc(n.batch.items(), func(m uint8) bool { return db.fates[m] == moved })
	}
	switch a.mistake {
	case trustCounter:
		n.last = db.counter
	case counterBeforeLock:
		n.last, current = n.before, true
	}
	if other := a.state.sequencers[1-a.which]; current && (!other.locked || other.on != a.on || a.mistake == noLock) {
		a.does("locks", func(s *step, _ *server) { s.sequencers[s.which] = n })
	}
}

// list may cut the batch after any row.
func (a actor) list(db server, n sequencer) {
	arrivals := db.arrivals.items()
	for at := n.scanned; int(at) < len(arrivals); at++ {
		m := arrivals[at]
		if a.skips(at) || a.mistake == lowWaterMark && slices.ContainsFunc(arrivals[at:], func(m uint8) bool { return db.fates[m] == moved }) {
			continue
		}
		if db.fates[m] == waiting || db.fates[m] == open && a.mistake == dirtyRead {
			n.batch.add(m)
			n.scanned = at + 1
			a.does("lists a batch", func(s *step, _ *server) { s.sequencers[s.which] = n })
		}
	}
}

func (a actor) move(s *step, db *server) {
	n := s.sequencers[s.which]
	s.sequencers[s.which], db.counter = sequencer{}, n.last
	for _, m := range n.batch.items() {
		if db.counter == messages || db.log[db.counter] != 0 {
			s.broken = reused
			return
		}
		db.log[db.counter] = m
		db.counter++
	}
	for _, m := range db.arrivals[:n.scanned] {
		if db.fates[m] == waiting && (slices.Contains(n.batch[:], m) || a.mistake == deleteRange) {
			db.fates[m] = moved
		}
	}
}

// relay may pause between any two steps, so it also stands for a frozen relay.
func (a actor) relay(db server) {
	a.does("takes the lease", func(s *step, db *server) { s.relays[s.which] = relay{true, s.on, db.pos} })
	r := a.state.relays[a.which]
	if !r.leased {
		return
	}
	proved := r.origin == a.on || a.crash && a.mistake == noStartTime
	if (proved || a.mistake == readAnywhere) && r.pos < db.counter {
		a.does("publishes", func(s *step, db *server) {
			m := db.log[r.pos]
			if db.fates[m] < waiting {
				s.broken = phantom
			} else if m == 2 && db.fates[1] >= waiting && !s.published[1] {
				s.broken = overtaken
			}
			s.published[m] = true
			s.relays[s.which].pos++
		})
	}
	if proved || a.mistake == settleAnywhere {
		a.does("settles", func(s *step, db *server) {
			db.pos = r.pos
			if slices.ContainsFunc(db.log[:db.pos], func(m uint8) bool { return m != 0 && !s.published[m] }) {
				s.broken = skipped
			}
		})
	}
}

func (a actor) fail(db server) {
	if a.reset && slices.Contains(db.fates[:], waiting) {
		a.may("sets the counter back", func(_ *step, db *server) { db.counter = 0 })
	}
	if a.survivor == 0 && (a.crash || a.failover) {
		a.may("takes the copy", func(s *step, _ *server) {
			for m, f := range db.fates {
				if f == open || f == drawn {
					db.fates[m] = absent
				}
			}
			db.up = a.failover
			s.servers[1], s.survivor = db, 1
		})
	}
	if a.on != a.survivor {
		a.does("stops the server", func(s *step, db *server) {
			*db, s.servers[1].up = server{}, true
			for i, n := range s.sequencers {
				if n.on == s.on {
					s.sequencers[i] = sequencer{}
				}
			}
		})
	}
}

// settled reports whether every committed message of the surviving server counts as sent, and was sent.
func (s state) settled() bool {
	db := s.servers[s.survivor]
	for m, f := range db.fates {
		if f >= waiting && !(s.published[m] && slices.Contains(db.log[:db.pos], uint8(m))) {
			return false
		}
	}
	return true
}
