package spill

import (
	"cmp"
	"maps"
	"slices"
)

// State is where a spilled message waits. A message without a state is unread, has been in memory
// since it was read, waits in the store for a time of its own, or is done.
//
//	         ┌─ Backlog.Pop ── Deferred
//	         ▼                    ▲
//	     in memory ───────────────┘ Backlog.Prepend, Backlog.Append
//	      │     │
//	Block │     │ Park
//	      ▼     ▼          Recall
//	 Blocked   Parked ──────────────► Recalled
//	      │     │                        │
//	      ▼     ▼ Return                 │ Return
//	      Returned ◄─────────────────────┘
//	         │ Discard
//	         ▼
//	     Discarded
//
// Park, Block and End apply in every state but Deferred. An audit ends Parked and Recalled messages, and Hold
// ends Blocked ones.
type State int8

// The states. From Parked on, the message has a row among the store's parked messages.
const (
	None      State = iota
	Deferred        // unsettled in its lease, and not in memory
	Parked          // pending in the store, until it is recalled or its time comes
	Blocked         // in the store, behind another message of its key
	Recalled        // the store was asked to hand it out
	Returned        // in memory again
	Discarded       // in memory, although an operator has discarded it
	states
)

func (s State) pending() bool  { return s == Parked || s == Recalled }
func (s State) inMemory() bool { return s == Returned || s == Discarded }

// Origin is the reason why a message has come into memory.
type Origin int8

// The origins.
const (
	Due        Origin = iota // it is new, its time has come, or it was reloaded for its turn
	OnRequest                // it was recalled
	ForParking               // it was reloaded only to be parked
	AsSample                 // it was reloaded at random, and represents the deferred messages of its flow
)

// Record has the spilled messages of one lease. Events go in, and all counts come out. The zero
// value is empty.
//
// Its invariants:
//
//   - A number has at most one entry, and only set and End change it. They keep all counts and indexes.
//   - A Group or a key exists exactly while an entry refers to it.
//   - Once the outcomes are committed and an audit has run, each entry has a row in the store.
type Record struct {
	// Deferred has the messages in the state Deferred. They may be millions, so it stores them in ranges.
	Deferred Backlog

	entries    map[int64]entry // by number: the messages in all other states
	groups     map[Reason]*Group
	accounts   map[string]*Account // by destination
	keys       map[string]*parkedKey
	recallable map[*Group]struct{} // with messages that wait for a recall
	inMemory   map[int64]struct{}  // the returned messages, and the discarded ones
	unaudited  int                 // entries for which needsAudit is true
	audit      uint32              // the number of the latest audit
}

// entry is what a Record knows about a message that has a row among the store's parked messages.
type entry struct {
	group   *Group
	key     *parkedKey // nil: it neither closes a key nor has a position
	arrival int64      // its position in key.retried; 0: it has none
	audit   uint32     // the latest audit that has seen it, or in whose time it has changed
	state   State
}

// Message describes a message that is parked or blocked.
type Message struct {
	Seq int64
	Key string // empty: it has no order
	// Closes is true if later messages of its key are blocked behind it.
	Closes bool
	// Arrival orders it among the retried messages of its key, which close nothing. It is 0 for all others.
	Arrival int64
}

// Account counts the messages of one destination that have a row among the parked ones.
type Account struct {
	byCause [causes]int
}

// Count returns the number of messages with a cause, including those that are blocked behind them.
func (a *Account) Count(c Cause) int { return a.byCause[c] }

// Account returns the counts of a destination. They stay up to date until Forget.
func (r *Record) Account(destination string) *Account {
	r.init()
	a := r.accounts[destination]
	if a == nil {
		a = &Account{}
		r.accounts[destination] = a
	}
	return a
}

// Forget frees the account of a destination, unless it still counts messages.
func (r *Record) Forget(destination string) {
	if *r.Account(destination) == (Account{}) {
		delete(r.accounts, destination)
	}
}

