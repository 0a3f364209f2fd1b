package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/dueorder"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/inflight"
	"github.com/postrider/postrider/internal/storage/numset"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// These due times mean at once, as 0 does. They give the operators' bands their own ranges of the index.
const (
	retriedDueSQL, replayedDueSQL = `-1`, `-2`
	recalledDueSQL                = `CASE replay WHEN 0 THEN 0 ELSE ` + replayedDueSQL + ` END`
)

// bandRanges has the due times of each band.
var bandRanges = [inflight.Bands]numset.Range{
	inflight.Replayed:  {First: math.MinInt64, Last: -2},
	inflight.Retried:   {First: -1, Last: -1},
	inflight.Unblocked: {First: 0, Last: 0},
	inflight.Timed:     {First: 1, Last: math.MaxInt64},
}

const (
	// dueSQL lists the due messages of the band from ?5 to ?6, in order. ?1 route, ?2 shard. It leaves out the
	// scheduled messages that became due after ?3. SQLite needs no limit, since it reads row by row.
	dueSQL = `SELECT arrival, seq, CASE state WHEN 'scheduled' THEN due ELSE 0 END, {now}
	FROM postrider_parked {index by_due} WHERE route = +?1 AND shard = +?2 AND due >= +?5 AND due <= {least}(?6, {now})
	AND (+due <= ?3 OR +state <> 'scheduled') ORDER BY due, arrival{sqlite}{mysql} LIMIT ?4{end}`
	// firstDueSQL returns the first due time, and the present time. When a query compares
	// an index with a parameter, SQLite prepares the query again for each value. It does not do so
	// for an expression. The + makes one.
	firstDueSQL = `SELECT min(due), {now} FROM postrider_parked WHERE route = +?1 AND shard = +?2 AND due IS NOT NULL`
	// nextDueSQL does the same for messages that are not due yet.
	nextDueSQL = `SELECT min(due), {now} FROM postrider_parked WHERE route = ?1 AND shard = ?2 AND due > {now}`
)

