package conformance

import (
	"cmp"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// modelTests compare the store with a small model.
func modelTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{{name: "random histories of one shard", alone: true, run: func(r *storeRig[Tx]) {
		var runs atomic.Int64
		properties(r.t, 20, 1000, func(t *rapid.T) {
			run := runs.Add(1)
			m := &modelRun[Tx]{storeRig: r.in(t), t: t, topic: fmt.Sprint("topic", run), route: fmt.Sprint("route", run)}
			m.open(false)
			defer func() { _ = m.lease.Close(r.ctx) }()
			t.Repeat(map[string]func(*rapid.T){
				"enqueue":   m.enqueueSome,
				"receive":   m.receiveSome,
				"settle":    m.settleSome,
				"hand over": m.handOver,
				"fence":     m.fence,
				"operate":   m.operateSome,
			})
			m.drainAll()
		})
	}}}
}

// modelMessage is the model's state of one message.
type modelMessage struct {
	name, key string
	far       bool  // NotBefore is far in the future
	seq       int64 // 0 until the message was received
	arrival   int64 // arrival number of the latest delivery from the parked set; 0: unknown

	// These fields are valid only while the message is parked.
	state    outbox.State
	closes   bool // the lease counts the message among those that block its key
	changed  bool // an operator has settled the message, and the lease does not know it yet
	due      bool // pending, retrying or scheduled, and the time has come
	attempts int
	replay   bool

	// These fields are valid for the current lease.
	handed, returned bool
	parkedWhenHanded bool
	delivery         storage.Delivery
}

// modelRun is one random history. It has a route and a topic of its own, and the model's state
// of each message.
type modelRun[Tx any] struct {
	*storeRig[Tx]
	t            *rapid.T
	topic, route string
	count        int

	lease  storage.Lease
	hold   bool
	log    []*modelMessage // not settled, ordered by number
	sent   []*modelMessage // settled and not parked
	parked []*modelMessage // ordered by arrival
	out    []*modelMessage // in flight on this lease, in the order of delivery
}

// open acquires the lease and compares its state with the model.
func (m *modelRun[Tx]) open(hold bool) {
	m.hold = hold
	lease, err := m.h.Store.Acquire(m.ctx, claim(route(m.route), topics(m.topic), start(relay.StartNow), func(c *storage.Claim) { c.Hold = hold }))
	m.ok("acquire", err)
	m.lease = lease
	m.out = nil
	closed := map[string]int{}
	for _, x := range m.parked {
		x.handed, x.returned = false, false
		if !hold && x.state == outbox.StateFailed {
			x.closes, x.changed = false, false
		}
		if x.closes {
			closed[x.key]++
		}
	}
	for _, x := range m.log {
		x.handed, x.returned = false, false
	}
	m.closedKeys(lease, closed)
}

// closing reports whether a parked message blocks the later messages of its key.
func (x *modelMessage) closing() bool {
	return x.closes && x.state != outbox.StateBlocked && !x.changed
}

// place returns the place of a parked message in its key's order.
func (x *modelMessage) place() storage.Place {
	switch {
	case x.closes:
		return storage.PlaceKept
	case x.state == outbox.StateScheduled:
		return storage.PlaceNext
	default:
		return storage.PlaceNone
	}
}

// available returns the messages that the store may deliver next: the next one from the message
// table, and the parked messages whose turn it is within their key.
func (m *modelRun[Tx]) available() (next *modelMessage, parked []*modelMessage) {
	for _, x := range m.log {
		if !x.handed {
			next = x
			break
		}
	}
	shut := map[string]bool{}
	for _, x := range m.parked {
		shut[x.key] = shut[x.key] || x.closing()
	}
	waits := map[string]bool{} // keys with an earlier follower that was not delivered yet
	for _, x := range m.parked {
		switch {
		case x.handed:
		case x.due || x.changed:
			parked = append(parked, x)
		case x.state == outbox.StateBlocked && (x.key == "" || !shut[x.key] && !waits[x.key]):
			waits[x.key] = true
			parked = append(parked, x)
		}
	}
	return next, parked
}

