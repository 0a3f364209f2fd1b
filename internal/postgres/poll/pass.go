package poll

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
)

// pass is a search for the numbers of the sought groups. If there are many, it takes several statements,
// and no transaction stays open between them. The pass hands out the rows that its snapshot
// could see, in order of number. Newer rows wait until it has ended.
type pass struct {
	remaining []numset.Range // not looked for yet
	// snapshot is that of the page, by which the groups were chosen. A later one could see a row in a
	// sought group, and an earlier row of its key in another. Without a page, all groups are sought, and
	// it is that of the first statement.
	snapshot  *snapshot
	pageAfter page
}

func (l *lease) needsFirstPass() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.gaps.anyUnprobed()
}

// startPass begins the pass that comes before any page. It looks for the numbers that were
// loaded from the database.
func (l *lease) startPass() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.gaps.seekAll()
	l.startPassLocked(page{moreRows: true})
}

// startPassLocked begins a pass and holds the page back until the pass has ended.
func (l *lease) startPassLocked(pageAfter page) {
	sought := l.gaps.sought()
	l.pass = &pass{remaining: sought.Ranges(), snapshot: pageAfter.snapshot, pageAfter: pageAfter}
}

// stepPass runs one statement of the pass.
func (l *lease) stepPass(ctx context.Context) error {
	p := l.pass
	if len(p.remaining) == 0 {
		l.endPass()
		return nil
	}
	numbers, in, limit, remaining := p.nextStatement(l.store.cfg.PageSize)
	got, err := l.readChecked(ctx, numbers, in, limit, true)
	if err != nil {
		return err
	}
	if p.snapshot == nil {
		p.snapshot = got.snapshot
	}
	if got.stopped || got.moreRows {
		remaining = rangesAbove(p.remaining, got.rows[len(got.rows)-1].Seq)
	}
	p.remaining = remaining
	holes := holesAmong(numbers, in, got, l.cursor.Final)
	l.parkedNext = len(remaining) > 0 // a long pass must not delay retries
	l.mu.Lock()
	defer l.mu.Unlock()
	// Some rows committed after the pass's snapshot. Such a row may follow another one that
	// also committed since then, and whose number the pass has left out or already looked for. So it
	// waits for the next search.
	//
	// An id that is unfinished even in this snapshot belongs to another cluster: the row was
	// restored from a dump. It does not wait.
	rows := slices.DeleteFunc(got.rows, func(d storage.Delivery) bool {
		xid := got.xids[d.Seq]
		if !p.snapshot.unfinished(xid) || got.snapshot.unfinished(xid) {
			return false
		}
		if g := l.gaps.groupOf(d.Seq); g != nil {
			g.sought = false // it has a row, so it must not end as dead, whoever wrote that
		}
		return true
	})
	l.raiseSeenXid(got)
	l.handOutFound(rows, holes.Ranges())
	return nil
}

// holesAmong returns the numbers up to final that a proven read has looked for, and not found.
func holesAmong(numbers []int64, in numset.Range, got readResult, final int64) (holes numset.Set) {
	if got.stopped || got.moreRows {
		final = min(final, got.rows[len(got.rows)-1].Seq)
	}
	holes.Add(in.First, min(in.Last, final))
	for _, n := range numbers {
		holes.Add(n, min(n, final))
	}
	for i := range got.rows {
		holes.Remove(got.rows[i].Seq, got.rows[i].Seq)
	}
	return holes
}

// rangesAbove returns the part of the ranges above n.
func rangesAbove(ranges []numset.Range, n int64) []numset.Range {
	for len(ranges) > 0 && ranges[0].Last <= n {
		ranges = ranges[1:]
	}
	if len(ranges) > 0 {
		ranges[0].First = max(ranges[0].First, n+1)
	}
	return ranges
}

