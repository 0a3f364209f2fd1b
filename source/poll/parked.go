package poll

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/store/pgstore"
)

// parkedDue reports whether it is time to read the parked messages.
func (l *lease) parkedDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.parkedDueAt(time.Now())
}

func (l *lease) parkedDueAt(now time.Time) bool {
	watched := l.noneDueSoon && now.Before(l.watchedUntil)
	return len(l.parkedInFlight) < maxParkedInFlight && l.parkedVersion%2 == 0 && (l.readParkedNow || !watched && !now.Before(l.nextParked))
}

// chooseParked decides which parked messages are read next: only those that waited for a time
// (timed), or any that are due. limit is the maximum number to read.
//
// Messages that were blocked are due at once when their key is free, and are read first. There
// may be many of them. If more are due than fit, every second read is timed. Timed messages
// also have some room that the others cannot take.
func (l *lease) chooseParked(max, inFlight int) (timed bool, limit int) {
	timed = l.moreUnblocked && !l.lastReadTimed || inFlight >= maxUnblockedInFlight
	if timed {
		return true, min(max, maxParkedInFlight-inFlight)
	}
	return false, min(max, maxUnblockedInFlight-inFlight)
}

// mayBeDue spares the read of a lease that expects no parked message. If the watch is late, as on a slow
// link, all such leases would read at once. So they ask together while others of the shard read.
func (l *lease) mayBeDue(ctx context.Context) (bool, error) {
	l.mu.Lock()
	expected := l.finite || l.readParkedNow || !l.noneDueSoon
	l.mu.Unlock()
	if expected || len(l.reader.places) == 0 {
		return true, nil
	}
	ask := func(ctx context.Context, of []pgstore.RouteShard) map[int]bool {
		due, _ := pgstore.DueSoon(ctx, l.watch.db, l.watch.schema, of, lookForParkedEvery) // the reads report an error
		return maps.Collect(slices.All(due))
	}
	at := l.routeShard()
	due, err := batching.Do(ctx, &l.store.batches, "due", at, ask, func() (bool, error) {
		due, known := ask(ctx, []pgstore.RouteShard{at})[0]
		return due || !known, nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if !due && err == nil {
		l.nextParked = time.Now().Add(lookForParkedEvery)
	}
	return due, err
}

func (l *lease) readDue(ctx context.Context, q pgstore.DueQuery) (pgstore.DuePage, error) {
	sent := time.Now()
	page, err := l.cursor.ReadDue(ctx, q)
	if err == nil {
		l.watch.clock.Observe(page.Now, sent)
	}
	return page, err
}

// readParked hands out parked messages that are due. It discards what it has read if a settle
// has changed the parked messages in flight meanwhile:
//   - The settle may give messages back. The statement may then see the messages behind them
//     as due, but leave out the messages themselves.
//   - The settle may record a message that stays in flight. The statement may then see this
//     message as due.
func (l *lease) readParked(ctx context.Context, max int) error {
	if due, err := l.mayBeDue(ctx); !due || err != nil {
		return err
	}
	if err := l.reader.takePlace(ctx); err != nil {
		return err
	}
	defer l.reader.leavePlace()
	l.mu.Lock()
	l.readParkedNow = false
	version := l.parkedVersion
	inFlight := len(l.parkedInFlight)
	except := slices.AppendSeq(slices.Collect(maps.Keys(l.parkedInFlight)), maps.Keys(l.scheduledInFlight))
	l.mu.Unlock()
	timed, limit := l.chooseParked(max, inFlight)
	page, err := l.readDue(ctx, pgstore.DueQuery{Limit: limit, Except: except, Timed: timed, SkipScheduled: l.queue.Due()})
	l.leaveScheduled(&page)
	due, next := page.Rows, page.Next
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil {
		l.readParkedNow = true
		return err
	}
	if l.parkedVersion != version {
		l.readParkedNow = true
		return nil
	}
	for i := range due {
		l.parkedInFlight[due[i].Seq] = struct{}{}
	}
	l.ready = append(l.ready, due...)
	if !timed {
		l.moreUnblocked = len(due) == limit
	}
	l.lastReadTimed, l.noneDueSoon = timed, false
	switch {
	case timed && inFlight < maxUnblockedInFlight:
		l.readParkedNow = true // the next read takes the others
	case page.Full:
		l.readParkedNow = true
	case next < 0 || next > lookForParkedEvery:
		next, l.noneDueSoon = lookForParkedEvery, len(l.parkedInFlight)+len(l.scheduledInFlight) == 0
	}
	l.nextParked = time.Now().Add(next)
	return nil
}
