package relay

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/postrider/postrider/outbox"
)

const (
	// gatherFor is how long messages for the log are collected after a line about
	// destinations. Many destinations that go away together then make only one line.
	gatherFor = time.Second
	// remindEvery is how often the log repeats that destinations are still away.
	remindEvery = time.Minute
)

// outageLog writes to the log when destinations of a route go away and when they are back.
// While they are away it repeats this every minute. It is safe for concurrent use. Its mutex
// may be taken while holding the route's.
type outageLog struct {
	log     *slog.Logger
	subject string // "broker" or "handler"
	errors  *destinationErrors
	share   *share

	mu          sync.Mutex
	gone, back  []errorRow // not logged yet
	gatherUntil time.Time  // new entries wait until then
	remindAt    time.Time  // when to repeat; zero: no destination is away
	quietUntil  time.Time  // a rate limit is not logged again until then
	timer       *time.Timer
	closed      bool
}

// begin notes that a destination has gone away because of an error.
func (l *outageLog) begin(destination string, err error, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch row := l.errors.begin(destination, err, now); {
	case !row.throttled:
		l.gone = append(l.gone, row)
	case !now.Before(l.quietUntil):
		l.quietUntil = now.Add(remindEvery)
		l.write(slog.LevelWarn, "destination limits the rate, the relay slows down", []errorRow{row})
	}
	if l.remindAt.IsZero() {
		l.remindAt = now.Add(remindEvery)
	}
	l.say(now)
}

// end notes that a destination is back.
func (l *outageLog) end(destination string, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	row := l.errors.end(destination)
	if row.onlyThrottled(now) {
		return
	}
	row.last = now
	l.back = append(l.back, row)
	l.say(now)
}

// say logs what is due, and sets a timer for the rest. The caller holds mu.
func (l *outageLog) say(now time.Time) {
	if !now.Before(l.gatherUntil) && len(l.gone)+len(l.back) > 0 {
		l.write(slog.LevelWarn, l.subject+" unavailable, messages are kept", l.gone)
		l.write(slog.LevelInfo, l.subject+" available again", l.back)
		l.gone, l.back = nil, nil
		l.gatherUntil = now.Add(gatherFor)
	}
	if !l.remindAt.IsZero() && !now.Before(l.remindAt) {
		l.remind(now)
	}
	next := l.remindAt
	if len(l.gone)+len(l.back) > 0 && (next.IsZero() || l.gatherUntil.Before(next)) {
		next = l.gatherUntil
	}
	if l.timer != nil {
		l.timer.Stop()
	}
	if !next.IsZero() && !l.closed {
		l.timer = time.AfterFunc(next.Sub(now), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.say(time.Now())
		})
	}
}

// remind logs which destinations are still away. It logs nothing while this relay publishes
// nothing on the route, because then it cannot know.
func (l *outageLog) remind(now time.Time) {
	l.remindAt = time.Time{}
	var away []errorRow
	for _, row := range l.errors.list(now) {
		if row.away.IsZero() {
			continue
		}
		l.remindAt = now.Add(remindEvery)
		if !row.onlyThrottled(now) {
			row.last = now
			away = append(away, row)
		}
	}
	if l.share.works() {
		l.write(slog.LevelWarn, l.subject+" still unavailable, messages are kept", away)
	}
}

// write writes one line about all given outages. It has the details of the longest one.
func (l *outageLog) write(level slog.Level, text string, all []errorRow) {
	if len(all) == 0 {
		return
	}
	first := slices.MinFunc(all, func(a, b errorRow) int { return cmp.Or(a.away.Compare(b.away), cmp.Compare(a.label, b.label)) })
	var attrs []any
	if first.label != "" {
		attrs = append(attrs, "destination", first.label)
	}
	if len(all) > 1 {
		attrs = append(attrs, "destinations", len(all))
	}
	if down := first.last.Sub(first.away); down > 0 {
		attrs = append(attrs, "down", down.Round(time.Millisecond), "tries", first.count)
	}
	if level == slog.LevelWarn {
		attrs = append(attrs, "alarm", slices.ContainsFunc(all, func(r errorRow) bool { return outbox.IsAlarm(r.err) }), "error", describe(first.err))
	}
	l.log.Log(context.Background(), level, text, attrs...)
}

// close logs what is left when the route closes.
func (l *outageLog) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	l.gatherUntil, l.remindAt = time.Time{}, time.Time{}
	l.say(time.Now())
}