// nextStatement returns what the next statement looks for: the numbers of many short ranges,
// or part of one long range. remaining is the rest.
func (p *pass) nextStatement(size int) (numbers []int64, in numset.Range, limit int, remaining []numset.Range) {
	remaining = p.remaining
	if remaining[0].Len() > int64(size) {
		return nil, remaining[0], size, remaining[1:]
	}
	for len(remaining) > 0 && int64(len(numbers))+remaining[0].Len() <= int64(size) {
		for n := remaining[0].First; n <= remaining[0].Last; n++ {
			numbers = append(numbers, n)
		}
		remaining = remaining[1:]
	}
	return numbers, numset.Range{First: 1, Last: 0}, 0, remaining
}

// endPass records that all rows which the pass's snapshot sees were found.
// Then it hands out the page that was held back.
func (l *lease) endPass() {
	p := l.pass
	l.pass = nil
	l.mu.Lock()
	defer l.mu.Unlock()
	if p.snapshot != nil {
		l.gaps.recordProbe(p.snapshot, l.tail)
	}
	l.advance(p.pageAfter)
}

const (
	checkWritersEvery = time.Second
	// checkWritersOfManyGaps keeps the missing numbers of a backlog few. A pass may look for all of them, and a
	// producer with an earlier number of shards leaves most numbers missing.
	checkWritersOfManyGaps = 100 * time.Millisecond
)

// checkWriters finds groups of missing numbers that only foreign transactions keep alive. Such a
// transaction is older than the group's horizon, but has never written to the message table.
// It looks at most once in the given time, and only at groups whose horizon is that old.
func (l *lease) checkWriters(ctx context.Context, every time.Duration) error {
	if l.foundWriter { // such as an open import: reading pg_locks more often would close no gap
		every = checkWritersEvery
	}
	now := time.Now()
	if now.Sub(l.lastWritersCheck) < every {
		return nil
	}
	l.lastWritersCheck = now
	return l.findWriters(ctx, now.Add(-every))
}

// findWriters does that for the groups that got their horizon up to the given time.
func (l *lease) findWriters(ctx context.Context, upTo time.Time) error {
	l.mu.Lock()
	var old []*group
	for _, g := range l.gaps.groups {
		if g.horizon != 0 && !g.noWriters && !g.horizonAt.After(upTo) {
			old = append(old, g)
		}
	}
	l.mu.Unlock()
	l.foundWriter = false
	if len(old) == 0 {
		return nil
	}
	writers, err := l.openWriters(ctx)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, g := range old {
		g.noWriters = !slices.ContainsFunc(writers, func(low uint32) bool { return olderThan(low, g.horizon) })
		if !g.noWriters {
			l.foundWriter = true
		}
	}
	return nil
}

// writersSQL lists the open transactions that hold the lock of an INSERT on the message table. It
// includes prepared transactions. A transaction holds this lock from before it draws its first
// number until it ends. pg_locks prints only 32 bits of an id.
const writersSQL = `SELECT x.transactionid::text::bigint FROM pg_catalog.pg_locks AS l
	JOIN pg_catalog.pg_locks AS x ON x.virtualtransaction = l.virtualtransaction AND x.locktype = 'transactionid' AND x.mode = 'ExclusiveLock' AND x.granted
	WHERE l.locktype = 'relation' AND l.mode = 'RowExclusiveLock' AND l.relation = $1::text::regclass
		AND l.database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())`

// openWriters returns the low 32 bits of the ids of all open transactions that may have drawn a
// number.
func (l *lease) openWriters(ctx context.Context) ([]uint32, error) {
	rows, err := l.cursor.DB().Query(ctx, writersSQL, l.logTable)
	if err != nil {
		return nil, fmt.Errorf("find out who writes to the message table of shard %d: %w", l.reader.shard, err)
	}
	xids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	if err != nil {
		return nil, fmt.Errorf("find out who writes to the message table of shard %d: %w", l.reader.shard, err)
	}
	out := make([]uint32, len(xids))
	for i, xid := range xids {
		out[i] = uint32(xid)
	}
	return out, nil
}

// olderThan reports whether the id with these low 32 bits is below xid. The two ids must be
// less than 2^31 transactions apart.
func olderThan(low uint32, xid uint64) bool { return int32(low-uint32(xid)) < 0 }
