package poll

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/errortext"
)

// LimitParked implements storage.Lease.
func (l *lease) LimitParked(messages, calls int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.parked.Limit(messages, calls)
}

// parkedDue reports whether it is time to read the parked messages.
func (l *lease) parkedDue() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.parkedDueAt(time.Now())
}

func (l *lease) parkedDueAt(now time.Time) bool {
	watched := l.noneDueSoon && now.Before(l.watchedUntil)
	return l.parkedVersion%2 == 0 && (l.readParkedNow || !watched && !now.Before(l.nextParked)) && l.parked.HasRoom()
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
	ask := func(ctx context.Context, of []postgres.RouteShard) map[int]bool {
		due, _ := postgres.DueSoon(ctx, l.watch.db, l.watch.schema, of, lookForParkedEvery) // the reads report an error
		return maps.Collect(slices.All(due))
	}
	at := l.routeShard()
	due, err := batching.Do(ctx, &l.store.batches, "due", at, ask, func() (bool, error) {
		due, known := ask(ctx, []postgres.RouteShard{at})[0]
		return due || !known, nil
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	if !due && err == nil {
		l.nextParked = time.Now().Add(lookForParkedEvery)
	}
	return due, err
}

func (l *lease) readDue(ctx context.Context, q postgres.DueQuery) (postgres.DuePage, error) {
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
	q := postgres.DueQuery{Limit: min(max, l.parked.Window()), Except: slices.Collect(l.parked.All()), First: l.parked.Order()[0]}
	for band := range q.Room {
		q.Room[band] = l.parked.Room(band)
	}
	l.mu.Unlock()
	q.SkipScheduled = l.queue.Due()
	page, err := l.readDue(ctx, q)
	read := len(page.Rows)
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
		l.parked.Add(&due[i], page.Bands[i])
	}
	l.ready = append(l.ready, due...)
	if len(due) > 0 {
		l.parked.Served(page.Bands[0])
	}
	l.noneDueSoon = false
	switch {
	case page.Full, len(due) < read: // scheduled messages may have taken the room of others
		l.readParkedNow = true
	case next < 0 || next > lookForParkedEvery:
		next, l.noneDueSoon = lookForParkedEvery, l.parked.Len() == 0
	}
	l.nextParked = time.Now().Add(next)
	return nil
}

// Recall makes pending parked messages due at once. It implements storage.Lease.
func (l *lease) Recall(ctx context.Context, seqs []int64) error {
	if err := l.cursor.Recall(ctx, seqs); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.readParkedNow = true
	l.wakeUp()
	l.watch.signalLeader() // it may be asleep
	return nil
}

// Discarded returns those of the messages that are discarded, each with its last error.
func (l *lease) Discarded(ctx context.Context, seqs []int64) ([]int64, error) {
	return l.cursor.Discarded(ctx, seqs)
}

// listParkedSQL compares whole rows, so that only the index of the state fits. The primary key would scan
// the messages of all other states.
const listParkedSQL = `SELECT seq, arrival, key, closes, topic, type, ` + errortext.RowSQL + ` FROM {s}.parked
	WHERE (state, route, shard, seq) > ($3, $1, $2, $4) AND (state, route, shard) <= ($3, $1, $2)
	ORDER BY state, route, shard, seq LIMIT $5`

// HadParked implements storage.Lease.
func (l *lease) HadParked() bool { return l.cursor.AnyParked }

// ListParked implements storage.Lease.
func (l *lease) ListParked(ctx context.Context, state string, after int64, limit int) ([]storage.ParkedRow, error) {
	at := l.routeShard()
	sql := l.store.cfg.Schema.LogSQL(listParkedSQL, at.Shard)
	rows, err := l.cursor.DB().Query(ctx, sql, at.Route, at.Shard, state, after, limit)
	var list []storage.ParkedRow
	if err == nil {
		list, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (storage.ParkedRow, error) { return storage.ScanParkedRow(row.Scan) })
	}
	if err != nil {
		return nil, fmt.Errorf("list parked messages of shard %d of route %s: %w", at.Shard, at.Route, err)
	}
	return list, nil
}
