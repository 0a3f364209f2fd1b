package poll

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/numset"
)

// After a page that is not full, the position moves to the tail, and the numbers without a row become gaps. So
// the next read does not step over the rows of a large open transaction again.
//
// A number without a row is a hole instead if it is at most Cursor.Final. A hole is dead at once, so only a
// proven read may pass it.

// readPage reads the next rows of the message table, with at most so many messages of the route
// (most). The same statement looks for the missing numbers that do not rest, if there are few. The
// caller has read the tail before.
func (l *lease) readPage(ctx context.Context, most int) error {
	limit := l.stride.Page(most, l.store.cfg.PageSize)
	l.mu.Lock()
	pos := l.pos
	seeksAll := l.gaps.seekInline(int64(l.store.cfg.InlineGaps))
	sought := l.gaps.sought()
	l.mu.Unlock()
	numbers := slices.Collect(sought.All())
	if !seeksAll {
		if err := l.checkWriters(ctx, checkWritersOfManyGaps); err != nil {
			return err
		}
	}

	last := int64(maxNumber)
	if pos < postgres.FarNumber && l.tail < postgres.FarNumber {
		last = postgres.FarNumber - 1 // somebody has chosen any greater number by hand
	}
	began := l.StoreTime()
	needProof := len(numbers) > 0 && l.reader.needProof
	hasHoles := pos < l.cursor.Final
	got, err := l.readChecked(ctx, numbers, numset.Range{First: pos + 1, Last: last}, limit, needProof || hasHoles)
	if err != nil {
		return err
	}
	split, _ := slices.BinarySearchFunc(got.rows, pos+1, func(d storage.Delivery, n int64) int { return cmp.Compare(d.Seq, n) })
	late, snapshot := got.rows[:split], got.snapshot
	fresh, cut := l.cutAfter(most, got.rows[split:])

	l.mu.Lock()
	defer l.mu.Unlock()
	l.raiseSeenXid(got)
	next := page{fresh, got.moreRows || cut, snapshot, began}
	if l.gaps.seekMore(snapshot, l.tail) {
		l.startPassLocked(next) // it finds the late rows again, in their order among the others
		return nil
	}
	l.handOutFound(late, nil)
	if got.stopped && len(fresh) == 0 {
		return nil // the statement did not look for all the numbers
	}
	l.afterProbe(got)
	l.advance(next)
	return nil
}

// cutAfter cuts the rows off after the given number of messages of the route. The result is the
// same as that of a statement with a smaller limit.
func (l *lease) cutAfter(most int, rows []storage.Delivery) (kept []storage.Delivery, cut bool) {
	ours := 0
	for i := range rows {
		if !l.match(rows[i].Message.Topic) {
			continue
		}
		if ours++; ours == most && i+1 < len(rows) {
			clear(rows[i+1:])
			rows, cut = rows[:i+1], true
			break
		}
	}
	l.stride.Saw(len(rows), ours, l.store.cfg.PageSize)
	return rows, cut
}

// raiseSeenXid records the transactions whose messages a statement has found.
func (l *lease) raiseSeenXid(got readResult) {
	if len(got.rows) > 0 {
		l.seenXid = max(l.seenXid, got.snapshot.xmax)
	}
}

// handOutFound hands out rows whose numbers were missing, and gives up the missing numbers that are holes.
func (l *lease) handOutFound(late []storage.Delivery, holes []numset.Range) {
	for i := range late {
		l.gaps.remove(late[i].Seq)
	}
	l.gaps.removeHoles(holes)
	l.handOut(late, holes)
}

// afterProbe records that a statement has looked for the sought groups, and that no other is worth probing.
//
// If some numbers look dead, it keeps them and sets reader.needProof. The next read then proves
// that it sees every row, and only such a read can give numbers up. The proof takes the
// server longer. Few numbers are rolled back, so most reads do without it.
func (l *lease) afterProbe(got readResult) {
	l.reader.needProof = !got.proven && l.gaps.someLookDead(got.snapshot, l.tail)
	if !l.reader.needProof {
		l.gaps.recordProbe(got.snapshot, l.tail)
	}
}

// page holds the next rows of the message table, as one statement saw them.
type page struct {
	rows     []storage.Delivery
	moreRows bool // the message table may have more
	snapshot *snapshot
	began    time.Time // before the statement, by the server's clock
}

// advance hands out the rows of the page and moves the position past them. If the page was
// not full, the position moves on to the tail. Numbers without a row are missing from now on.
func (l *lease) advance(p page) {
	end := l.pos
	var missing numset.Set
	for i := range p.rows {
		missing.Add(end+1, p.rows[i].Seq-1)
		end = p.rows[i].Seq
	}
	if !p.moreRows {
		missing.Add(end+1, l.tail)
		end = max(end, l.tail)
		l.queue.Complete(p.began)
	}
	l.pos = end
	holes := missing.UpTo(l.cursor.Final)
	missing.Remove(1, l.cursor.Final)
	l.gaps.add(missing, p.snapshot)
	l.handOut(p.rows, holes.Ranges())
}

// cachingMatch returns a match function that remembers the last topic and its result. Only one
// goroutine at a time may use it.
func cachingMatch(match func(topic string) bool) func(topic string) bool {
	var last string // no topic is empty, so the first call asks match
	matches := false
	return func(topic string) bool {
		if topic != last {
			last, matches = topic, match(topic)
		}
		return matches
	}
}

// handOut queues the rows whose topics the route takes, and skips the others. It also skips the holes
// around them.
func (l *lease) handOut(rows []storage.Delivery, holes []numset.Range) {
	n := 0
	for i := 0; i < len(rows); {
		first := rows[i].Seq
		holes = l.skipHolesBelow(first, holes)
		next := first // the end of a run of consecutive numbers
		for ; i < len(rows) && rows[i].Seq == next && l.match(rows[i].Message.Topic); i++ {
			if n != i {
				rows[n] = rows[i]
			}
			rows[n].Again = next <= l.cursor.Pos
			n++
			next++
		}
		if next > first {
			l.inFlight.Add(first, next-1)
		} else {
			l.inFlight.Skip(first)
			i++
		}
	}
	l.skipHolesBelow(maxNumber, holes)
	if n > 0 {
		clear(rows[n:])
		l.queue.Add(rows[:n])
	}
}

// skipHolesBelow lets the messages in flight span the holes below a number. It returns the other holes.
func (l *lease) skipHolesBelow(seq int64, holes []numset.Range) []numset.Range {
	for len(holes) > 0 && holes[0].First < seq {
		l.inFlight.SkipHole(holes[0])
		holes = holes[1:]
	}
	return holes
}
