package memstore

import (
	"cmp"
	"container/heap"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// atOnce is the due time of a message that does not wait for a time.
var atOnce = time.Unix(0, 0)

// retriedDue and replayedDue also mean at once. They select the band.
var retriedDue, replayedDue = time.Unix(-1, 0), time.Unix(-2, 0)

func bandOf(due time.Time) inflight.Band {
	switch {
	case due.After(atOnce):
		return inflight.Timed
	case due.Equal(retriedDue):
		return inflight.Retried
	case due.Equal(replayedDue):
		return inflight.Replayed
	}
	return inflight.Unblocked
}

// parked is a message that was set aside. It is not handed out in the order of the numbers any
// more.
type parked struct {
	message   outbox.Message // with its field Replay set
	seq       int64
	arrival   int64 // its place in its key
	state     outbox.State
	closesKey bool      // the lease counts it among the messages that keep its key closed
	due       time.Time // zero: it becomes due only after something else has changed
	attempts  int
	err       errortext.Row   // its error and its facts
	class     string          // of err
	history   []admin.Attempt // without their Route
	retried   bool            // an operator has retried it, and it was not attempted since
	inFlight  bool            // the present lease has handed it out
	// changedAt is when the state or the due time changed last.
	changedAt  time.Time
	dueVersion int // a dueEntry with an older version is outdated
}

// setError replaces the error and the facts. A message that has begun stays so.
func (p *parked) setError(row errortext.Row) {
	row.Begun = row.Begun || p.err.Begun
	p.err = row
}

func (p *parked) isSnoozed() bool {
	return p.state == outbox.StateRetrying && p.err.Reason.IsSnooze(p.class)
}

// operatorSettled reports whether an operator has settled the message and the lease does not know
// of it yet.
func (p *parked) operatorSettled() bool {
	return (p.state == outbox.StateFailed || p.state == outbox.StateDiscarded) && !p.due.IsZero()
}

func (p *parked) dueAtOnce() bool { return !p.due.IsZero() && !p.due.After(atOnce) }

// blocksParked reports whether the blocked messages of its key wait for this one.
func (p *parked) blocksParked() bool {
	awaitsCall := p.due.After(atOnce) // also if it is discarded
	return p.closesKey && p.state != outbox.StateBlocked && (!p.operatorSettled() || awaitsCall)
}

// holds is admin.Standing.Holds.
func (p *parked) holds() bool {
	isLongRetry := p.state == outbox.StateRetrying && waits.IsLongRetry(p.attempts, p.due.Sub(p.changedAt))
	return (p.state == outbox.StateFailed || isLongRetry) && p.blocksParked()
}

// parkedOfKey has the parked messages of one key.
type parkedOfKey struct {
	blocked        []*parked // in the order of arrival
	keyBlockers    int       // how many keep the key closed for new messages
	parkedBlockers int       // how many of those the blocked messages wait for
}

// setState gives p a new state and a new due time. If due is the zero time, p is not due.
func (c *cursor) setState(p *parked, state outbox.State, closes bool, due time.Time) {
	c.removeFromKey(p)
	waits := state == outbox.StateBlocked || state == outbox.StatePending
	if p.arrival == 0 || (p.state == outbox.StateScheduled && waits) {
		// The message is new here. Or it was scheduled, has become due, and takes its place only now.
		c.lastArrival++
		p.arrival = c.lastArrival
	}
	if p.message.Key == "" && state == outbox.StateBlocked {
		due = atOnce // without a key there is nothing to wait for
	}
	p.state, p.closesKey, p.due, p.changedAt = state, closes, due, time.Now()
	c.parked[p.seq] = p
	if key := p.message.Key; key != "" {
		l := c.keys[key]
		if l == nil {
			l = &parkedOfKey{}
			c.keys[key] = l
		}
		if p.closesKey {
			l.keyBlockers++
		}
		if p.blocksParked() {
			l.parkedBlockers++
		}
		if state == outbox.StateBlocked {
			i, _ := slices.BinarySearchFunc(l.blocked, p, byArrival)
			l.blocked = slices.Insert(l.blocked, i, p)
		}
	}
	c.setDue(p, due)
}

// remove deletes p from the parked messages.
func (c *cursor) remove(p *parked) {
	c.removeFromKey(p)
	c.setDue(p, time.Time{})
	delete(c.parked, p.seq)
}

func (c *cursor) removeFromKey(p *parked) {
	l := c.keys[p.message.Key]
	if l == nil || c.parked[p.seq] != p {
		return
	}
	if p.closesKey {
		l.keyBlockers--
	}
	if p.blocksParked() {
		l.parkedBlockers--
	}
	if p.state == outbox.StateBlocked {
		if i, found := slices.BinarySearchFunc(l.blocked, p, byArrival); found && i == 0 {
			l.blocked[0] = nil
			l.blocked = l.blocked[1:] // this moves none of the others
		} else if found {
			l.blocked = slices.Delete(l.blocked, i, i+1)
		}
	}
	if len(l.blocked)+l.keyBlockers == 0 {
		delete(c.keys, p.message.Key)
	}
}

func (c *cursor) setDue(p *parked, due time.Time) {
	if !p.due.Equal(due) {
		p.changedAt = time.Now()
	}
	p.due = due
	p.dueVersion++
	if !due.IsZero() && !p.inFlight {
		q := &c.due[bandOf(due)]
		if p.state == outbox.StateScheduled && due.After(atOnce) {
			q = &c.scheduled
		}
		heap.Push(q, dueEntry{due, p.arrival, p, p.dueVersion})
	}
}

// orderKey decides which blocked messages of the key are due. None is due while another message is
// in their way. Otherwise the earliest ones are due.
func (c *cursor) orderKey(key string, pages inflight.Pages) {
	l := c.keys[key]
	if l == nil {
		return
	}
	if l.parkedBlockers > 0 {
		// The messages that had become due are among the first.
		for _, p := range l.blocked[:min(len(l.blocked), inflight.DemotePage)] {
			if !p.due.IsZero() {
				c.setDue(p, time.Time{})
			}
		}
		return
	}
	for _, p := range l.blocked[:min(len(l.blocked), pages.Of(key))] {
		if p.due.IsZero() {
			c.setDue(p, atOnce)
		}
	}
}

// prepareForLease makes every due message available to a new lease. If hold is false, it also lets
// the keys of failed messages go on.
func (c *cursor) prepareForLease(hold bool) {
	c.due, c.scheduled = [inflight.Bands]dueQueue{}, nil
	for _, p := range c.parked {
		p.inFlight = false
		if !hold && p.state == outbox.StateFailed && p.closesKey {
			c.setState(p, p.state, false, time.Time{})
		}
		if !p.due.IsZero() {
			c.setDue(p, p.due)
		}
	}
	for key := range c.keys {
		c.orderKey(key, nil)
	}
}

// nextDue takes the band's message that has been due for the longest time. If none is due, it returns nil
// and the time when the next one becomes due. That time is zero if none has a time.
func (c *cursor) nextDue(band inflight.Band, now time.Time) (*parked, time.Time) {
	if at := c.due[band].first(); at.IsZero() || at.After(now) {
		return nil, at
	}
	p := heap.Pop(&c.due[band]).(dueEntry).parked
	p.inFlight = true
	return p, time.Time{}
}

func byArrival(a, b *parked) int { return cmp.Compare(a.arrival, b.arrival) }

type dueEntry struct {
	at         time.Time
	arrival    int64
	parked     *parked
	dueVersion int
}

// dueQueue is a heap. It sorts by due time first, and then by arrival.
type dueQueue []dueEntry

// first returns the earliest due time, or zero. It drops the outdated entries before it.
func (q *dueQueue) first() time.Time {
	for ; len(*q) > 0; heap.Pop(q) {
		if e := (*q)[0]; e.dueVersion == e.parked.dueVersion {
			return e.at
		}
	}
	return time.Time{}
}

func (q dueQueue) Len() int { return len(q) }
func (q dueQueue) Less(i, j int) bool {
	if !q[i].at.Equal(q[j].at) {
		return q[i].at.Before(q[j].at)
	}
	return q[i].arrival < q[j].arrival
}
func (q dueQueue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *dueQueue) Push(x any)   { *q = append(*q, x.(dueEntry)) }
func (q *dueQueue) Pop() any {
	old := *q
	last := old[len(old)-1]
	old[len(old)-1] = dueEntry{}
	*q = old[:len(old)-1]
	return last
}

// Parked is a parked message, as Store.Parked returns it.
type Parked struct {
	Message  outbox.Message
	Shard    int
	Seq      int64
	State    outbox.State
	Attempts int
	Error    string
	// Due is when the message is next handed to a relay. It is zero if the message waits for
	// something other than a time.
	Due time.Time
	// Closes is true if the message blocks later messages of its key.
	Closes bool
}

// Parked returns the parked messages of a route, sorted by shard and then by arrival.
func (s *Store) Parked(route string) []Parked {
	s.mu.Lock()
	defer s.mu.Unlock()
	var out []Parked
	for shard := range s.shards {
		c := s.cursors[cursorKey{route, shard}]
		if c == nil {
			continue
		}
		rows := make([]*parked, 0, len(c.parked))
		for _, p := range c.parked {
			rows = append(rows, p)
		}
		slices.SortFunc(rows, byArrival)
		for _, p := range rows {
			due := p.due
			if p.dueAtOnce() {
				due = atOnce
			}
			out = append(out, Parked{p.message, shard, p.seq, p.state, p.attempts, p.err.Text(), due, p.closesKey && !p.operatorSettled()})
		}
	}
	return out
}

// Recall makes the messages with these numbers due at once, if they are parked as pending. It
// implements storage.Lease.
func (l *lease) Recall(ctx context.Context, seqs []int64) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	s := l.store
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := l.usable(); err != nil {
		return err
	}
	for _, seq := range seqs {
		p := l.cursor.parked[seq]
		if p == nil || p.inFlight {
			continue
		}
		if p.state == outbox.StateRetrying && p.err.Reason == waits.NoFunction && p.due.After(time.Now()) {
			p.setError(errortext.Write(waits.Facts{GiveUp: p.err.GiveUp}, ""))
			l.cursor.setState(p, outbox.StateRetrying, p.closesKey, time.Now())
		}
		if p.state == outbox.StatePending {
			l.cursor.recall(p)
		}
	}
	s.wake()
	return nil
}

