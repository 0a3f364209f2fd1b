package commit

import (
	"fmt"
	"slices"
	"strings"
)

const (
	maxTransactions = 3
	maxMessages     = 5
	// maxRecords allows a notice for each transaction, and two rows for each message.
	maxRecords = maxTransactions + 2*maxMessages
)

// set holds messages, transactions or numbers, from 0 to 15.
type set uint16

func (s set) has(i uint8) bool { return s&(1<<i) != 0 }
func (s *set) add(i uint8)     { *s |= 1 << i }
func (s *set) remove(i uint8)  { *s &^= 1 << i }

// between returns the numbers from first to last.
func between(first, last uint8) (s set) {
	for n := first; n <= last; n++ {
		s.add(n)
	}
	return s
}

// stage is how far a transaction is.
type stage uint8

const (
	working   stage = iota // it runs its statements
	checked                // its commit has begun
	logged                 // its commit is in the write-ahead log, and not visible yet
	committed              // and its lock is free
	rolledBack
)

type transaction struct {
	stage     stage
	done      uint8 // how many statements
	hasLock   bool
	toMove    set  // messages that still need a new number
	mustEmit  bool // the notice
	hasNotice bool // a transactional one
}

func (t transaction) ended() bool { return t.stage >= committed }

// record is a row or a notice, as the stream brings it.
type record struct {
	number  uint8 // 0 in a notice
	message uint8
}

// records is a queue.
type records struct {
	length uint8
	items  [maxRecords]record
}

func (q *records) push(r record) {
	q.items[q.length] = r
	q.length++
}

func (q *records) pop() record {
	first := q.items[0]
	q.length = uint8(len(slices.Delete(q.items[:q.length], 0, 1))) // which clears the last item
	return first
}

// feed is how far the relay has joined the stream.
type feed uint8

const (
	polling    feed = iota
	following       // the stream fills the queue
	catchingUp      // and a poll has found joinTail
	joined          // and the relay takes from the queue
)

func (f feed) String() string { return [...]string{"polls", "follows", "catches up", "has joined"}[f] }

type relay struct {
	pos, tail, joinTail uint8
	gaps                set
	feed                feed
	queue               records
}

type state struct {
	transactions [maxTransactions]transaction
	// follows has the transactions whose messages must come before those of each transaction.
	follows  [maxTransactions]set
	drawn    [maxTransactions]set // the numbers of each open transaction
	inserted [maxMessages]uint8   // each message's first number, until its commit
	numbers  [maxMessages]uint8   // its number now, or 0
	sequence uint8
	stream   records // what the server has logged, and the relay has not decoded
	relay    relay
	sent     set
}

// visible returns the transactions that a statement sees.
func (s *state) visible() (all set) {
	for i, t := range s.transactions {
		if t.stage == committed {
			all.add(uint8(i))
		}
	}
	return all
}

// String lists the numbers of the messages, and the relay's state.
func (s *state) String() string {
	var gaps []string
	for n := range s.sequence + 1 {
		if s.relay.gaps.has(n) {
			gaps = append(gaps, fmt.Sprint(n))
		}
	}
	return fmt.Sprintf("numbers %v; the relay %s at %d {%s}", s.numbers, s.relay.feed, s.relay.pos, strings.Join(gaps, " "))
}
