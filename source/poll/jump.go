package poll

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/numset"
)

// readChecked works like reader.read. Before anything is handed out, it also checks whether the
// sequence was set back and has since gone past the position again. Then there are new
// messages with numbers that count as done, and later messages must not overtake them. Two
// things show this:
//   - TRUNCATE … RESTART IDENTITY gives the sequence another origin. So does another server.
//   - After setval the sequence gives out every number before the position again. So it is
//     enough to look at one row. The transaction that first drew its number has an id below
//     known.xid. A higher id shows that the number was given out again.
func (l *lease) readChecked(ctx context.Context, numbers []int64, in numset.Range, limit int, withXids bool) (readResult, error) {
	l.mu.Lock()
	known := l.bounds.confirmed
	l.mu.Unlock()
	l.reader.doneSeq, l.reader.tail = known.pos, l.tail
	sent := time.Now()
	got, err := l.reader.read(ctx, numbers, in, limit, withXids)
	if err == nil {
		l.watch.clock.Observe(l.reader.decoder.serverNow, sent)
	}
	switch {
	case err != nil:
		return got, err
	case got.origin != l.cursor.Origin:
		return got, errAltered
	case known.xid != 0 && got.doneXid >= known.xid && known.pos != l.restoredSeq:
		l.restoredSeq = known.pos
		return got, l.cursor.CheckReuse(ctx)
	}
	return got, nil
}

// streamShowsReuse reports whether the sequence may have given out a number again. It looks
// for a message from the stream whose number already counts as done. The first transaction
// with that number may not be the one that wrote the message.
//
// The cause may also be harmless: the stream is late with a message that a poll has handed out.
func (l *lease) streamShowsReuse(queue []batch) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.bounds.confirmed
	for _, b := range queue {
		if known.xid == 0 || b.xidLimit <= known.xid {
			continue
		}
		for i := range b.rows {
			if seq := b.rows[i].Seq; seq <= known.pos && !l.gaps.has(seq) && !l.inFlight.Has(seq) {
				return true
			}
		}
	}
	return false
}
