package spill

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// The model has few numbers, keys and reasons, so that events often meet.
const modelNumbers = 12

var (
	modelKeys         = []string{"", "k", "l"}
	modelDestinations = []string{"a", "b"}
	modelReasons      = []Reason{{}, forTurn, forOutage, forRefusal, {Cause: Turn, Destination: "b"}}
)

// model gives each event to a Record, and to a plain table from which it counts everything again.
type model struct {
	t         *testing.T
	random    *rand.Rand
	record    Record
	rows      map[int64]*modelRow
	closedFor map[string]Reason
}

type modelRow struct {
	Message // without a key, unless it closes that or was retried
	why     Reason
	state   State
	seen    bool // since the latest audit began
}

func (row *modelRow) isPending() bool  { return row.state == Parked || row.state == Recalled }
func (row *modelRow) isInMemory() bool { return row.state == Returned || row.state == Discarded }
func (row *modelRow) isEvicted() bool  { return row.why.Cause == Turn || row.why.Cause == Outage }
func (row *modelRow) isWaiting() bool  { return row.isEvicted() && row.state == Parked }
func (row *modelRow) mayVanish() bool  { return row.isPending() && !row.Closes }

func TestRecordEqualsARecountAfterRandomEvents(t *testing.T) {
	const seeds, events = 10, 300
	for seed := range uint64(seeds) {
		m := model{t: t, random: rand.New(rand.NewPCG(seed, 0)), rows: map[int64]*modelRow{}, closedFor: map[string]Reason{}}
		for event := range events {
			m.randomEvent()
			m.checkMessages()
			m.checkGroups()
			m.checkKeys()
			if t.Failed() {
				t.Fatalf("seed %d, event %d", seed, event)
			}
		}
		m.checkNothingIsLeft()
	}
}

func pick[T any](random *rand.Rand, from []T) T { return from[random.IntN(len(from))] }

func (m *model) randomEvent() {
	seq, why := m.random.Int64N(modelNumbers), pick(m.random, modelReasons)
	pick(m.random, []func(){
		func() { m.park(seq, why) },
		func() { m.park(seq, why) },
		func() { m.park(seq, why) },
		func() { m.block(seq, why) },
		func() { m.block(seq, Reason{}) },
		func() { m.recall(why) },
		func() { m.handOut(seq) },
		func() { m.handOut(seq) },
		func() { m.discard(seq) },
		func() { m.end(seq) },
		func() { m.confirm(seq) },
		m.nextAudit,
	})()
}

func (m *model) park(seq int64, why Reason) {
	message := Message{Seq: seq, Key: pick(m.random, modelKeys), Arrival: m.random.Int64N(4)}
	message.Closes = m.random.IntN(3) == 0
	m.record.Park(message, why)
	m.put(message, Parked, why)
}

func (m *model) block(seq int64, why Reason) {
	message := Message{Seq: seq, Key: pick(m.random, modelKeys[1:]), Closes: true}
	m.record.Block(message, why)
	if why.Cause == NoCause {
		why = m.closedFor[message.Key]
	}
	m.put(message, Blocked, why)
}

func (m *model) put(message Message, state State, why Reason) {
	m.remove(message.Seq)
	if why.Cause == NoCause {
		return
	}
	switch {
	case message.Key != "" && message.Closes:
		message.Arrival = 0
		m.closedFor[message.Key] = why
	case message.Key == "" || message.Arrival == 0:
		message = Message{Seq: message.Seq}
	}
	m.rows[message.Seq] = &modelRow{Message: message, why: why, state: state, seen: true}
}

func (m *model) remove(seq int64) {
	delete(m.rows, seq)
	maps.DeleteFunc(m.closedFor, func(key string, _ Reason) bool {
		return m.count(func(row *modelRow) bool { return row.Key == key }) == 0
	})
}

func (m *model) end(seq int64) {
	m.record.End(seq)
	m.remove(seq)
}

func (m *model) recall(why Reason) {
	if !m.record.Waits(why) {
		return
	}
	for _, seq := range m.record.Recall(nil, m.record.groups[why], 1, noneUnavailable, now) {
		row := m.rows[seq]
		check(m.t, "the recalled message has waited", row.isWaiting(), true)
		check(m.t, "it passes parked ones", m.count(func(other *modelRow) bool {
			return other.state == Parked && precedes(other.Message, row.Message)
		}), 0)
		row.state, row.seen = Recalled, true
	}
}

// precedes reports whether both are retried messages of one key, and a has arrived first.
func precedes(a, b Message) bool { return a.Key == b.Key && a.Arrival != 0 && a.Arrival < b.Arrival }

