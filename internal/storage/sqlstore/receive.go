package sqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
)

const (
	// minPollInterval is the pause before a lease asks for commits again, after messages have come.
	// Then the pause grows.
	minPollInterval = 2 * time.Millisecond
	// pageSize is how many rows one statement reads.
	pageSize = 500
	// maxWait is the longest time for which a lease waits before it asks again what is due.
	// Somebody may have set the clock.
	maxWait = time.Second
)

// collected is the result of collect.
type collected struct {
	deliveries []storage.Delivery
	// collectAgain is true if collect found only messages of other topics, or if a settle came
	// between.
	collectAgain bool
	// untilDue is how long it takes until a parked message becomes due. It is negative if none
	// will.
	untilDue time.Duration
}

// Receive hands out up to max messages, from the parked ones and from the message table. It waits
// until there is one.
func (l *lease) Receive(ctx context.Context, max int) ([]storage.Delivery, error) {
	if max <= 0 {
		return nil, l.store.dialect.errorf("cannot receive %d messages: ask for one or more", max)
	}
	if contract.IsSingleRun(ctx) && !l.runHasBegun {
		if err := l.beginSingleRun(ctx); err != nil {
			return nil, l.receiveError(ctx, err)
		}
	}
	for {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		before, err := l.store.engine.LogVersion(ctx, l.claim.Shard)
		if err == nil {
			err = l.checkNumbers(ctx, before)
		}
		if err != nil {
			return nil, l.receiveError(ctx, err)
		}
		got, err := l.collect(ctx, max, before)
		if err != nil {
			return nil, l.receiveError(ctx, err)
		}
		if len(got.deliveries) > 0 {
			l.pollInterval = minPollInterval
			l.store.silence.Break()
			return got.deliveries, nil
		}
		if got.collectAgain || !l.queue.Ready() && l.queue.Due() {
			continue
		}
		if contract.IsSingleRun(ctx) {
			return nil, nil
		}
		if wait := min(l.queue.Wait(), maxWait); wait >= 0 && (got.untilDue < 0 || wait < got.untilDue) {
			got.untilDue = wait
		}
		l.parkedFirst = false // the next collect begins with what operators have parked meanwhile
		if err := l.wait(ctx, before, got.untilDue); err != nil {
			return nil, l.receiveError(ctx, err)
		}
	}
}

// receiveError returns the error of the context if that has ended. Otherwise it adds the shard and
// the route to err.
func (l *lease) receiveError(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return l.store.dialect.errorf("receive from shard %d of route %q: %w", l.claim.Shard, l.claim.Route, err)
}

// collect takes the messages that are there now. One time the parked messages come first, and the
// next time the new and scheduled ones. So neither makes the other wait for long. If the second one
// fails, the messages of the first one are handed out all the same.
func (l *lease) collect(ctx context.Context, limit int, now LogVersion) (collected, error) {
	first := func(ctx context.Context, limit int) (collected, error) { return l.collectOrdered(ctx, limit, now) }
	second := l.collectParked
	l.parkedFirst = !l.parkedFirst || !l.parkedChecked
	if l.parkedFirst {
		first, second = second, first
	}
	got, err := first(ctx, limit)
	if err != nil || len(got.deliveries) == limit || pageFull(got.deliveries) {
		return got, err
	}
	more, err := second(ctx, limit-len(got.deliveries))
	if err != nil && len(got.deliveries) > 0 {
		return got, nil // the next collect gets the error again
	}
	return collected{
		deliveries:   append(got.deliveries, more.deliveries...),
		collectAgain: got.collectAgain || more.collectAgain,
		untilDue:     max(got.untilDue, more.untilDue), // the message table has no due times
	}, err
}

// savesRoundTrips reports whether the lease may rely on what it has seen a moment ago. A single run
// may not, because it ends as soon as it finds nothing.
func (l *lease) savesRoundTrips(ctx context.Context) bool {
	return l.reads.mysql && !contract.IsSingleRun(ctx)
}

// hasRead reports whether the lease has read all messages up to this number.
func (l *lease) hasRead(last int64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.pos == last && l.backlog.Empty()
}

// collectLog reads messages from the message table. Messages that were unsettled when the lease was
// taken come first, and then new ones.
func (l *lease) collectLog(ctx context.Context, limit int) (collected, error) {
	limit = min(limit, l.pageRows)
	l.mu.Lock()
	backlog, pos := l.backlog.Ranges(), l.pos
	backlog = slices.Clone(backlog[:min(len(backlog), limit)])
	l.mu.Unlock()

	if len(backlog) == 0 {
		if contract.IsSingleRun(ctx) && pos >= l.lastNumber {
			return collected{untilDue: -1}, nil
		}
		rows, err := l.readMessages(ctx, nil, l.queries.readNew, pos, min(l.stride.Page(limit, pageSize), l.pageRows))
		if err == nil {
			err = l.mayPassOver(ctx, rows)
		}
		if err != nil || len(rows) == 0 {
			return collected{untilDue: -1}, err
		}
		ds := readable(l.takeNew(rows, limit))
		return collected{deliveries: ds, collectAgain: len(ds) == 0, untilDue: -1}, nil
	}
	var (
		rows []row
		err  error
	)
	last := backlog[len(backlog)-1].Last
	for _, r := range backlog {
		if rows, err = l.readMessages(ctx, rows, l.queries.readRange, r.First, r.Last, limit-len(rows)); err != nil {
			return collected{}, err
		}
		if len(rows) == limit || bytesOf(rows) >= storage.PageBytes {
			last = rows[len(rows)-1].Seq
			break
		}
	}
	ds := readable(l.takeBacklog(rows, last))
	return collected{deliveries: ds, collectAgain: len(ds) == 0, untilDue: -1}, nil
}

