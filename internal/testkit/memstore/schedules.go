package memstore

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
)

// Schedules implements storage.Store.
func (s *Store) Schedules() schedules.Table { return scheduleTable{s} }

// scheduleTable implements schedules.Table.
type scheduleTable struct{ store *Store }

// locked calls do while it holds the store's lock, unless ctx has ended.
func (t scheduleTable) locked(ctx context.Context, do func(table map[string]schedules.Row)) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	do(t.store.schedules)
	return nil
}

func (t scheduleTable) Read(ctx context.Context) (rows []schedules.Row, now time.Time, err error) {
	err = t.locked(ctx, func(table map[string]schedules.Row) {
		for _, topic := range slices.Sorted(maps.Keys(table)) {
			rows = append(rows, table[topic])
		}
		now = asStored(time.Now())
	})
	return rows, now, err
}

func (t scheduleTable) Declare(ctx context.Context, rows []schedules.Row) error {
	return t.locked(ctx, func(table map[string]schedules.Row) {
		for _, row := range rows {
			row.LastRun, row.LastLocal = time.Time{}, ""
			if old, exists := table[row.Topic]; exists {
				row.ID, row.LastRun, row.LastLocal = old.ID, old.LastRun, old.LastLocal
				if (old.Times == row.Times && old.Route != "") || old.Reached.After(row.Reached) {
					row.Reached = old.Reached
				}
			}
			table[row.Topic] = row
		}
	})
}

func (t scheduleTable) Withdraw(ctx context.Context, topics, routes []string) error {
	return t.locked(ctx, func(table map[string]schedules.Row) {
		for _, topic := range topics {
			if row, exists := table[topic]; exists && slices.Contains(routes, row.Route) {
				row.Route = ""
				table[topic] = row
			}
		}
	})
}

func (t scheduleTable) Enqueue(ctx context.Context, runs []schedules.Run) error {
	return t.locked(ctx, func(table map[string]schedules.Row) {
		s := t.store
		for _, run := range runs {
			if row, exists := table[run.Topic]; exists && row.Reached.Before(run.At) && row.LastLocal == run.Follows {
				row.Reached, row.LastRun, row.LastLocal = run.At, run.At, run.Local
				table[run.Topic] = row
				s.insert(&Tx{store: s, state: txCommitted}, run.Message(), asStored(time.Now()))
			}
		}
		s.wake()
	})
}
