package relay

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/relay/internal/incident"
	"github.com/postrider/postrider/relay/internal/pacing"
)

const (
	// schedulesEvery is the longest sleep of the loop, which then only looks at the clock.
	schedulesEvery = time.Second
	// schedulesAtLeastEvery is the longest time between two checks that the loop plans. The two clocks may drift apart.
	schedulesAtLeastEvery = 24 * time.Hour
)

// scheduleLoop enqueues the runs of the relay's schedules. It asks the store only when a time has come, a lease was taken or
// the roster has changed. There is no leader: all relays with a schedule try, and the store lets one succeed. See
// docs/design/schedules.md.
type scheduleLoop struct {
	relay *Relay
	table schedules.Table
	own   []recurrence

	// mayBeStale is set by a new lease, which follows each failover, and by a change of the roster, as in a deploy.
	mayBeStale atomic.Bool
	newest     newestRuns

	// Only one goroutine at a time checks, and uses these fields.
	began    time.Time // the store's time at the first read
	due      time.Time // of the next run, by this process's clock; zero: there is none
	failures int       // failed checks in a row
	warned   bool      // a warning about them has been logged

	mu        sync.Mutex
	lastError string // of the last check
}

// run enqueues runs until ctx ends.
func (l *scheduleLoop) run(ctx context.Context) {
	if len(l.own) > 0 {
		l.logFirstTime()
		l.relay.timers.awaitPositions(ctx)
	}
	for ctx.Err() == nil {
		switch _, err := l.check(ctx); {
		case errors.Is(err, schedules.ErrDenied) && len(l.own) == 0:
			return
		case err == nil || len(l.own) == 0:
			l.awaitNext(ctx)
		case errors.Is(err, schedules.ErrDenied):
			backoff.Pause(ctx, deniedEvery)
		default:
			backoff.Pause(ctx, pacing.StorePause(max(l.failures, 1)))
		}
	}
}

// logFirstTime names the schedule that comes first, so that a mistaken zone shows before the night.
func (l *scheduleLoop) logFirstTime() {
	now := time.Now()
	first := slices.MinFunc(l.own, func(a, b recurrence) int { return a.times.Next(now).Compare(b.times.Next(now)) })
	l.relay.config.Logger.Info("running schedules", "count", len(l.own), "next_topic", first.Topic,
		"next_time", first.times.Next(now).In(first.times.Zone).Format(time.RFC3339), "time_zone", first.TimeZone)
}

// awaitNext waits until there is a reason for another check.
func (l *scheduleLoop) awaitNext(ctx context.Context) {
	until := time.Now().Add(schedulesAtLeastEvery)
	if !l.due.IsZero() && l.due.Before(until) {
		until = l.due
	}
	for {
		// The monotonic clock stands still while the machine is suspended, and the wall clock may be set back.
		left := min(time.Until(until), time.Until(until.Round(0)))
		if left <= 0 || !backoff.Pause(ctx, min(left, schedulesEvery)) || l.mayBeStale.Load() {
			return
		}
	}
}

// check enqueues the runs that are due, and reports whether there were any. It logs its result, unless the relay has no schedule.
func (l *scheduleLoop) check(ctx context.Context) (anyDue bool, err error) {
	call, cancel := context.WithTimeout(ctx, fireTimeout)
	defer cancel()
	l.mayBeStale.Store(false)
	began := time.Now()
	anyDue, err = l.enqueueDue(call)
	cutShort := err != nil && ctx.Err() != nil && time.Since(began) < hangsAfter
	if len(l.own) > 0 && !cutShort {
		l.note(err)
	}
	return anyDue, err
}

func (l *scheduleLoop) enqueueDue(ctx context.Context) (anyDue bool, err error) {
	rows, now, err := l.readDeclared(ctx)
	if err != nil {
		return false, err
	}
	answered := time.Now()
	var runs []schedules.Run
	var next time.Time
	for i := range l.own {
		s := &l.own[i]
		row, ok := rows[s.Topic]
		if !ok {
			return false, fmt.Errorf("the schedule of topic %q was saved, but cannot be read", s.Topic)
		}
		s.id = row.ID
		if at, ok := s.times.Newest(row.Reached, now); ok {
			runs = append(runs, schedules.RunOf(&row, s.eventType, at))
		}
		if at := s.times.Next(now); next.IsZero() || (!at.IsZero() && at.Before(next)) {
			next = at
		}
	}
	l.due = time.Time{}
	if !next.IsZero() {
		l.due = answered.Add(next.Sub(now))
	}
	if len(runs) == 0 {
		return false, nil
	}
	if err := l.table.Enqueue(ctx, runs); err != nil {
		return true, err
	}
	_, _, err = l.read(ctx) // another relay may have won
	return true, err
}

// read returns the rows by topic, and the store's time.
func (l *scheduleLoop) read(ctx context.Context) (map[string]schedules.Row, time.Time, error) {
	all, now, err := l.table.Read(ctx)
	if err != nil {
		return nil, now, err
	}
	if l.began.IsZero() {
		l.began = now
	}
	rows := make(map[string]schedules.Row, len(all))
	for _, row := range all {
		rows[row.Topic] = row
		l.newest.note(row.Topic, row.LastRun, now)
	}
	return rows, now, nil
}

// note records the result of a check. It logs one warning about a missing privilege, or about lastingFailures errors in a row
// unless the whole store is unavailable.
func (l *scheduleLoop) note(err error) {
	config, text := &l.relay.config, ""
	if err == nil {
		if l.warned {
			config.Logger.Info("schedules can run again")
		}
		l.failures, l.warned = 0, false
	} else {
		text = describe(err)
		l.failures++
		lasts := l.failures >= lastingFailures && !isUnreachable(err) && !l.relay.backoff.Unavailable()
		if !l.warned && (lasts || errors.Is(err, schedules.ErrDenied)) {
			l.warned = true
			config.Logger.Warn("the runs of schedules cannot be enqueued; other messages are not affected", "error", text,
				"fix", incident.CheckDatabase(config.Command))
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastError = text
}

// failure returns the error of the last check, or "".
func (l *scheduleLoop) failure() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lastError
}

// reports returns the schedules for a Report.
func (l *scheduleLoop) reports() (all []schedules.Report) {
	for i := range l.own {
		all = append(all, l.own[i].Report)
	}
	return all
}
