package inflight

import (
	"iter"
	"maps"
	"math"

	"github.com/postrider/postrider/internal/storage"
)

// The bands take turns within a window. The relay sets it to a quarter of the shard's part of
// in_flight_messages, up to 500, and at least twice the route's concurrency. Unblocked is guaranteed the whole
// window, Timed half of it, and the bands of operators' retries and of replays a quarter each.

// Band is a kind of due message. Each band is a separate range of a store's index of due times, so a
// read of one never scans another.
type Band = int

// The bands.
const (
	Retried   Band = iota // by an operator
	Unblocked             // also recalled, discarded or released
	Replayed
	Timed // has waited for a time
	Bands // the number of bands

	// Uncounted is for messages that take no room in a band. Scheduled ones must not, because new
	// messages wait for them.
	Uncounted = Bands
)

// Parked is the set of parked messages that a lease has handed out. It decides how many more the lease
// may read from each band, and which band goes first. The zero value has no limit.
type Parked struct {
	limit, calls int
	messages     map[int64]entry
	inBand       [Bands + 1]int
	changed      int // messages that only tell the lease of a discard or a release
	first        Band
	unblocked    map[string]int // by key, the messages from the band Unblocked
	pages        map[string]int // by key, the page that it would get alone
}

type entry struct {
	band      Band
	key       string // only in the band Unblocked
	isChanged bool
}

// Limit sets the limits of storage.Lease's LimitParked.
func (p *Parked) Limit(messages, calls int) { p.limit, p.calls = max(messages, 1), max(calls, 1) }

// Window returns the room of a band that is alone, and the limit of one read. It has two messages for
// each call, because one of them may be waiting for its settle.
func (p *Parked) Window() int {
	if p.limit == 0 {
		return math.MaxInt32
	}
	return max(p.limit/2, 2*p.calls)
}

// Room returns how many more messages the lease may read from the band. A part of the window is
// guaranteed. The band gets the rest while the others do not use it.
func (p *Parked) Room(b Band) int {
	window := p.Window()
	guaranteed := window
	switch {
	case b == Retried && p.changed > 0:
		// An operator may have retried one of those since. It comes again only after its settle, so the others must not pass it.
		return 0
	case b == Timed:
		guaranteed = window / 2
	case b != Unblocked && p.limit > 0: // these may stay in flight for long
		window = min(window, p.limit)
		guaranteed = max(window/4, 1)
	}
	return max(guaranteed-p.inBand[b], window-(len(p.messages)-p.inBand[Uncounted]), 0)
}

// HasRoom reports whether any band has room.
func (p *Parked) HasRoom() bool {
	for b := range Bands {
		if p.Room(b) > 0 {
			return true
		}
	}
	return false
}

// Order returns the bands in the order in which they fill the next page.
func (p *Parked) Order() (order [Bands]Band) {
	for i := range order {
		order[i] = (p.first + i) % Bands
	}
	return order
}

// Served records which band came first in a page. It comes last in the next one.
func (p *Parked) Served(b Band) { p.first = (b + 1) % Bands }

// Add records that a message was handed out from a band.
func (p *Parked) Add(d *storage.Delivery, b Band) {
	e := entry{band: b, isChanged: d.Changed()}
	if b == Unblocked {
		e.key = d.Message.Key
	}
	p.add(d.Seq, e)
}

// AddUncounted records that a message is in flight, and takes no room.
func (p *Parked) AddUncounted(seq int64) { p.add(seq, entry{band: Uncounted}) }

func (p *Parked) add(seq int64, e entry) {
	if p.Has(seq) {
		return
	}
	if p.messages == nil {
		p.messages, p.unblocked = map[int64]entry{}, map[string]int{}
	}
	if e.key != "" {
		p.unblocked[e.key]++
	}
	if e.isChanged {
		p.changed++
	}
	p.messages[seq] = e
	p.inBand[e.band]++
}

// Settle frees the room of messages whose outcomes are committed. A returned message stays in the set,
// because the lease must not hand it out again.
func (p *Parked) Settle(outcomes []storage.Outcome) {
	for i := range outcomes {
		if o := &outcomes[i]; o.Delivery.Parked && !o.Kept {
			p.remove(o.Delivery.Seq)
			if o.Returned() {
				p.AddUncounted(o.Delivery.Seq)
			}
		}
	}
}

func (p *Parked) remove(seq int64) {
	e, ok := p.messages[seq]
	if !ok {
		return
	}
	delete(p.messages, seq)
	p.inBand[e.band]--
	if e.isChanged {
		p.changed--
	}
	if p.unblocked[e.key]--; p.unblocked[e.key] <= 0 {
		delete(p.unblocked, e.key)
	}
}

// Has reports whether the message is in flight.
func (p *Parked) Has(seq int64) bool {
	_, ok := p.messages[seq]
	return ok
}

// Len returns the number of messages in flight.
func (p *Parked) Len() int { return len(p.messages) }

// All yields the numbers of the messages in flight, in any order.
func (p *Parked) All() iter.Seq[int64] { return maps.Keys(p.messages) }