func (m *modelRun[Tx]) enqueueSome(t *rapid.T) {
	keys := rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "a", "b"}), 1, 5).Draw(t, "keys")
	commits := rapid.IntRange(0, 9).Draw(t, "commits") > 0
	far := rapid.IntRange(0, 19).Draw(t, "far") == 0
	var msgs []outbox.Message
	var fresh []*modelMessage
	for _, key := range keys {
		m.count++
		x := &modelMessage{name: fmt.Sprint(m.count), key: key, far: far}
		msg := message(key, x.name)
		msg.Topic = m.topic
		if far {
			msg.NotBefore = time.Date(2999, 1, 1, 0, 0, 0, 0, time.UTC)
		}
		msgs, fresh = append(msgs, msg), append(fresh, x)
	}
	tx := m.begin()
	m.enqueueIn(tx, msgs...)
	if !commits {
		m.rollback(tx)
		return
	}
	m.commit(tx)
	m.log = append(m.log, fresh...)
}

func (m *modelRun[Tx]) receiveSome(t *rapid.T) {
	limit := rapid.IntRange(1, 6).Draw(t, "max")
	if next, parked := m.available(); next == nil && len(parked) == 0 {
		m.quietFor(m.lease, 5*time.Millisecond)
		return
	}
	for _, d := range m.receive(m.lease, limit) {
		m.handedOut(d)
	}
}

// handedOut checks one delivery against the model.
func (m *modelRun[Tx]) handedOut(d storage.Delivery) {
	next, parked := m.available()
	var x *modelMessage
	state, place := outbox.StatePending, storage.PlaceNext
	if d.Parked {
		if i := slices.IndexFunc(parked, func(x *modelMessage) bool { return x.name == d.Message.Type }); i >= 0 {
			x = parked[i]
			place = x.place()
			if x.changed {
				state = x.state
			}
		}
	} else if next != nil && next.name == d.Message.Type {
		x = next
		if x.far {
			state = outbox.StateScheduled
		}
	}
	if x == nil {
		m.t.Fatalf("received %s of key %q (parked %v), which is not its turn", d.Message.Type, d.Message.Key, d.Parked)
	}
	if d.State != state || d.Attempts != x.attempts || d.Message.Key != x.key {
		m.t.Fatalf("received %s as %q with %d attempts and key %q, want %q, %d, %q", x.name, d.State, d.Attempts, d.Message.Key, state, x.attempts, x.key)
	}
	if x.key != "" && d.Place != place || d.Changed() != x.changed || (d.Message.Replay > 0) != x.replay {
		m.t.Fatalf("received %s (%s) at place %d, changed %v, as replay %d; want place %d, %v, %v", x.name, x.state, d.Place, d.Changed(), d.Message.Replay, place, x.changed, x.replay)
	}
	m.checkArrival(x, d)
	if x.seq != 0 && x.seq != d.Seq {
		m.t.Fatalf("%s has number %d, and had %d before", x.name, d.Seq, x.seq)
	}
	x.seq, x.handed, x.parkedWhenHanded, x.delivery = d.Seq, true, d.Parked, d
	m.out = append(m.out, x)
}

// checkArrival checks that the arrival numbers of a key's parked messages follow the key's
// order.
func (m *modelRun[Tx]) checkArrival(x *modelMessage, d storage.Delivery) {
	if d.Parked != (d.Arrival > 0) {
		m.t.Fatalf("%s came with arrival number %d", x.name, d.Arrival)
	}
	x.arrival = d.Arrival
	last := int64(0)
	for _, p := range m.parked {
		if p.key != x.key || p.key == "" || p.arrival == 0 {
			continue
		}
		if p.arrival <= last {
			m.t.Fatalf("%s has arrival number %d, after %d", p.name, p.arrival, last)
		}
		last = p.arrival
	}
}