// takeNew moves pos over new rows. It returns the rows whose topic matches, and stops when it has
// as many as most says.
func (l *lease) takeNew(rows []row, most int) []row {
	l.mu.Lock()
	defer l.mu.Unlock()
	ds, passed := rows[:0], 0
	for _, d := range rows {
		l.pos = d.Seq
		passed++
		if l.takesTopic(d.Message.Topic) {
			l.unsettled.Add(d.Seq, d.Seq)
			if ds = append(ds, d); len(ds) == most {
				break
			}
		} else {
			l.unsettled.Skip(d.Seq)
		}
	}
	l.stride.Saw(passed, len(ds), pageSize)
	return ds
}

// takeBacklog removes the numbers up to last from backlog. It returns the rows whose topic matches.
func (l *lease) takeBacklog(rows []row, last int64) []row {
	l.mu.Lock()
	defer l.mu.Unlock()
	ds := rows[:0]
	for _, d := range rows {
		if l.takesTopic(d.Message.Topic) {
			d.Again = d.Seq <= l.readBefore
			l.unsettled.Add(d.Seq, d.Seq)
			ds = append(ds, d)
		} else {
			l.unsettled.Skip(d.Seq)
		}
	}
	l.backlog.Remove(0, last)
	return ds
}

// pageFull reports whether the deliveries have as many bytes as a page may.
func pageFull(ds []storage.Delivery) bool {
	bytes := 0
	for i := range ds {
		bytes += len(ds[i].Message.Payload)
	}
	return bytes >= storage.PageBytes
}

func bytesOf(rows []row) (bytes int) {
	for i := range rows {
		bytes += len(rows[i].Message.Payload)
	}
	return bytes
}

// readMessages adds the rows of a query to all, readable or not. It stops when they have as many
// bytes as a page. The next collect reads the rest.
func (l *lease) readMessages(ctx context.Context, all []row, query string, args ...any) ([]row, error) {
	sent, before := time.Now(), len(all)
	rows, err := l.reads.QueryContext(ctx, query, args...)
	if err != nil {
		return nil, fmt.Errorf("read messages: %w", err)
	}
	defer rows.Close()
	var now int64
	parked := query == l.queries.readParked
	for bytes := bytesOf(all); bytes < storage.PageBytes && rows.Next(); {
		r, err := scanRow(rows, parked, &now)
		if err != nil {
			return nil, fmt.Errorf("read messages: %w", err)
		}
		if len(all) == before {
			l.clock.Observe(time.UnixMicro(now), sent)
		}
		all = append(all, r)
		bytes += len(r.Message.Payload)
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("read messages: %w", err)
	}
	if l.reads.mysql && len(all) > 0 { // a server also sends the rows that nobody reads
		l.pageRows = min(storage.PageBytes/max(bytesOf(all)/len(all), 1)+1, pageSize)
	}
	return all, nil
}

const reloadSQL = `SELECT ` + messageColumns + ` FROM {log} {index PRIMARY} WHERE seq {in ?1} ORDER BY seq`

// Reload implements storage.Lease.
func (l *lease) Reload(ctx context.Context, seqs []int64) ([]storage.Delivery, error) {
	rows, err := l.reads.QueryContext(ctx, logSQL(reloadSQL, l.claim.Shard), numbers(seqs))
	if err != nil {
		return nil, l.receiveError(ctx, err)
	}
	defer rows.Close()
	all, err := l.scanReloaded(rows)
	if err != nil {
		return nil, l.receiveError(ctx, err)
	}
	return readable(all), nil
}

func (l *lease) scanReloaded(rows *sql.Rows) (all []row, err error) {
	var now int64
	for rows.Next() {
		r, err := scanRow(rows, false, &now)
		if err != nil {
			return nil, err
		}
		r.Again = r.Seq <= l.readBefore
		all = append(all, r)
	}
	return all, rows.Err()
}

// Finish implements storage.Lease.
func (l *lease) Finish(ctx context.Context) (contract.NextDue, error) {
	var due sql.NullInt64
	var now int64
	if err := l.reads.QueryRowContext(ctx, firstDueSQL, l.claim.Route, l.claim.Shard).Scan(&due, &now); err != nil {
		return contract.NextDue{}, l.store.dialect.errorf("read when the next parked message is due: %w", err)
	}
	return contract.NextDue{Any: due.Valid, In: time.Duration(min(max(due.Int64, now)-now, math.MaxInt64/1000)) * time.Microsecond}, nil
}

// beginSingleRun makes the run end with the messages that are due now. On MySQL, some may have no number yet.
func (l *lease) beginSingleRun(ctx context.Context) error {
	l.runHasBegun = true
	l.queue.StopAt(time.UnixMicro(l.takenAt))
	if !l.reads.mysql {
		return nil
	}
	l.numbering = l.store.engine.NewNumbering()
	return l.numberMore(ctx)
}
