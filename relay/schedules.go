package relay

import (
	"cmp"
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
	// doubtfulClockEvery replaces that while a clock is or was wrong, because its correction does not wake the loop.
	doubtfulClockEvery = time.Minute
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
	began    time.Time // the store's time at the first read; see noteClock
	readAt   time.Time // when the last read was answered, by this process's clock
	storeNow time.Time // the store's time in that answer
	doubtful bool      // at the last read, the two clocks disagreed, or one of the schedules was ahead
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
	if l.doubtful {
		until = time.Now().Add(doubtfulClockEvery)
	}
	if !l.due.IsZero() && l.due.Before(until) {
		until = l.due
	}
	for {
		// The monotonic clock stands still while the machine is suspended, and the wall clock may be set back.
		left := min(time.Until(until), time.Until(until.Round(0)))
		wasSetBack := time.Until(until.Round(0))-time.Until(until) > schedules.ClockSlack
		if left <= 0 || wasSetBack || !backoff.Pause(ctx, min(left, schedulesEvery)) || l.mayBeStale.Load() {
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

// enqueueDue goes on until a read shows no due run, because another relay may have won with a different time.
func (l *scheduleLoop) enqueueDue(ctx context.Context) (anyDue bool, err error) {
	rows, err := l.readDeclared(ctx)
	for err == nil {
		var runs []schedules.Run
		if runs, err = l.dueRuns(rows); len(runs) == 0 {
			break
		}
		anyDue = true
		if err = l.table.Enqueue(ctx, runs); err == nil {
			rows, err = l.read(ctx)
		}
	}
	return anyDue, err
}

// dueRuns returns the runs that were due at the last read, and notes when the next one is.
func (l *scheduleLoop) dueRuns(rows map[string]schedules.Row) (runs []schedules.Run, err error) {
	var next time.Time
	l.doubtful = len(l.own) > 0 && l.storeNow.Sub(l.readAt.Round(0)).Abs() > schedules.ClockSlack
	for i := range l.own {
		s := &l.own[i]
		row, ok := rows[s.Topic]
		if !ok {
			return nil, fmt.Errorf("the schedule of topic %q was saved, but cannot be read", s.Topic)
		}
		s.id = row.ID
		l.doubtful = l.doubtful || row.Reached.After(l.storeNow.Add(schedules.ClockSlack))
		if at, ok := s.times.Newest(s.times.Reached(row.Reached, row.LastLocal), l.storeNow); ok {
			run := schedules.RunOf(&row, s.Type, at)
			run.Local = s.times.Local(at)
			runs = append(runs, run)
		}
		if at := s.times.Next(l.storeNow); next.IsZero() || (!at.IsZero() && at.Before(next)) {
			next = at
		}
	}
	l.due = time.Time{}
	if !next.IsZero() {
		l.due = l.readAt.Add(next.Sub(l.storeNow))
	}
	return runs, nil
}

// read returns the rows by topic.
func (l *scheduleLoop) read(ctx context.Context) (map[string]schedules.Row, error) {
	all, now, err := l.table.Read(ctx)
	if err != nil {
		return nil, err
	}
	l.noteClock(now)
	rows := make(map[string]schedules.Row, len(all))
	for _, row := range all {
		rows[row.Topic] = row
		l.newest.note(row.Topic, row.LastRun, now)
	}
	return rows, nil
}

// noteClock records the store's time. If its clock was set back, the loop counts as begun at its previous read, by the
// corrected clock. So it writes no time of the wrong clock to the table, and a row that an operator has deleted repeats no run.
func (l *scheduleLoop) noteClock(now time.Time) {
	switch previous := now.Add(-time.Since(l.readAt)); {
	case l.began.IsZero():
		l.began = now
	case previous.Before(l.storeNow.Add(-schedules.ClockSlack)):
		l.began = previous
	}
	l.readAt, l.storeNow = time.Now(), now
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

// ownOf returns the relay's schedule for a topic, or nil.
func (l *scheduleLoop) ownOf(topic string) *recurrence {
	if i, found := slices.BinarySearchFunc(l.own, topic, func(s recurrence, topic string) int { return cmp.Compare(s.Topic, topic) }); found {
		return &l.own[i]
	}
	return nil
}

// reports returns the schedules for a Report.
func (l *scheduleLoop) reports() (all []schedules.Report) {
	for i := range l.own {
		all = append(all, l.own[i].Report)
	}
	return all
}