// settleSome settles some messages with random outcomes that a relay could choose. It keeps the
// order within a key, and blocks messages behind parked ones.
func (m *modelRun[Tx]) settleSome(t *rapid.T) {
	var outcomes []storage.Outcome
	waits := map[string]bool{}
	for _, x := range slices.Clone(m.out) {
		if x.key != "" && waits[x.key] || rapid.IntRange(0, 3).Draw(t, "leave") == 0 {
			waits[x.key] = true
			continue
		}
		outcome := m.draw(t, x)
		outcomes = append(outcomes, outcome)
		m.record(x, outcome)
	}
	m.settle(m.lease, outcomes...)
}

// draw chooses an outcome for a message in flight.
func (m *modelRun[Tx]) draw(t *rapid.T, x *modelMessage) storage.Outcome {
	switch {
	case m.wasReturned(x.key):
		return returned(x.delivery)[0]
	case x.delivery.State != outbox.StatePending:
		return as(x.delivery.State, x.delivery)[0]
	case m.behind(x):
		return blocked(x.delivery)[0]
	}
	switch rapid.IntRange(0, 9).Draw(t, "outcome") {
	case 0, 1:
		return retrying(x.delivery, 0)
	case 2:
		return retrying(x.delivery, time.Hour)
	case 3:
		return failed(x.delivery)
	case 4:
		return returned(x.delivery)[0]
	case 5:
		return pending(x.delivery, time.Microsecond)
	case 6:
		return pending(x.delivery, time.Hour)
	}
	return sent(x.delivery)[0]
}

func (m *modelRun[Tx]) wasReturned(key string) bool {
	is := func(x *modelMessage) bool { return key != "" && x.key == key && x.returned }
	return slices.ContainsFunc(m.log, is) || slices.ContainsFunc(m.parked, is)
}

// behind reports whether an earlier message of the same key is parked.
func (m *modelRun[Tx]) behind(x *modelMessage) bool {
	if x.key == "" || x.delivery.Place == storage.PlaceNone {
		return false
	}
	for _, p := range m.parked {
		if p == x {
			return false
		}
		if p.key == x.key && p.closes && !p.changed {
			return true
		}
	}
	return false
}

// record applies an outcome to the model.
func (m *modelRun[Tx]) record(x *modelMessage, o storage.Outcome) {
	m.out = without(m.out, x)
	if o.Returned() {
		x.returned = true
		return
	}
	if !x.parkedWhenHanded {
		m.log = without(m.log, x)
	}
	x.handed = false
	closes := o.Closes(m.hold)
	switch {
	case o.State == outbox.StateSent:
		m.parked = without(m.parked, x)
		m.sent = append(m.sent, x)
		x.arrival = 0
		return
	case x.delivery.Changed():
		x.closes, x.changed = false, false
		return
	case x.parkedWhenHanded && x.state == outbox.StateDiscarded:
		x.closes, x.changed, x.attempts = closes, closes, o.Attempts
		return
	case !slices.Contains(m.parked, x):
		m.parked = append(m.parked, x)
	case x.state == outbox.StateScheduled && (o.State == outbox.StateBlocked || o.State == outbox.StatePending):
		m.parked = append(without(m.parked, x), x) // the message takes its place in the order now
		x.arrival = 0
	}
	x.state, x.closes, x.attempts = o.State, closes, o.Attempts
	x.due = o.RetryAfter < time.Hour && (o.State == outbox.StateRetrying || o.State == outbox.StatePending)
}

// handOver closes the lease and acquires the next one.
func (m *modelRun[Tx]) handOver(t *rapid.T) {
	m.close(m.lease)
	m.open(rapid.Bool().Draw(t, "hold"))
}

