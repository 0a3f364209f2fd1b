package memstore

import (
	"container/heap"
	"context"
	"time"

	"github.com/postrider/postrider/internal/dueorder"
	"github.com/postrider/postrider/relay"
)

// StoreTime implements contract.Clock.
func (l *lease) StoreTime() time.Time { return time.Now() }

func (l *lease) newQueue() *dueorder.Queue {
	return dueorder.NewQueue(dueorder.Source{
		Now: time.Now, Unsettled: l.unsettled.Has, Read: l.readScheduled,
		Claim: func(seq int64) {
			p := l.cursor.parked[seq]
			p.inFlight = true
			p.dueVersion++
		},
	})
}

// collectOrdered adds new and scheduled messages.
func (l *lease) collectOrdered(out []relay.Delivery, max int, now time.Time) []relay.Delivery {
	if l.finite {
		l.queue.StopAt(l.takenAt)
	}
	l.queue.Expect(l.cursor.scheduled.first())
	for atEnd := false; len(out) < max && l.bytesLeft > 0 && !atEnd; {
		if !l.queue.Ready() {
			bytesLeft := l.bytesLeft
			rows := l.collectLog(max-len(out), now)
			l.queue.Add(rows)
			if atEnd = len(rows) < max-len(out) && l.bytesLeft > 0; atEnd {
				l.queue.Complete(now)
			}
			l.bytesLeft = bytesLeft
		}
		taken, _ := l.queue.Take(context.Background(), max-len(out)) // readScheduled cannot fail
		for i := range taken {
			l.bytesLeft -= len(taken[i].Message.Payload)
		}
		if len(out) == 0 {
			out = taken
		} else {
			out = append(out, taken...)
		}
		if l.queue.Ready() {
			break
		}
	}
	return out
}

// readScheduled implements dueorder.Source.Read.
func (l *lease) readScheduled(_ context.Context, upTo time.Time, limit int) (dueorder.Page, error) {
	q := &l.cursor.scheduled
	page := dueorder.Page{Next: q.first(), Now: time.Now()}
	var read []dueEntry
	for ; len(read) < limit && !page.Next.IsZero() && !page.Next.After(upTo); page.Next = q.first() {
		e := heap.Pop(q).(dueEntry)
		read = append(read, e)
		page.Rows = append(page.Rows, dueorder.Row{Delivery: fromParked(e.parked, l.takenAt, page.Now), Due: e.at})
	}
	for _, e := range read {
		heap.Push(q, e)
	}
	return page, nil
}