func (c *cursor) recall(p *parked) {
	if p.message.Replay != 0 {
		c.setDue(p, replayedDue)
	} else {
		c.setDue(p, atOnce)
	}
}

// HadParked implements storage.Lease. The lease does not know.
func (l *lease) HadParked() bool { return true }

// ListParked implements storage.Lease.
func (l *lease) ListParked(_ context.Context, state string, after int64, limit int) ([]storage.ParkedRow, error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	var list []storage.ParkedRow
	for seq, p := range l.cursor.parked {
		if string(p.state) == state && seq > after {
			row := storage.ParkedRow{Seq: seq, Arrival: p.arrival, Key: p.message.Key, Closes: p.closesKey, Wait: p.err.Wait()}
			if row.Wait.Reason == waits.NoFunction {
				row.Event = contract.EventOf(&p.message)
			}
			list = append(list, row)
		}
	}
	slices.SortFunc(list, func(a, b storage.ParkedRow) int { return cmp.Compare(a.Seq, b.Seq) })
	return list[:min(len(list), limit)], nil
}

// Discarded returns those of the messages that are discarded. A relay asks for parked messages that it has in flight.
func (l *lease) Discarded(_ context.Context, seqs []int64) (found []int64, _ error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	for _, seq := range seqs {
		if p := l.cursor.parked[seq]; p != nil && p.state == outbox.StateDiscarded {
			found = append(found, seq)
		}
	}
	return found, nil
}
