package memstore

import (
	"cmp"
	"container/heap"
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/coverage"
	"github.com/postrider/postrider/internal/storage/dueorder"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// Receive hands out parked messages that are due first, then late messages, and then new ones. It
// waits until there is one.
func (l *lease) Receive(ctx context.Context, max int) ([]storage.Delivery, error) {
	if max < 1 {
		return nil, fmt.Errorf("memstore: cannot receive %d messages: ask for one or more", max)
	}
	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		l.store.mu.Lock()
		if err := l.usable(); err != nil || l.cursor.outdated {
			l.store.mu.Unlock()
			return nil, cmp.Or(err, coverage.ErrOutdated)
		}
		l.finite = contract.IsSingleRun(ctx)
		deliveries, next := l.collect(max, time.Now())
		changed := l.store.changed
		l.store.mu.Unlock()
		if len(deliveries) > 0 || contract.IsSingleRun(ctx) {
			return deliveries, nil
		}
		var due <-chan time.Time
		var timer *time.Timer
		if !next.IsZero() {
			timer = time.NewTimer(time.Until(next))
			due = timer.C
		}
		select {
		case <-changed:
		case <-due:
		case <-ctx.Done():
		}
		if timer != nil {
			timer.Stop()
		}
	}
}

// collect returns the messages that can be handed out now. next is when a parked message becomes
// due.
func (l *lease) collect(max int, now time.Time) (out []storage.Delivery, next time.Time) {
	l.bytesLeft = storage.PageBytes
	// Parked messages get at most half of the page while other messages wait.
	out, next = l.collectParked(out, (max+1)/2, now)
	out = l.collectOrdered(out, max, now)
	if len(out) < max && l.bytesLeft > 0 {
		out, next = l.collectParked(out, max, now)
	}
	if wait := l.queue.Wait(); wait >= 0 && (next.IsZero() || wait < next.Sub(now)) {
		next = now.Add(wait)
	}
	return out, next
}

func (l *lease) collectParked(out []storage.Delivery, max int, now time.Time) (_ []storage.Delivery, next time.Time) {
	before := len(out)
	for _, band := range l.parked.Order() {
		for len(out) < max && l.bytesLeft > 0 && l.parked.Room(band) > 0 {
			p, at := l.cursor.nextDue(band, now)
			if p == nil {
				next = cmp.Or(at, next) // only one band has future times
				break
			}
			if len(out) == before {
				l.parked.Served(band)
			}
			out = append(out, fromParked(p, l.takenAt, now))
			l.parked.Add(&out[len(out)-1], band)
			l.bytesLeft -= len(p.message.Payload)
		}
	}
	return out, next
}

func fromParked(p *parked, leaseTakenAt, now time.Time) storage.Delivery {
	d := storage.Delivery{Message: p.message, Seq: p.seq, State: outbox.StatePending, Parked: true, Arrival: p.arrival, Attempts: p.attempts}
	d.SetParked(p.state, &p.err)
	d.Again = !p.due.After(leaseTakenAt) && p.changedAt.Before(leaseTakenAt)
	switch {
	case p.closesKey:
		d.Place = storage.PlaceKept
	case p.state != outbox.StateScheduled:
		d.Place = storage.PlaceNone
	}
	switch {
	case d.Wait.Reason == waits.Succeeded:
		d.State = outbox.StateSent
	case p.operatorSettled():
		d.State, d.Released = p.state, p.state == outbox.StateFailed
	case expired(&p.message, now):
		d.State = outbox.StateExpired
	}
	return d
}

func (l *lease) collectLog(max int, now time.Time) (out []storage.Delivery) {
	log := l.store.shards[l.claim.Shard]
	if l.finite {
		log = log[:l.lastNumber]
	}
	// Late messages come before all newer ones.
	if !l.backlog.Empty() {
		var seen []int64
		for seq := range l.backlog.All() {
			r := &log[seq-1]
			if r.tx.state == txOpen {
				continue
			}
			if r.tx.state == txRolledBack || !l.takesTopic(r.message.Topic) {
				l.unsettled.Skip(seq)
				seen = append(seen, seq)
				continue
			}
			if len(out) == max || l.bytesLeft <= 0 {
				break
			}
			l.unsettled.Add(seq, seq)
			d := fromLog(r, seq, now)
			d.Again = seq <= l.readBefore
			out = append(out, d)
			l.bytesLeft -= len(r.message.Payload)
			seen = append(seen, seq)
		}
		for _, seq := range seen {
			l.backlog.Remove(seq, seq)
		}
	}
	for ; len(out) < max && l.bytesLeft > 0 && l.pos < int64(len(log)); l.pos++ {
		r, seq := &log[l.pos], l.pos+1
		switch {
		case r.tx.state == txOpen:
			l.backlog.Add(seq, seq)
		case r.tx.state == txRolledBack || !l.takesTopic(r.message.Topic):
			l.unsettled.Skip(seq)
		default:
			l.unsettled.Add(seq, seq)
			out = append(out, fromLog(r, seq, now))
			l.bytesLeft -= len(r.message.Payload)
		}
	}
	return out
}

func fromLog(r *row, seq int64, now time.Time) storage.Delivery {
	state := outbox.StatePending
	switch {
	case expired(&r.message, now):
		state = outbox.StateExpired
	case r.message.NotBefore.After(now):
		state = outbox.StateScheduled
	}
	return storage.Delivery{Message: r.message, Seq: seq, State: state}
}

func expired(m *outbox.Message, now time.Time) bool {
	return !m.Expires.IsZero() && !m.Expires.After(now)
}

// StoreTime implements storage.Lease.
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
func (l *lease) collectOrdered(out []storage.Delivery, max int, now time.Time) []storage.Delivery {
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

// Reload implements storage.Lease.
func (l *lease) Reload(_ context.Context, seqs []int64) ([]storage.Delivery, error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	if err := l.usable(); err != nil {
		return nil, err
	}
	out, now := make([]storage.Delivery, len(seqs)), time.Now()
	for i, seq := range seqs {
		out[i] = fromLog(&l.store.shards[l.claim.Shard][seq-1], seq, now)
		out[i].Again = seq <= l.readBefore
	}
	return out, nil
}

// Finish implements storage.Lease.
func (l *lease) Finish(context.Context) (next contract.NextDue, err error) {
	l.store.mu.Lock()
	defer l.store.mu.Unlock()
	for _, p := range l.cursor.parked {
		if in := time.Until(p.due); !p.due.IsZero() && (!next.Any || in < next.In) {
			next = contract.NextDue{Any: true, In: in}
		}
	}
	return next, l.usable()
}