func (r *Record) init() {
	if r.entries != nil {
		return
	}
	r.entries = map[int64]entry{}
	r.groups = map[Reason]*Group{}
	r.accounts = map[string]*Account{}
	r.keys = map[string]*parkedKey{}
	r.recallable = map[*Group]struct{}{}
	r.inMemory = map[int64]struct{}{}
}

// Park records that a message is parked as pending.
func (r *Record) Park(m Message, why Reason) { r.add(m, Parked, why) }

// Block records that a message is blocked. Without a cause of its own, it takes the reason for which its key is closed.
func (r *Record) Block(m Message, why Reason) {
	k := r.keys[m.Key]
	if why.Cause == NoCause && k != nil {
		why = k.closedFor
	}
	r.add(m, Blocked, why)
}

// Hold records that a failed message blocks its key. The messages behind it now wait for an operator, and no
// longer for their turn or their destination. So they end, and Block records no further ones.
func (r *Record) Hold(key string) {
	k := r.keys[key]
	if k == nil {
		return
	}
	k.closedFor = Reason{}
	for seq := range k.blocked {
		r.End(seq)
	}
}

// add replaces the entry of a message. A message without a cause gets none.
func (r *Record) add(m Message, state State, why Reason) {
	r.End(m.Seq)
	if why.Cause == NoCause {
		return
	}
	e := entry{group: r.group(why)}
	r.joinKey(&e, m)
	r.set(m.Seq, e, state)
}

// Return records that the store has handed out a parked or blocked message. The result is why it was parked,
// if it waited for a recall.
func (r *Record) Return(seq int64) (why Reason, origin Origin) {
	e := r.entries[seq]
	if e.state == None {
		e.group = r.group(Reason{})
	}
	if e.state == Recalled {
		origin = OnRequest
		e.group.asked = max(e.group.asked-1, 0)
	}
	if e.state != Blocked && e.group.Cause.recallable() {
		why = e.group.Reason
	}
	r.set(seq, e, Returned)
	return why, origin
}

// Discard records that an operator has discarded a message, if the message is in memory.
func (r *Record) Discard(seq int64) {
	e := r.entries[seq]
	if e.state.inMemory() {
		r.set(seq, e, Discarded)
	}
}

// End records that a message is no longer spilled.
func (r *Record) End(seq int64) {
	e, ok := r.entries[seq]
	if !ok {
		return
	}
	r.count(seq, e, -1)
	delete(r.entries, seq)
	r.leaveKey(e, seq)
	if e.group.counts == [states]int{} {
		delete(r.groups, e.group.Reason)
	}
}

// set moves an entry into a state. The previous state of a new entry is None.
func (r *Record) set(seq int64, e entry, state State) {
	if e.state != None {
		r.count(seq, e, -1)
	}
	e.state = state
	e.audit = r.audit
	r.entries[seq] = e
	r.count(seq, e, +1)
}

// count adds an entry to all counts and indexes if delta is +1, and removes it if delta is -1.
func (r *Record) count(seq int64, e entry, delta int) {
	g := e.group
	g.counts[e.state] += delta
	if g.Cause != NoCause {
		g.account.byCause[g.Cause] += delta
	}
	if e.needsAudit() {
		r.unaudited += delta
	}
	if e.state.inMemory() {
		setMember(r.inMemory, seq, delta > 0)
	}
	if e.state == Blocked && e.key != nil {
		if e.key.blocked == nil {
			e.key.blocked = map[int64]struct{}{}
		}
		setMember(e.key.blocked, seq, delta > 0)
	}
	if g.Cause.recallable() && e.state == Parked {
		setMember(g.waiting, seq, delta > 0)
		setMember(r.recallable, g, len(g.waiting) > 0)
	}
}

func setMember[K comparable, V any](set map[K]V, key K, member bool) {
	if member {
		var zero V
		set[key] = zero
	} else {
		delete(set, key)
	}
}

// Discarded reports whether a message has the state Discarded.
func (r *Record) Discarded(seq int64) bool { return r.entries[seq].state == Discarded }

// InMemory returns the numbers of the parked messages that are in memory.
func (r *Record) InMemory() []int64 { return slices.Collect(maps.Keys(r.inMemory)) }

