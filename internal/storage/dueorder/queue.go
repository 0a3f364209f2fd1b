// Package dueorder merges the scheduled messages of a shard with its new ones, for all stores.
//
// A message that is scheduled for the time T follows all messages that were committed before T, and
// precedes all that were created from T on. A lease reads the former before any of the latter. So the
// scheduled message has its turn at the first row that was created from T on, or when a read that began
// after T has reached the end of the message table.
package dueorder

import (
	"context"
	"slices"
	"sort"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

const (
	// maxHeld and maxHeldBytes limit Queue.held. Above a limit its messages are parked.
	maxHeld, maxHeldBytes = 500, 1 << 20
	// resolution is that of SQLite's clock. A shorter delay may be a rounding error.
	resolution = time.Millisecond
	// settleWait is the pause between two checks whether a scheduled message has been parked.
	settleWait = 5 * time.Millisecond
)

// Queue orders what one lease hands out. It needs no durable state, because its messages are unsettled
// or parked. All times are the database's, and zero means none. It is not safe for concurrent use.
type Queue struct {
	source Source
	cutoff time.Time // see StopAt

	rows     []storage.Delivery // from the message table, in the order in which they were read
	complete time.Time          // all messages that were committed before it have been added

	// held are scheduled messages that were first read after their time, ordered by it. To park them
	// would make a backlog wait for a commit at each one.
	held      []storage.Delivery
	heldBytes int
	evicted   []storage.Delivery // from held, to be parked

	parking      map[int64]time.Time // due times by number: handed out to be parked, and not settled
	firstParking time.Time
	firstParked  time.Time // a lower bound for the rows that Source.Read returns
}

// NewQueue returns a Queue that assumes that no scheduled message is parked.
func NewQueue(source Source) *Queue {
	return &Queue{source: source, complete: Epoch, parking: map[int64]time.Time{}}
}

// StopAt is for a single run. Messages that are scheduled after t stay parked, unless a row that was
// added must follow them.
func (q *Queue) StopAt(t time.Time) { q.cutoff = t }

// Add appends rows from the message table. It keeps the slice.
func (q *Queue) Add(rows []storage.Delivery) {
	if len(q.rows) == 0 {
		q.rows = rows
	} else {
		q.rows = append(q.rows, rows...)
	}
}

// Expect records that a parked message may be scheduled for the given time. Use Epoch if the time is
// unknown.
func (q *Queue) Expect(due time.Time) { q.firstParked = earlier(q.firstParked, due) }

// Complete records that all messages that were committed before t have been added.
func (q *Queue) Complete(t time.Time) { q.complete = earlier(later(t, Epoch), q.cutoff) }

// Ready reports whether Take has work to do. Until it has none, the lease should add no rows.
func (q *Queue) Ready() bool {
	return len(q.rows)+len(q.evicted) > 0 || reached(q.first(), q.complete)
}

// Due reports whether the time of a scheduled message has come. Unless the Queue is Ready, the lease
// must then read on in the message table, and call Complete at its end.
func (q *Queue) Due() bool {
	first := q.first()
	return !first.IsZero() && reached(first, earlier(q.source.Now(), q.cutoff))
}

// Wait returns how long the lease may sleep after Take has returned nothing. It is negative if there is
// no limit.
func (q *Queue) Wait() time.Duration {
	switch first := q.first(); {
	case q.Ready():
		return settleWait
	case first.IsZero():
		return -1
	default:
		return max(first.Sub(q.source.Now()), 0)
	}
}

// first returns the earliest time of all scheduled messages.
func (q *Queue) first() time.Time {
	first := earlier(q.firstParked, q.firstParking)
	if len(q.held) > 0 {
		return earlier(first, q.held[0].Message.NotBefore)
	}
	return first
}

// Take returns the next messages, at most limit. If it returns none and the Queue is still Ready, the
// next message waits for a Settle.
func (q *Queue) Take(ctx context.Context, limit int) ([]storage.Delivery, error) {
	if n := min(limit, len(q.rows)); n > 0 && q.unaffected(q.rows[:n]) {
		return cut(&q.rows, n), nil
	}
	q.checkParking()
	var (
		out  []storage.Delivery
		page Page // not kept between calls, because an operator may change its rows
		read bool
	)
	for bytes := 0; len(out) < limit && bytes < storage.PageBytes; {
		var d storage.Delivery
		switch first := q.first(); {
		case len(q.evicted) > 0:
			d = q.park(pop(&q.evicted))
		case !reached(first, earlier(q.position(), page.Now)):
			if len(q.rows) == 0 {
				return out, nil
			}
			if d = pop(&q.rows); q.route(&d) {
				continue
			}
		case first.Equal(q.firstParking):
			return out, nil
		case !first.Equal(q.firstParked):
			d = pop(&q.held)
			q.heldBytes -= len(d.Message.Payload)
		case len(page.Rows) > 0:
			d = pop(&page.Rows).Delivery
			q.source.Claim(d.Seq)
			q.firstParked = firstOf(page)
		case read && len(out) > 0:
			return out, nil
		default:
			var err error
			if page, err = q.source.Read(ctx, q.lastPosition(), limit-len(out)); err != nil && len(out) > 0 {
				return out, nil // the next call reads again
			} else if err != nil {
				return nil, err
			}
			read, q.firstParked = true, firstOf(page)
			q.complete = earlier(q.complete, page.Now) // the clock may have been set back
			continue
		}
		out = append(out, d)
		bytes += len(d.Message.Payload)
	}
	return out, nil
}

// unaffected reports whether the rows can be handed out as they are.
func (q *Queue) unaffected(rows []storage.Delivery) bool {
	first := q.first()
	for i := range rows {
		if m := &rows[i].Message; !m.NotBefore.IsZero() || reached(first, m.CreatedAt) {
			return false
		}
	}
	return len(q.evicted) == 0
}

// position returns the time up to which scheduled messages have their turn.
func (q *Queue) position() time.Time {
	if len(q.rows) == 0 {
		return q.complete
	}
	return positionOf(&q.rows[0])
}

// lastPosition returns the latest position that the Queue reaches without further rows.
func (q *Queue) lastPosition() time.Time {
	last := q.complete
	for i := range q.rows {
		last = later(last, positionOf(&q.rows[i]))
	}
	return last
}

func positionOf(d *storage.Delivery) time.Time {
	at := later(d.Message.CreatedAt, Epoch)
	if d.State == outbox.StatePending && !delayed(&d.Message) {
		return later(at, d.Message.NotBefore)
	}
	return at
}

func delayed(m *outbox.Message) bool { return m.NotBefore.After(m.CreatedAt.Add(resolution)) }

// hasExpiredWhenDue reports whether a message has expired after its time had come. It keeps its place, because a handler's
// give-up function may get it. An erased message also expires, perhaps before its time.
func hasExpiredWhenDue(d *storage.Delivery) bool {
	m := &d.Message
	return d.State == outbox.StateExpired && m.ContentType != stored.ErasedContentType && !m.Expires.Before(m.NotBefore)
}

// route decides whether a row is handed out as it is, is handed out to be parked, or is held.
func (q *Queue) route(d *storage.Delivery) (held bool) {
	due := d.Message.NotBefore
	switch {
	case delayed(&d.Message) && (d.State == outbox.StatePending || hasExpiredWhenDue(d)):
		held = q.cutoff.IsZero() || !due.After(q.cutoff)
	case d.State == outbox.StateScheduled:
		// A stream reports an older state than a poll. Among equal times, parked messages go first.
		held = len(q.held) > 0 && !due.After(q.held[len(q.held)-1].Message.NotBefore)
	default:
		return false
	}
	if held {
		q.hold(*d)
	} else {
		*d = q.park(*d)
	}
	return held
}

func (q *Queue) hold(d storage.Delivery) {
	if d.State == outbox.StateScheduled {
		d.State = outbox.StatePending
	}
	at := sort.Search(len(q.held), func(i int) bool { return q.held[i].Message.NotBefore.After(d.Message.NotBefore) })
	q.held = slices.Insert(q.held, at, d)
	if q.heldBytes += len(d.Message.Payload); len(q.held) > maxHeld || q.heldBytes > maxHeldBytes {
		q.evicted, q.held, q.heldBytes = q.held, nil, 0
	}
}

// park returns the delivery that makes the relay park the message.
func (q *Queue) park(d storage.Delivery) storage.Delivery {
	d.State = outbox.StateScheduled
	q.parking[d.Seq] = d.Message.NotBefore
	q.firstParking = earlier(q.firstParking, d.Message.NotBefore)
	return d
}

// checkParking finds the messages that have been parked since the last call.
func (q *Queue) checkParking() {
	q.firstParking = time.Time{}
	for seq, due := range q.parking {
		if q.source.Unsettled(seq) {
			q.firstParking = earlier(q.firstParking, due)
		} else {
			q.Expect(due)
			delete(q.parking, seq)
		}
	}
}

func firstOf(p Page) time.Time {
	if len(p.Rows) > 0 {
		return p.Rows[0].Due
	}
	return p.Next
}

func reached(due, now time.Time) bool { return !due.IsZero() && !due.After(now) }

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// cut removes and returns the first n elements.
func cut[T any](s *[]T, n int) []T {
	first := (*s)[:n:n]
	if *s = (*s)[n:]; len(*s) == 0 {
		*s = nil
	}
	return first
}

// pop removes and returns the first element, and frees what it refers to.
func pop[T any](s *[]T) T {
	slot := cut(s, 1)
	first := slot[0]
	clear(slot)
	return first
}

// MaxSkipped limits how many scheduled rows a store skips in search of other due messages. They share
// an index, so without a limit each search would scan all of them.
const MaxSkipped = 2000

// Epoch precedes the time of every scheduled message. A parked row with a due time up to Epoch is due
// at once, as after an operator's retry, and bypasses the Queue.
var Epoch = time.Unix(0, 0)

// Source is what a Queue needs from its lease.
type Source struct {
	// Now returns a lower bound of the database's time.
	Now func() time.Time
	// Unsettled reports whether a message from the message table has no committed outcome.
	Unsettled func(seq int64) bool
	// Read returns the first parked rows in state scheduled that are due up to the given time and are
	// not in flight, ordered by due time and arrival. The Queue may use only some of them.
	Read func(ctx context.Context, upTo time.Time, limit int) (Page, error)
	// Claim marks a row from Read as in flight.
	Claim func(seq int64)
}

// Page is the result of reading parked rows.
type Page struct {
	Rows []Row
	Next time.Time // no scheduled row after Rows is due earlier; zero if there is none
	Now  time.Time // the database's time; may be zero if the other fields are
}

// Row is a parked message.
type Row struct {
	storage.Delivery
	Due time.Time
}