// collectParked takes parked messages that are due and that are not in flight on this lease. It leaves
// scheduled messages to the queue.
func (l *lease) collectParked(ctx context.Context, limit int) (collected, error) {
	l.mu.Lock()
	settleCount, changingParked := l.settleCount, l.changingParked
	l.mu.Unlock()
	if changingParked {
		return collected{untilDue: minPollInterval}, nil
	}

	mayBeDue := l.mayBeDue.Swap(false) // before the query, which may miss a settle
	if !mayBeDue && time.Now().Before(l.lookAt) && l.savesRoundTrips(ctx) {
		return collected{untilDue: -1}, nil
	}
	l.lookAt = l.store.nextLook()
	wait, firstDue, err := l.untilDue(ctx, firstDueSQL)
	if err == nil && !l.parkedChecked {
		if l.parkedChecked = true; wait >= 0 {
			l.queue.Expect(dueorder.Epoch)
		}
	}
	if wait < 0 || wait == maxWait {
		return collected{untilDue: -1}, nil // most of the time, nothing is due before the next look
	}
	l.mayBeDue.Store(true)
	if err != nil || wait != 0 {
		return collected{untilDue: wait}, err
	}
	arrivals, bands, err := l.chooseDue(ctx, min(limit, l.pageRows), firstDue)
	if err != nil {
		return collected{}, err
	}
	if len(arrivals) == 0 { // everything that is due is in flight, is scheduled or has no room
		wait, _, err := l.untilDue(ctx, nextDueSQL)
		return collected{untilDue: wait}, err
	}
	rows, err := l.readMessages(ctx, nil, l.queries.readParked, jsonList(arrivals))
	if err != nil {
		return collected{}, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settleCount != settleCount || l.changingParked {
		return collected{collectAgain: true, untilDue: -1}, nil // the settle may have changed what was read
	}
	l.parked.Served(bands[arrivals[0]])
	for i := range rows {
		l.parked.Add(&rows[i].Delivery, bands[rows[i].Arrival])
		rows[i].Again = rows[i].dueSince <= l.takenAt
	}
	ds := readable(rows)
	return collected{deliveries: ds, collectAgain: len(ds) == 0, untilDue: -1}, nil
}

// untilDue returns how long it takes until a parked message is due, and its due time. The wait is
// negative if none will be.
func (l *lease) untilDue(ctx context.Context, query string) (time.Duration, int64, error) {
	var due sql.NullInt64
	var now int64
	if err := l.reads.QueryRowContext(ctx, query, l.claim.Route, l.claim.Shard).Scan(&due, &now); err != nil {
		return 0, 0, fmt.Errorf("read when the next parked message is due: %w", err)
	}
	if !due.Valid {
		return -1, 0, nil
	}
	return time.Duration(min(max(due.Int64, now)-now, maxWait.Microseconds())) * time.Microsecond, due.Int64, nil
}

// chooseDue fills a page from the bands that have room. It returns arrival numbers, and the band of each.
func (l *lease) chooseDue(ctx context.Context, limit int, firstDue int64) (arrivals []int64, bands map[int64]inflight.Band, err error) {
	l.mu.Lock()
	order, limit := l.parked.Order(), min(limit, l.parked.Window())
	l.mu.Unlock()
	bands = map[int64]inflight.Band{}
	for _, band := range order {
		l.mu.Lock()
		room := min(l.parked.Room(band), limit-len(arrivals))
		l.mu.Unlock()
		if room == 0 || bandRanges[band].Last < firstDue {
			continue
		}
		found, err := l.dueArrivals(ctx, band, room)
		if err != nil {
			return nil, nil, err
		}
		for _, arrival := range found {
			if _, moved := bands[arrival]; !moved { // a row can change its band between two queries
				arrivals, bands[arrival] = append(arrivals, arrival), band
			}
		}
	}
	return arrivals, bands, nil
}

// dueArrivals returns the arrival numbers of the band's first messages that are due and not in flight. It
// skips scheduled messages, and tells the queue of them. So that learns of those that an operator has added.
func (l *lease) dueArrivals(ctx context.Context, band inflight.Band, max int) ([]int64, error) {
	scheduledUntil := int64(math.MaxInt64)
	if contract.IsSingleRun(ctx) {
		scheduledUntil = l.takenAt
	}
	l.mu.Lock()
	limit := max + l.parked.Len()
	l.mu.Unlock()
	if band == inflight.Timed && l.queue.Due() {
		limit += dueorder.MaxSkipped
	}
	sent := time.Now()
	rows, err := l.reads.QueryContext(ctx, dueSQL, l.claim.Route, l.claim.Shard, scheduledUntil, limit, bandRanges[band].First, bandRanges[band].Last)
	if err != nil {
		return nil, fmt.Errorf("read the messages that are due: %w", err)
	}
	defer rows.Close()
	var arrivals []int64
	for skipped := 0; len(arrivals) < max && skipped <= dueorder.MaxSkipped && rows.Next(); {
		var arrival, seq, scheduled, now int64
		if err := rows.Scan(&arrival, &seq, &scheduled, &now); err != nil {
			return nil, fmt.Errorf("read the messages that are due: %w", err)
		}
		l.mu.Lock()
		inFlight := l.parked.Has(seq)
		l.mu.Unlock()
		switch {
		case inFlight:
		case scheduled > 0:
			if skipped++; skipped == 1 {
				l.clock.Observe(time.UnixMicro(now), sent)
				l.queue.Expect(time.UnixMicro(scheduled))
			}
		default:
			arrivals = append(arrivals, arrival)
		}
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("read the messages that are due: %w", err)
	}
	return arrivals, nil
}

const listParkedSQL = `SELECT seq, arrival, key, closes, coalesce(topic, ''), coalesce(type, ''), ` + errortext.RowSQL + ` FROM postrider_parked {index by_state}
	WHERE route = ? AND state = ? AND shard = ? AND seq > ? ORDER BY seq LIMIT ?`

// HadParked implements storage.Lease. The lease does not know.
func (l *lease) HadParked() bool { return true }

// ListParked implements storage.Lease.
func (l *lease) ListParked(ctx context.Context, state string, after int64, limit int) ([]storage.ParkedRow, error) {
	var list []storage.ParkedRow
	args := []any{l.claim.Route, state, l.claim.Shard, after, limit}
	err := sqltx.EachRow(ctx, l.reads, listParkedSQL, args, func(scan func(...any) error) error {
		row, err := storage.ScanParkedRow(scan)
		list = append(list, row)
		return err
	})
	if err != nil {
		return nil, l.store.dialect.errorf("list parked messages of shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	return list, nil
}

const discardedSQL = `SELECT seq FROM postrider_parked
	WHERE route = ?1 AND shard = ?2 AND seq {in ?3} AND +state = 'discarded'`

// Discarded returns those of the messages that are discarded. A relay asks for parked messages that it has in flight.
func (l *lease) Discarded(ctx context.Context, seqs []int64) ([]int64, error) {
	found, err := collect(ctx, l.reads, scanValue[int64], discardedSQL, l.claim.Route, l.claim.Shard, numbers(seqs))
	if err != nil {
		return nil, l.store.dialect.errorf("find discarded messages of shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
	}
	return found, nil
}