// fence takes the lease over without closing it, as after a crash. It then checks that the old
// lease can settle nothing.
func (m *modelRun[Tx]) fence(t *rapid.T) {
	old, attempt := m.lease, []storage.Outcome(nil)
	for _, x := range m.out {
		attempt = append(attempt, m.draw(t, x))
	}
	m.open(rapid.Bool().Draw(t, "hold"))
	m.fenced(old, attempt...)
	m.close(old)
}

// drainAll acquires a new lease and sends everything that can be sent.
func (m *modelRun[Tx]) drainAll() {
	m.close(m.lease)
	m.open(false)
	for {
		next, parked := m.available()
		if next == nil && len(parked) == 0 {
			break
		}
		for _, d := range m.receive(m.lease, 10) {
			m.handedOut(d)
		}
		var outcomes []storage.Outcome
		for _, x := range slices.Clone(m.out) {
			o := sent(x.delivery)[0]
			if x.delivery.State != outbox.StatePending {
				o = as(x.delivery.State, x.delivery)[0]
			} else if m.behind(x) {
				o = blocked(x.delivery)[0]
			}
			outcomes = append(outcomes, o)
			m.record(x, o)
		}
		m.settle(m.lease, outcomes...)
	}
	m.quietFor(m.lease, 5*time.Millisecond)
	for _, x := range m.parked {
		if x.due || x.changed || x.state == outbox.StateBlocked && !slices.ContainsFunc(m.parked, func(y *modelMessage) bool { return y.key == x.key && y.closing() }) {
			m.t.Fatalf("%s of key %q is stuck as %s", x.name, x.key, x.state)
		}
	}
}

// without returns the list without x.
func without(list []*modelMessage, x *modelMessage) []*modelMessage {
	return slices.DeleteFunc(slices.Clone(list), func(y *modelMessage) bool { return y == x })
}

// operateSome performs a random action of an operator on random messages. The lease does not
// know of it.
func (m *modelRun[Tx]) operateSome(t *rapid.T) {
	actions := []admin.Action{admin.Retry, admin.Release, admin.Discard, admin.Replay}
	action := rapid.SampledFrom(actions).Draw(t, "action")
	chosen := slices.DeleteFunc(slices.Concat(m.parked, m.sent), func(*modelMessage) bool { return !rapid.Bool().Draw(t, "this one") })
	// Replayed messages arrive in the order of their numbers, not in the order in which they were sent.
	slices.SortFunc(chosen, func(a, b *modelMessage) int { return cmp.Compare(a.seq, b.seq) })
	var seqs, want []int64
	for _, x := range chosen {
		seqs = append(seqs, x.seq)
		if m.change(x, action) {
			want = append(want, x.seq)
		}
	}
	changed := m.storeRig.operate(admin.Operation{Action: action, Route: m.route, Seqs: seqs})
	slices.Sort(changed)
	if !slices.Equal(changed, want) {
		m.t.Fatalf("%s of %v changed %v, want %v", action, seqs, changed, want)
	}
}

// change applies the action to the model. It returns false if the action does not apply to the
// message.
func (m *modelRun[Tx]) change(x *modelMessage, action admin.Action) bool {
	parked := slices.Contains(m.parked, x)
	switch {
	case action == admin.Discard && parked && x.state != outbox.StateDiscarded:
		x.state, x.due, x.changed = outbox.StateDiscarded, false, x.closes
	case action == admin.Release && parked && x.state == outbox.StateFailed && x.closing():
		x.changed = true
	case action == admin.Retry && parked && x.state != outbox.StateBlocked:
		if x.state != outbox.StateScheduled && x.state != outbox.StatePending {
			x.state = outbox.StateRetrying
		}
		x.due, x.changed, x.attempts = true, false, 0
	case action == admin.Replay && !parked:
		m.sent = without(m.sent, x)
		m.parked = append(m.parked, x)
		x.state, x.closes, x.changed, x.due, x.attempts, x.replay = outbox.StatePending, false, false, true, 0, true
	default:
		return false
	}
	return true
}