func (m *model) handOut(seq int64) {
	row := m.rows[seq]
	if row == nil {
		row = &modelRow{Message: Message{Seq: seq}}
		m.rows[seq] = row
	}
	wantWhy, wantOrigin := Reason{}, Due
	if row.isEvicted() && row.state != Blocked {
		wantWhy = row.why
	}
	if row.state == Recalled {
		wantOrigin = OnRequest
	}
	why, origin := m.record.Return(seq)
	check(m.t, "reason of a returned message", why, wantWhy)
	check(m.t, "origin of a returned message", origin, wantOrigin)
	row.state = Returned
}

func (m *model) discard(seq int64) {
	m.record.Discard(seq)
	row := m.rows[seq]
	if row != nil && row.isInMemory() {
		row.state = Discarded
	}
}

func (m *model) confirm(seq int64) {
	m.record.Confirm(seq)
	if m.rows[seq] != nil {
		m.rows[seq].seen = true
	}
}

// nextAudit ends the running audit, and begins another.
func (m *model) nextAudit() {
	gone := m.numbers(func(row *modelRow) bool { return row.mayVanish() && !row.seen })
	checkSlice(m.t, "gone", slices.Sorted(slices.Values(m.record.EndAudit())), gone)
	for _, seq := range gone {
		m.remove(seq)
	}
	m.record.BeginAudit()
	for _, row := range m.rows {
		row.seen = false
	}
}

// numbers returns the numbers of the matching rows, in order.
func (m *model) numbers(matches func(*modelRow) bool) (seqs []int64) {
	for seq := range int64(modelNumbers) {
		if m.rows[seq] != nil && matches(m.rows[seq]) {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// behindRefusal reports whether a retried message's key begins with one that waits for a time.
func (m *model) behindRefusal(row *modelRow) bool {
	first := row
	for _, other := range m.rows {
		earlier := other.Arrival < first.Arrival || (other.Arrival == first.Arrival && other.Seq < first.Seq)
		if other.Key == row.Key && other.Arrival != 0 && earlier {
			first = other
		}
	}
	return row.Arrival != 0 && !first.isEvicted()
}

func (m *model) count(matches func(*modelRow) bool) int { return len(m.numbers(matches)) }

func (m *model) checkMessages() {
	t, r := m.t, &m.record
	check(t, "entries", len(r.entries), len(m.rows))
	check(t, "needs an audit", r.NeedsAudit(), m.count((*modelRow).mayVanish) > 0)
	check(t, "count in memory", r.InMemoryLen(), m.count((*modelRow).isInMemory))
	checkSlice(t, "in memory", slices.Sorted(slices.Values(r.InMemory())), m.numbers((*modelRow).isInMemory))
	awaited := maps.Collect(r.Awaited())
	checkSlice(t, "awaited", slices.Sorted(maps.Keys(awaited)), m.numbers(func(row *modelRow) bool {
		return row.isEvicted() && row.isPending() && !m.behindRefusal(row)
	}))
	for seq, row := range m.rows {
		check(t, "discarded", r.Discarded(seq), row.state == Discarded)
	}
}

func (m *model) checkGroups() {
	t, r := m.t, &m.record
	recallable := slices.Collect(r.Recallable())
	waiting := 0
	for _, why := range modelReasons {
		g := r.groups[why]
		members := m.count(func(row *modelRow) bool { return row.why == why })
		check(t, "group exists", g != nil, members > 0)
		if why.Cause != NoCause {
			check(t, "account", r.Account(why.Destination).Count(why.Cause), members)
		}
		waits := m.count(func(row *modelRow) bool { return row.why == why && row.isWaiting() }) > 0
		check(t, "waits", r.Waits(why), waits)
		check(t, "recallable", slices.Contains(recallable, g), waits)
		if waits {
			waiting++
		}
		for state := Parked; g != nil && state < states; state++ {
			check(t, "count of a state", g.Count(state), m.count(func(row *modelRow) bool { return row.why == why && row.state == state }))
		}
	}
	check(t, "recallable groups", r.RecallableLen(), waiting)
	check(t, "owners", r.Owners(), waiting)
}

func (m *model) checkKeys() {
	for _, key := range modelKeys {
		members := m.count(func(row *modelRow) bool { return key != "" && row.Key == key })
		check(m.t, "key exists", m.record.keys[key] != nil, members > 0)
		for arrival := range int64(5) {
			next := Message{Key: key, Arrival: arrival}
			earlier := m.count(func(row *modelRow) bool { return precedes(row.Message, next) })
			check(m.t, "overtakes", m.record.Overtakes(next), earlier > 0)
		}
	}
}

func (m *model) checkNothingIsLeft() {
	r := &m.record
	for seq := range int64(modelNumbers) {
		r.End(seq)
	}
	for _, name := range modelDestinations {
		r.Forget(name)
	}
	left := []int{len(r.entries), len(r.groups), len(r.accounts), len(r.keys), len(r.recallable), len(r.inMemory), r.unaudited}
	checkSlice(m.t, "left at the end", left, make([]int, len(left)))
}
