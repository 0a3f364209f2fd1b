// Package timerstatus adds a store's timers and schedules to its admin.Status.
package timerstatus

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/clean"
)

const (
	// longestRead is how long a Summary may take.
	longestRead = 5 * time.Second
	// longestError is the most bytes of an error in a Status.
	longestError = 400
)

// Add fills in s.Timers, or says there why it cannot. Call it after the rest of s was read, outside
// that transaction, so that an error affects nothing else.
func Add(ctx context.Context, table timers.Table[admin.Entry], o admin.StatusOptions, s *admin.Status) {
	if o.RoutesOnly || contract.IsWithoutTimers(ctx) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeLimit(ctx))
	defer cancel()
	summary, err := table.Summary(ctx)
	switch {
	case err == nil:
		s.Timers = convert(summary, s.At)
	case errors.Is(err, timers.ErrDenied):
		s.Timers.Denied = true
	case ctx.Err() != nil:
		s.Unknown = append(s.Unknown, admin.FigureTimers)
	default:
		s.Unknown = append(s.Unknown, admin.FigureTimers)
		s.Timers.Error = clean.Cut(err.Error(), longestError)
	}
}

// AddSchedules fills in s.Schedules. Call it where Add is called. An error leaves them empty, because a role that only
// monitors may lack the privilege. A relay that has the same error reports it.
func AddSchedules(ctx context.Context, read func(context.Context) ([]schedules.Row, time.Time, error), o admin.StatusOptions, s *admin.Status) {
	if o.RoutesOnly || contract.IsWithoutTimers(ctx) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, timeLimit(ctx))
	defer cancel()
	if rows, _, err := read(ctx); err == nil {
		s.AddSchedules(rows)
	} else if ctx.Err() != nil && !slices.Contains(s.Unknown, admin.FigureProblems) {
		s.Unknown = append(s.Unknown, admin.FigureProblems)
	}
}

// timeLimit leaves the caller a quarter of its remaining time.
func timeLimit(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return longestRead
	}
	return min(longestRead, time.Until(deadline)*3/4)
}

func convert(s timers.Summary, now time.Time) admin.TimerStatus {
	status := admin.TimerStatus{
		Waiting: s.Waiting, Overdue: s.Overdue, Broken: s.Broken, AtLeast: s.Waiting >= timers.CountLimit,
		FirstOverdue: item(s.Oldest), FirstBroken: item(s.FirstBroken),
	}
	if s.Overdue > 0 {
		status.OverdueSince = now.Add(-s.Late)
	}
	return status
}

func item(t *timers.Timer) admin.Item {
	if t == nil {
		return admin.Item{}
	}
	return admin.Item{ID: t.ID, Topic: t.Topic, Key: t.Key, Type: t.Type, Standing: admin.Standing{State: admin.Timer, Error: t.Error}}
}
