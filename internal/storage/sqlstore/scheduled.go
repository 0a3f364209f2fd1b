package sqlstore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/dueorder"
)

// scheduledSQL lists the scheduled messages in order. ?1 route, ?2 shard, ?3 limit.
const scheduledSQL = `SELECT arrival, seq, due, {now} FROM postrider_parked {index by_due} WHERE route = ?1 AND shard = ?2 AND due > 0
	AND +state = 'scheduled' ORDER BY due, arrival{sqlite}{mysql} LIMIT ?3{end}`

// ordering is the state for merging new and scheduled messages. Apart from clock, only Receive uses it.
type ordering struct {
	clock         dueorder.Clock
	queue         *dueorder.Queue
	parkedChecked bool // the queue knows whether earlier leases may have parked scheduled messages
	// endTime is zero unless a scheduled message waits for the messages that were committed before it.
	endTime time.Time
	// numbering is nil once lastNumber covers those messages, or those of a single run. Until then the lease hands
	// out what has a number, because a large backlog takes long to number.
	numbering Numbering
}

// StoreTime implements storage.Lease.
func (l *lease) StoreTime() time.Time { return l.clock.Now() }

func (l *lease) newQueue() *dueorder.Queue {
	l.clock.Observe(time.UnixMicro(l.takenAt), time.Now())
	return dueorder.NewQueue(dueorder.Source{
		Now: l.clock.Now, Read: l.readScheduled,
		Unsettled: func(seq int64) bool {
			l.mu.Lock()
			defer l.mu.Unlock()
			return l.unsettled.Has(seq)
		},
		Claim: func(seq int64) {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.parked.AddUncounted(seq)
		},
	})
}

// collectOrdered takes new and scheduled messages.
func (l *lease) collectOrdered(ctx context.Context, limit int, version LogVersion) (got collected, err error) {
	more := true
	if !l.queue.Ready() {
		if more, err = l.fillQueue(ctx, limit, version); err != nil {
			return got, err
		}
	}
	got.deliveries, err = l.queue.Take(ctx, limit)
	got.collectAgain, got.untilDue = more && !l.queue.Ready(), -1
	return got, err
}

// fillQueue reads a page of the message table. It reports whether there may be more.
func (l *lease) fillQueue(ctx context.Context, limit int, version LogVersion) (more bool, err error) {
	// In a backlog, the rows themselves show when a scheduled message has its turn.
	if l.endTime.IsZero() && l.queue.Due() && (version == l.emptyLog || l.hasReadPast(version.Last)) {
		if err := l.findEnd(ctx); err != nil {
			return false, err
		}
	}
	if version == l.emptyLog && l.endTime.IsZero() {
		return false, nil
	}
	got, err := l.collectLog(ctx, limit)
	if err != nil {
		return false, err
	}
	l.queue.Add(got.deliveries)
	more = len(got.deliveries) > 0 || got.collectAgain
	if l.numbering != nil { // the end of the message table is not the end of the messages
		if !more {
			err = l.numberMore(ctx)
		}
		return true, err
	}
	if !more || l.savesRoundTrips(ctx) && l.hasRead(version.Last) {
		l.emptyLog = version
	}
	if !l.endTime.IsZero() && (!more || l.hasReadPast(l.lastNumber)) {
		l.queue.Complete(l.endTime)
		l.endTime = time.Time{}
	}
	return more, nil
}

func (l *lease) hasReadPast(number int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pos >= number && l.backlog.Empty()
}

// findEnd sets endTime, and begins to find the last number of the messages that were committed before it.
func (l *lease) findEnd(ctx context.Context) error {
	if contract.IsSingleRun(ctx) {
		l.endTime = time.UnixMicro(l.takenAt)
		return nil
	}
	l.endTime, l.numbering = l.clock.Now(), l.store.engine.NewNumbering()
	return l.numberMore(ctx)
}

// numberMore takes one step of the numbering, and updates lastNumber.
func (l *lease) numberMore(ctx context.Context) error {
	done, err := l.numbering(ctx)
	if err != nil {
		return err
	}
	if err := l.reads.QueryRowContext(ctx, logSQL(lastNumberSQL, l.claim.Shard)).Scan(&l.lastNumber); err != nil {
		return fmt.Errorf("read the last sequence number of the message table: %w", err)
	}
	if done {
		l.numbering = nil
	}
	return nil
}

// readScheduled implements dueorder.Source.Read.
func (l *lease) readScheduled(ctx context.Context, upTo time.Time, limit int) (dueorder.Page, error) {
	page, err := l.listScheduled(ctx, upTo, min(limit, l.pageRows))
	if err != nil {
		return page, fmt.Errorf("read the scheduled messages: %w", err)
	}
	if len(page.Rows) == 0 {
		return page, nil
	}
	arrivals := make([]int64, len(page.Rows))
	for i := range page.Rows {
		arrivals[i] = page.Rows[i].Arrival
	}
	rows, err := l.readMessages(ctx, nil, l.queries.readParked, jsonList(arrivals))
	if err != nil {
		return page, err
	}
	ds := readable(rows)
	for i := range page.Rows {
		r := &page.Rows[i]
		if i == len(ds) || ds[i].Seq != r.Seq { // the page is full, or the row was deleted
			page.Rows, page.Next = page.Rows[:i], r.Due
			break
		}
		r.Delivery = ds[i]
		r.Again = rows[i].dueSince <= l.takenAt
	}
	return page, nil
}

// listScheduled returns the page of readScheduled with only the numbers and times of its rows.
func (l *lease) listScheduled(ctx context.Context, upTo time.Time, limit int) (page dueorder.Page, err error) {
	l.mu.Lock()
	inFlight := slices.Sorted(l.parked.All()) // the query may not see a settle that ends while it runs
	l.mu.Unlock()
	sent := time.Now()
	rows, err := l.reads.QueryContext(ctx, scheduledSQL, l.claim.Route, l.claim.Shard, limit+len(inFlight)+1)
	if err != nil {
		return page, err
	}
	defer rows.Close()
	for page.Next.IsZero() && rows.Next() {
		var r dueorder.Row
		var due, now int64
		if err := rows.Scan(&r.Arrival, &r.Seq, &due, &now); err != nil {
			return page, err
		}
		if page.Now.IsZero() {
			page.Now = time.UnixMicro(now)
			l.clock.Observe(page.Now, sent)
		}
		_, handedOut := slices.BinarySearch(inFlight, r.Seq)
		switch r.Due = time.UnixMicro(due); {
		case handedOut:
		case len(page.Rows) == limit || r.Due.After(upTo):
			page.Next = r.Due
		default:
			page.Rows = append(page.Rows, r)
		}
	}
	return page, rows.Err()
}
