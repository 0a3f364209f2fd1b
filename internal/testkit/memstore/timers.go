package memstore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/outbox"
)

// timersPerPass is the most timers that one call of Fire enqueues.
const timersPerPass = 1000

// timerTable holds the timers. The Store's mutex guards it.
type timerTable struct {
	rows     map[timers.Name]*timerRow
	arrivals int64 // calls of Schedule
}

// timerRow is the state of one name. A row without a timer exists only while it is locked.
type timerRow struct {
	committed *timer // nil: no timer waits
	lockedBy  *Tx    // nil: no open transaction has scheduled or cancelled it
	written   *timer // what lockedBy sees; nil: no timer
}

// timer is immutable. Its NotBefore is its due time.
type timer struct {
	outbox.Timer
	arrival int64
}

// Schedule creates a timer in tx, or replaces the waiting one. It waits while another transaction has
// locked the timer's name. It implements outbox.Scheduler.
func (s *Store) Schedule(ctx context.Context, tx *Tx, t outbox.Timer) error {
	t.Payload, t.Headers, t.Replay = slices.Clone(t.Payload), maps.Clone(t.Headers), 0
	t.Expires, t.Latest = asStored(t.Expires), asStored(t.Latest)
	return s.changeTimer(ctx, tx, timers.Name{Key: t.Key, Topic: t.Topic, Type: t.Type}, func(row *timerRow) {
		if row.written != nil {
			t.Latest = earlier(t.Latest, row.written.Latest)
		}
		t.NotBefore, t.CreatedAt = earlier(asStored(t.NotBefore), t.Latest), asStored(time.Now())
		s.timers.arrivals++
		row.written = &timer{t, s.timers.arrivals}
	})
}

// Cancel deletes a timer in tx, and reports whether one was waiting. It waits while another transaction has
// locked the timer's name. It implements outbox.Scheduler.
func (s *Store) Cancel(ctx context.Context, tx *Tx, topic, key, eventType string) (cancelled bool, err error) {
	err = s.changeTimer(ctx, tx, timers.Name{Key: key, Topic: topic, Type: eventType}, func(row *timerRow) {
		cancelled, row.written = row.written != nil, nil
	})
	return cancelled, err
}

// earlier ignores a zero time.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// changeTimer locks the name until tx ends, and calls change while it holds s.mu.
func (s *Store) changeTimer(ctx context.Context, tx *Tx, name timers.Name, change func(*timerRow)) error {
	return s.waitUntilFree(ctx, tx, func() *Tx {
		row := s.timers.rows[name]
		if row == nil {
			row = &timerRow{}
			s.timers.rows[name] = row
		}
		if row.lockedBy == nil {
			row.lockedBy, row.written = tx, row.committed
			tx.timers = append(tx.timers, name)
		}
		if row.lockedBy == tx {
			change(row)
		}
		return row.lockedBy
	})
}

// end applies or drops the changes of a transaction that has ended, and frees its locks.
func (t *timerTable) end(tx *Tx) {
	for _, name := range tx.timers {
		row := t.rows[name]
		if tx.state == txCommitted {
			row.committed = row.written
		}
		row.lockedBy, row.written = nil, nil
		if row.committed == nil {
			delete(t.rows, name)
		}
	}
	tx.timers = nil
}

func (t *timer) name() timers.Name { return timers.Name{Key: t.Key, Topic: t.Topic, Type: t.Type} }

func compareDue(a, b *timer) int {
	return cmp.Or(a.NotBefore.Compare(b.NotBefore), cmp.Compare(a.arrival, b.arrival))
}

// Timers returns what the relay uses to fire due timers. The result has an internal type.
func (s *Store) Timers() timers.Firer { return firer{s} }

// firer implements timers.Firer.
type firer struct{ store *Store }

func (f firer) Fire(ctx context.Context) (pass timers.Pass, err error) {
	if err := ctx.Err(); err != nil {
		return pass, err
	}
	s := f.store
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	var due []*timer
	for _, row := range s.timers.rows {
		if row.lockedBy == nil && !row.committed.NotBefore.After(now) {
			due = append(due, row.committed)
		}
	}
	slices.SortFunc(due, compareDue)
	tx, bytes := &Tx{store: s, state: txCommitted}, 0
	for _, t := range due {
		if pass.Fired == timersPerPass || bytes >= storage.PageBytes {
			pass.More = true
			break
		}
		m := t.Message
		m.NotBefore = time.Time{}
		s.insert(tx, m, asStored(now))
		delete(s.timers.rows, t.name())
		pass.Fired++
		bytes += len(m.Payload)
	}
	if pass.Fired > 0 {
		s.wake()
	}
	for _, row := range s.timers.rows {
		if row.committed == nil {
			continue
		}
		if in := row.committed.NotBefore.Sub(now); !pass.Waiting || in < pass.Next {
			pass.Waiting, pass.Next = true, in
		}
	}
	return pass, nil
}
