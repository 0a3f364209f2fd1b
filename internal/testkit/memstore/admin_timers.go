package memstore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/timers"
)

// timerLockWait is how long Delete waits for the transactions that have locked its timers.
const timerLockWait = 5 * time.Second

// TimerTable lets operators read and delete timers. It implements admin.Store.
func (a *Admin) TimerTable() timers.Table[admin.Entry] { return adminTimers{a.store} }

// adminTimers implements timers.Table.
type adminTimers struct{ store *Store }

// byName returns the committed timers in the order of their names.
func (a adminTimers) byName() (all []*timer) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	for _, row := range a.store.timers.rows {
		if row.committed != nil {
			all = append(all, row.committed)
		}
	}
	slices.SortFunc(all, func(a, b *timer) int { return compareNames(a.name(), b.name()) })
	return all
}

func compareNames(a, b timers.Name) int {
	return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Type, b.Type))
}

// listed returns a copy for an operator.
func (t *timer) listed(payloads bool) *timers.Timer {
	out := &timers.Timer{Timer: t.Timer, Size: len(t.Payload)}
	out.Payload, out.Headers = nil, nil
	if payloads {
		out.Payload, out.Headers = slices.Clone(t.Payload), maps.Clone(t.Headers)
	}
	return out
}

func (a adminTimers) Summary(ctx context.Context) (s timers.Summary, err error) {
	for _, t := range a.byName() {
		s.Waiting = min(s.Waiting+1, timers.CountLimit)
		late := min(time.Since(t.NotBefore), time.Since(t.CreatedAt))
		if late <= timers.OverdueAfter {
			continue
		}
		s.Overdue = min(s.Overdue+1, timers.CountLimit)
		if s.Oldest == nil || t.NotBefore.Before(s.Oldest.NotBefore) {
			s.Oldest, s.Late = t.listed(false), late
		}
	}
	return s, ctx.Err()
}

func (a adminTimers) Scan(ctx context.Context, q timers.Query) (list []timers.Timer, err error) {
	for _, t := range a.byName() {
		switch {
		case len(list) == q.Limit:
		case q.After != nil && compareNames(t.name(), *q.After) <= 0:
		case q.Key != nil && t.Key != *q.Key:
		case !strings.HasPrefix(t.Key, q.KeyPrefix):
		case len(q.IDs) > 0 && !slices.Contains(q.IDs, t.ID):
		default:
			list = append(list, *t.listed(q.Payloads))
		}
	}
	return list, ctx.Err()
}

func (a adminTimers) Delete(ctx context.Context, list []timers.Timer, entry *admin.Entry) (deleted []timers.Name, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timerLockWait)
	defer cancel()
	s := a.store
	err = s.waitUntilFree(ctx, s.Begin(), func() *Tx {
		for i := range list {
			if row := s.timers.rows[list[i].Name()]; row != nil && row.lockedBy != nil {
				return row.lockedBy
			}
		}
		for i := range list {
			name, id := list[i].Name(), list[i].ID
			if row := s.timers.rows[name]; row != nil && row.committed.ID == id {
				delete(s.timers.rows, name)
				deleted = append(deleted, name)
			}
		}
		if len(deleted) > 0 {
			s.recordEntry(entry, int64(len(deleted)))
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("memstore: an open transaction has locked a timer, so none was deleted: %w", err)
	}
	return deleted, nil
}
