package aside

import (
	"cmp"
	"slices"
)

// parkedKey is a key with messages in the Record.
type parkedKey struct {
	name      string
	entries   int
	closedFor Reason // of the latest message that has closed it
	// retried has the messages that an operator has retried, in their order. The store blocks nothing behind
	// them, so only the Record can keep that order while they are parked.
	retried []position
}

type position struct{ arrival, seq int64 }

func (p position) compare(other position) int {
	return cmp.Or(cmp.Compare(p.arrival, other.arrival), cmp.Compare(p.seq, other.seq))
}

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
