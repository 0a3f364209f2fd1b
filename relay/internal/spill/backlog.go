package spill

import (
	"hash/maphash"
	"iter"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// Owner names whose share of the memory is used up: a key, or else a flow to a destination.
type Owner struct {
	Key         string
	Destination string
	schedule.Flow
}

// Ref refers to a message in the store.
type Ref struct {
	Seq  int64
	Key  string // empty: it has no order
	Size int64
}

// Backlog has the numbers of a shard's deferred messages, in one List for each Owner. All deferred
// messages of a key are in the same List, in their order. The zero value is empty.
//
// Keys are stored as hashes. A collision only orders two keys as if they were one.
type Backlog struct {
	lists    map[Owner]*List
	byID     map[uint32]*List
	lastID   uint32
	keys     map[uint64]keyState
	messages int
	runs     int
	keyLists int
}

// keyState has the ID of the list with a key's deferred messages, and the number of their runs.
type keyState struct{ list, runs uint32 }

// List is the part of a Backlog that belongs to one Owner. It ends with its last message.
type List struct {
	Owner Owner
	// Parking is set by package relay: the list's messages are to be parked instead of staying deferred.
	Parking bool

	id       uint32
	runs     schedule.FIFO[run]
	messages int
}

// run represents messages of one key with consecutive numbers and similar sizes.
type run struct {
	first       int64
	key         uint64 // 0: none
	count, size int32  // size is the largest
}

var keySeed = maphash.MakeSeed()

// hashOf returns the hash under which a key is stored. It is 0 only for the empty key.
func hashOf(key string) uint64 {
	if key == "" {
		return 0
	}
	return maphash.String(keySeed, key) | 1
}

// Len returns the number of messages.
func (b *Backlog) Len() int { return b.messages }

// Entries returns a measure of the memory in use. An entry takes about 60 bytes.
func (b *Backlog) Entries() int { return b.runs }

// Keys returns how many keys have a list of their own.
func (b *Backlog) Keys() int { return b.keyLists }

// Lists returns the lists by owner. Do not change the map.
func (b *Backlog) Lists() map[Owner]*List { return b.lists }

// ListOf returns the list with the messages of a key, or nil.
func (b *Backlog) ListOf(key string) *List { return b.byID[b.keys[hashOf(key)].list] }

// Append adds a message to the end of a list. If its key has deferred messages, l must be ListOf that key.
func (b *Backlog) Append(l *List, m Ref) { b.add(l, &l.runs, m) }

// add counts a message for l, and appends it to the runs in to. It extends the last run if it can.
func (b *Backlog) add(l *List, to *schedule.FIFO[run], m Ref) {
	l.messages++
	b.messages++
	next := run{first: m.Seq, key: hashOf(m.Key), count: 1, size: int32(min(m.Size, math.MaxInt32))}
	if to.Len() > 0 {
		last := &to.All()[to.Len()-1]
		if last.continuesWith(next) {
			last.count++
			last.size = max(last.size, next.size)
			return
		}
	}
	to.Push(next)
	b.runs++
	if next.key != 0 {
		b.keys[next.key] = keyState{l.id, b.keys[next.key].runs + 1}
	}
}

// continuesWith reports whether next can be merged into the end of r.
func (r *run) continuesWith(next run) bool {
	const maxCount, sizeTolerance = 1 << 10, 1 << 10
	consecutive := r.first+int64(r.count) == next.first
	similarSize := r.size/sizeTolerance == next.size/sizeTolerance
	return r.key == next.key && consecutive && similarSize && r.count < maxCount
}

// Prepend adds messages that precede all deferred ones of their keys to the front of an owner's list.
// Messages of these keys in other lists move behind them.
func (b *Backlog) Prepend(o Owner, messages []Ref) {
	if len(messages) == 0 {
		return
	}
	l := b.open(o)
	var front schedule.FIFO[run]
	others := map[*List]bool{}
	for _, m := range messages {
		if other := b.ListOf(m.Key); other != nil && other != l {
			others[other] = true
		}
		b.add(l, &front, m)
	}
	for other := range others {
		kept := slices.DeleteFunc(other.runs.All(), func(r run) bool {
			moves := b.keys[r.key].list == l.id
			if moves {
				front.Push(r)
				l.messages += int(r.count)
				other.messages -= int(r.count)
			}
			return moves
		})
		other.runs.Truncate(len(kept))
		b.closeEmpty(other)
	}
	l.runs.PushFront(front.All()...)
}

// open returns the list of an owner, and creates it if necessary.
func (b *Backlog) open(o Owner) *List {
	if b.lists == nil {
		b.lists, b.byID, b.keys = map[Owner]*List{}, map[uint32]*List{}, map[uint64]keyState{}
	}
	if b.lists[o] == nil {
		b.lastID++
		for b.lastID == 0 || b.byID[b.lastID] != nil {
			b.lastID++
		}
		l := &List{Owner: o, id: b.lastID}
		b.lists[o], b.byID[l.id] = l, l
		if o.Key != "" {
			b.keyLists++
		}
	}
	return b.lists[o]
}

// closeEmpty removes the list if it is empty, and frees the maps if the whole backlog is.
func (b *Backlog) closeEmpty(l *List) {
	if l.messages == 0 {
		delete(b.lists, l.Owner)
		delete(b.byID, l.id)
		if l.Owner.Key != "" {
			b.keyLists--
		}
	}
	if b.messages == 0 {
		*b = Backlog{} // maps do not shrink
	}
}

// PromoteNewest moves the message with the highest number among the first entries of a list to its front.
// If earlier messages of its key are deferred, the first of those moves instead.
func (b *Backlog) PromoteNewest(l *List, entries int) {
	runs := l.runs.All()
	at := 0
	for i, r := range runs[:min(entries, len(runs))] {
		if r.first > runs[at].first {
			at = i
		}
	}
	b.promote(l, at, runs[at].count-1)
}

// PromoteRandom moves a message from a random run of a list to its front. If earlier messages of its key are
// deferred, the first of those moves instead.
func (b *Backlog) PromoteRandom(l *List) {
	runs := l.runs.All()
	at := rand.IntN(len(runs))
	b.promote(l, at, rand.Int32N(runs[at].count))
}

// promote moves the first message of a run's key to the front. Without a key, that is the one at the offset.
func (b *Backlog) promote(l *List, at int, offset int32) {
	runs := l.runs.All()
	chosen := runs[at]
	if chosen.key != 0 {
		at = slices.IndexFunc(runs, func(r run) bool { return r.key == chosen.key })
		chosen = runs[at]
	}
	switch {
	case chosen.key != 0 && chosen.count > 1: // its followers stay
		runs[at].first++
		runs[at].count--
		chosen.count = 1
		b.keys[chosen.key] = keyState{l.id, b.keys[chosen.key].runs + 1}
	case chosen.key == 0 && offset > 0: // the run keeps its beginning
		runs[at].count = offset
		chosen.first += int64(offset)
		chosen.count -= offset
	default:
		copy(runs[1:], runs[:at])
		runs[0] = chosen
		return
	}
	l.runs.PushFront(chosen)
	b.runs++
}

// Pop removes the first message of a list.
func (b *Backlog) Pop(l *List) {
	l.messages--
	b.messages--
	if r := &l.runs.All()[0]; r.count > 1 {
		r.first++
		r.count--
		return
	}
	key := l.runs.Pop().key
	if s := b.keys[key]; s.runs > 1 {
		b.keys[key] = keyState{s.list, s.runs - 1}
	} else {
		delete(b.keys, key)
	}
	b.runs--
	b.closeEmpty(l)
}

// Len returns the number of messages. l may be nil.
func (l *List) Len() int {
	if l == nil {
		return 0
	}
	return l.messages
}

// First returns the number of the first message.
func (l *List) First() int64 { return l.runs.All()[0].first }

// FirstSize returns an upper bound of the first message's size.
func (l *List) FirstSize() int64 { return int64(l.runs.All()[0].size) }

// All yields the number of each message, in order, and an upper bound of its size.
func (l *List) All() iter.Seq2[int64, int64] {
	return func(yield func(seq, size int64) bool) {
		for _, r := range l.runs.All() {
			for i := range int64(r.count) {
				if !yield(r.first+i, int64(r.size)) {
					return
				}
			}
		}
	}
}

// Ranges counts the ranges of consecutive numbers.
func (l *List) Ranges() (n int) {
	next := int64(0)
	for _, r := range l.runs.All() {
		if r.first != next {
			n++
		}
		next = r.first + int64(r.count)
	}
	return n
}
