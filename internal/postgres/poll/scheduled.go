package poll

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage/dueorder"
)

// StoreTime implements storage.Lease.
func (l *lease) StoreTime() time.Time { return l.watch.clock.Now() }

func (l *lease) newQueue() *dueorder.Queue {
	q := dueorder.NewQueue(dueorder.Source{
		Now: l.StoreTime, Read: l.readScheduled,
		Unsettled: func(seq int64) bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.inFlight.Has(seq)
		},
		Claim: func(seq int64) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.parked.AddUncounted(seq)
			l.parkedNext = true
		},
	})
	if l.cursor.AnyParked {
		q.Expect(dueorder.Epoch)
	}
	return q
}

// takeOrdered hands out new and scheduled messages, or waits a moment for the settle that they need.
func (l *lease) takeOrdered(ctx context.Context, max int) (err error) {
	if l.ready, err = l.queue.Take(ctx, max); err != nil || len(l.ready) > 0 || !l.queue.Ready() {
		return err
	}
	l.parkedNext = true
	select {
	case <-ctx.Done():
	case <-l.feed.wake:
	case <-time.After(l.queue.Wait()):
	}
	return ctx.Err()
}

// catchUp reads what was committed before a scheduled message became due. The last poll and the stream
// may both be behind. It also polls now and then, because messages may become due all the time.
func (l *lease) catchUp(ctx context.Context, max int) error {
	if time.Since(l.lastPoll) > maxStreamedWithoutPoll && !l.finite {
		if err := l.pollNow(ctx, max); err != nil || l.pass != nil || l.queue.Ready() {
			return err
		}
	}
	return l.readPage(ctx, max)
}

// wakeForScheduled makes the next wait end when a scheduled message is due.
func (l *lease) wakeForScheduled() {
	if wait := l.queue.Wait(); wait >= 0 && wait <= lookForParkedEvery {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.noneDueSoon = false
		if at := time.Now().Add(wait); at.Before(l.nextParked) {
			l.nextParked = at
		}
	}
}

// readScheduled implements dueorder.Source.Read.
func (l *lease) readScheduled(ctx context.Context, upTo time.Time, limit int) (dueorder.Page, error) {
	if err := l.reader.takePlace(ctx); err != nil {
		return dueorder.Page{}, err
	}
	defer l.reader.leavePlace()
	l.mu.Lock()
	except := slices.Collect(l.parked.All())
	l.mu.Unlock()
	got, err := l.readDue(ctx, postgres.DueQuery{Limit: limit, Except: except, ScheduledUpTo: upTo})
	page := dueorder.Page{Rows: make([]dueorder.Row, len(got.Rows)), Next: got.NextScheduled, Now: got.Now}
	for i, d := range got.Rows {
		page.Rows[i] = dueorder.Row{Delivery: d, Due: got.Scheduled[i]}
	}
	return page, err
}

// leaveScheduled removes the scheduled messages from a page of parked ones, and tells the queue of them.
// So it learns of those that an operator has added.
func (l *lease) leaveScheduled(page *postgres.DuePage) {
	l.queue.Expect(page.NextScheduled)
	others := page.Rows[:0]
	for i, due := range page.Scheduled {
		if l.queue.Expect(due); due.IsZero() {
			page.Bands[len(others)] = page.Bands[i]
			others = append(others, page.Rows[i])
		}
	}
	clear(page.Rows[len(others):])
	page.Rows = others
}