// InMemoryLen returns the number of parked messages that are in memory.
func (r *Record) InMemoryLen() int { return len(r.inMemory) }

// Owners counts the keys and flows that have evicted messages.
func (r *Record) Owners() int { return len(r.Deferred.Lists()) + len(r.recallable) }

// parkedKey is a key with messages in the Record.
type parkedKey struct {
	name      string
	entries   int
	closedFor Reason             // of the latest message that has closed it
	blocked   map[int64]struct{} // its messages in the state Blocked; may be nil
	// retried has the messages that an operator has retried, in their order. The store blocks nothing behind
	// them, so only the Record can keep that order while they are parked.
	retried []position
}

// position orders the retried messages of a key.
type position struct{ arrival, seq int64 }

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.arrival, other.arrival), cmp.Compare(p.seq, other.seq))
}

// joinKey links a new entry to its key, if the message closes the key or has a position among its retried messages.
func (r *Record) joinKey(e *entry, m Message) {
	isOrdered := m.Closes || m.Arrival != 0
	if m.Key == "" || !isOrdered {
		return
	}
	k := r.keys[m.Key]
	if k == nil {
		k = &parkedKey{name: m.Key}
		r.keys[m.Key] = k
	}
	k.entries++
	e.key = k
	if m.Closes {
		k.closedFor = e.group.Reason
		return
	}
	e.arrival = m.Arrival
	p := position{m.Arrival, m.Seq}
	at, _ := slices.BinarySearchFunc(k.retried, p, position.compare)
	k.retried = slices.Insert(k.retried, at, p)
}

// leaveKey unlinks an ended entry from its key, and forgets the key with its last entry.
func (r *Record) leaveKey(e entry, seq int64) {
	k := e.key
	if k == nil {
		return
	}
	if e.arrival != 0 {
		at, _ := slices.BinarySearchFunc(k.retried, position{e.arrival, seq}, position.compare)
		if at == 0 { // the usual case moves none of the others
			k.retried = k.retried[1:]
		} else {
			k.retried = slices.Delete(k.retried, at, at+1)
		}
	}
	k.entries--
	if k.entries == 0 {
		delete(r.keys, k.name)
	}
}

// behindRefusal reports whether the first retried message of the entry's key waits for a time.
func (r *Record) behindRefusal(e entry) bool {
	return e.arrival != 0 && !r.entries[e.key.retried[0].seq].group.Cause.recallable()
}

// Overtakes reports whether a retried message would pass an earlier one of its key that is parked.
func (r *Record) Overtakes(m Message) bool {
	if m.Arrival == 0 {
		return false
	}
	k := r.keys[m.Key]
	return k != nil && len(k.retried) > 0 && k.retried[0].arrival < m.Arrival
}

// If an operator discards a message that closes its key, the store hands it out, so that the key goes on.
// Any other parked message disappears silently. An audit finds those by comparing the Record with the store.

// needsAudit reports whether the entry's row may disappear without an event.
func (e entry) needsAudit() bool {
	closesKey := e.key != nil && e.arrival == 0
	return e.state.pending() && !closesKey
}

// NeedsAudit reports whether an audit could find anything.
func (r *Record) NeedsAudit() bool { return r.unaudited > 0 }

// BeginAudit starts an audit. Commit the outcomes so far, call Confirm for each pending row of the store, and
// then call EndAudit. Other events may come in between.
func (r *Record) BeginAudit() { r.audit++ }

// Confirm records that a message is parked as pending in the store.
func (r *Record) Confirm(seq int64) {
	e, ok := r.entries[seq]
	if ok {
		e.audit = r.audit
		r.entries[seq] = e
	}
}

// EndAudit ends the messages whose rows are gone, and returns their numbers.
func (r *Record) EndAudit() (gone []int64) {
	for seq, e := range r.entries {
		if e.needsAudit() && e.audit != r.audit {
			r.End(seq)
			gone = append(gone, seq)
		}
	}
	return gone
}
