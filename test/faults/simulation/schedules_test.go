package simulation

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/db/schedules"
)

// scheduleTable is the store's table of schedules, with the faults of the process's connection.
type scheduleTable struct {
	p     *process
	inner schedules.Table
}

func (s *store) Schedules() schedules.Table { return scheduleTable{s.p, s.inner.Schedules()} }

func (t scheduleTable) Read(ctx context.Context) (rows []schedules.Row, now time.Time, err error) {
	rows, err = query(ctx, t.p, "ReadSchedules", func() (rows []schedules.Row, err error) {
		rows, now, err = t.inner.Read(ctx)
		return rows, err
	})
	if err != nil {
		return nil, time.Time{}, err
	}
	return rows, now, nil
}

func (t scheduleTable) Declare(ctx context.Context, rows []schedules.Row) error {
	return exec(ctx, t.p, "Declare", func() error { return t.inner.Declare(ctx, rows) })
}

func (t scheduleTable) Withdraw(ctx context.Context, topics, routes []string) error {
	return exec(ctx, t.p, "Withdraw", func() error { return t.inner.Withdraw(ctx, topics, routes) })
}

func (t scheduleTable) Enqueue(ctx context.Context, runs []schedules.Run) error {
	return exec(ctx, t.p, "EnqueueRuns", func() error { return t.inner.Enqueue(ctx, runs) })
}
