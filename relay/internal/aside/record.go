package aside

import (
	"maps"
	"slices"
)

// Record has the messages of one lease that are set aside. Events go in, and all counts come out. The zero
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
	inMemory   map[int64]string    // the returned messages; the discarded ones with their last error
	silent     int                 // entries for which needsAudit is true
	audit      uint32              // the number of the latest audit
}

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
	r.inMemory = map[int64]string{}
}

// Park records that a message is parked as pending.
func (r *Record) Park(m Message, why Reason) { r.add(m, Parked, why) }

// Block records that a message is blocked. Without a cause of its own, it has that of its key.
func (r *Record) Block(m Message, why Reason) {
	k := r.keys[m.Key]
	if why.Cause == NoCause && k != nil {
		why = k.closedFor
	}
	r.add(m, Blocked, why)
}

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

// Discard records that an operator has discarded a message, if that is in memory.
func (r *Record) Discard(seq int64, lastError string) {
	e := r.entries[seq]
	if e.state.inMemory() {
		r.set(seq, e, Discarded)
		r.inMemory[seq] = lastError
	}
}

// End records that a message is not set aside any more.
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

// set moves an entry into a state. That of a new entry is None.
func (r *Record) set(seq int64, e entry, state State) {
	if e.state != None {
		r.count(seq, e, -1)
	}
	e.state, e.audit = state, r.audit
	r.entries[seq] = e
	r.count(seq, e, +1)
}

// count adds an entry to all counts and indexes, or removes it.
func (r *Record) count(seq int64, e entry, delta int) {
	g := e.group
	g.counts[e.state] += delta
	if g.Cause != NoCause {
		g.account.byCause[g.Cause] += delta
	}
	if e.needsAudit() {
		r.silent += delta
	}
	if e.state.inMemory() {
		setMember(r.inMemory, seq, delta > 0)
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

// Discarded returns the last error of a message in the state Discarded.
func (r *Record) Discarded(seq int64) (lastError string, discarded bool) {
	if r.entries[seq].state != Discarded {
		return "", false
	}
	return r.inMemory[seq], true
}

// InMemory returns the numbers of the parked messages that are in memory.
func (r *Record) InMemory() []int64 { return slices.Collect(maps.Keys(r.inMemory)) }

// InMemoryLen counts them.
func (r *Record) InMemoryLen() int { return len(r.inMemory) }

// Owners counts the keys and flows that have evicted messages.
func (r *Record) Owners() int { return len(r.Deferred.Lists()) + len(r.recallable) }
