package incident

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/text/clean"
)

// Place identifies what is stalled: a shard or a route. The zero value is the whole store.
type Place struct {
	route string
	shard int // negative: the whole route
}

// Shard returns the Place of one shard of a route.
func Shard(route string, shard int) Place { return Place{route, shard} }

// Route returns the Place of a whole route.
func Route(route string) Place { return Place{route, -1} }

// key returns the value under which a StallLog counts p. A whole route counts as its first shard.
func (p Place) key() Place { return Place{p.route, max(p.shard, 0)} }

// StallOptions configures a StallLog.
type StallOptions struct {
	Level   slog.Level    // of all lines but the last, which has the level info
	Over    string        // the text of the last line
	Collect time.Duration // how long the first line waits for more shards
	Brief   bool          // log nothing if the incident is over before the first line

	Command func(words string) string // relay.Config.Command

	// Unreachable and Fenced report whether an error means that there is no connection to the
	// database, or that another relay has the lease. They may be nil if Stalled gets no errors.
	Unreachable, Fenced func(error) bool
}

// StallLog logs shards that are stalled for one reason. It writes one line when the incident begins, one every minute
// while it lasts, and one when it is over. Each line covers all stalled shards.
type StallLog struct {
	log     *slog.Logger
	options StallOptions

	mu          sync.Mutex
	shards      map[Place]bool // true: the shard is stalled; false: it was, earlier in this incident
	stalled     int            // number of shards that are stalled
	logged      int            // number of shards in the last line; 0: there was no line
	since       time.Time      // when the incident began
	ended       time.Time      // when the last shard resumed
	unreachable bool           // it was logged that the database cannot be reached
	partly      bool           // Exclude has removed a stalled shard from this incident
	text        string         // text of the next line; empty: nothing is new
	last        Place          // the shard that the next line names
	err         error          // the error that the next line shows
	timer       *time.Timer    // nil: no line is planned
	due         time.Time      // time of the next line
	closed      bool
}

// NewStallLog returns a StallLog in which no shard is stalled.
func NewStallLog(log *slog.Logger, options StallOptions) *StallLog {
	return &StallLog{log: log, options: options}
}

// Stalled records that a place is stalled. text is the log message. err is the reason, and may be nil.
func (l *StallLog) Stalled(at Place, text string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.shards) == 0 {
		l.shards = make(map[Place]bool)
		l.since = now
	}
	if !l.shards[at.key()] {
		l.shards[at.key()] = true
		l.stalled++
	}
	unreachable := err != nil && l.options.Unreachable(err)
	if unreachable {
		at, text = Place{}, databaseUnreachable
	} else if at == (Place{}) && l.unreachable { // the database answers again, but the relay still cannot begin
		l.unreachable = false
		l.text = ""
		l.scheduleAt(now.Add(l.options.Collect))
	}
	if l.replaces(text) {
		l.text, l.last, l.err = text, at, err
	}
	// A shard that joins in the first minute appears in the next regular line. Later, a
	// line is written earlier only if the number of shards has doubled.
	newlyUnreachable := unreachable && !l.unreachable
	doubled := l.stalled >= 2*l.logged && now.Sub(l.since) > RemindEvery
	if l.logged == 0 || newlyUnreachable || doubled {
		l.scheduleAt(now.Add(l.options.Collect))
	}
}

// replaces reports whether text takes precedence over the text of the next line. The caller holds mu.
func (l *StallLog) replaces(text string) bool {
	switch l.text {
	case "", NoLease:
		return true
	case databaseUnreachable: // leases are lost because of it
		return text == databaseUnreachable || text == NoLease
	}
	return text != NoLease
}

// Resumed records that a place is not stalled. The incident is over when no place is.
func (l *StallLog) Resumed(at Place) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.shards[at.key()] {
		return
	}
	l.shards[at.key()] = false
	l.stalled--
	if l.stalled > 0 {
		return
	}
	l.ended = time.Now()
	if l.logged > 0 || l.options.Brief {
		l.end()
	}
}

// Exclude removes a place from the incident, because it is stalled for a reason that is logged separately. If it was
// part of the incident, StallOptions.Over is not logged, because not all shards work.
func (l *StallLog) Exclude(at Place) {
	l.mu.Lock()
	if l.shards[at.key()] {
		l.partly = true
	}
	l.mu.Unlock()
	l.Resumed(at)
}

// scheduleAt plans the next line for the given time, unless one is planned earlier or the log is closed. The caller
// holds mu.
func (l *StallLog) scheduleAt(at time.Time) {
	plannedEarlier := l.timer != nil && !at.Before(l.due)
	if l.closed || plannedEarlier {
		return
	}
	l.stopTimer()
	l.due = at
	var timer *time.Timer
	timer = time.AfterFunc(time.Until(at), func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.timer == timer {
			l.timer = nil
			l.writeNews()
		}
	})
	l.timer = timer
}

func (l *StallLog) stopTimer() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

// writeNews logs the current state, and then ends the incident or plans a reminder. The caller holds mu.
func (l *StallLog) writeNews() {
	if l.text == "" {
		l.text = NoLease
	}
	count := l.stalled
	if l.logged == 0 {
		count = len(l.shards)
	}
	var attrs []any
	if l.last.route != "" {
		attrs = append(attrs, "route", l.last.route)
		if l.last.shard >= 0 {
			attrs = append(attrs, "shard", l.last.shard)
		}
	}
	if count > 1 {
		attrs = append(attrs, "shards", count)
	}
	if l.text == databaseUnreachable {
		l.unreachable = true
		attrs = append(attrs, "since", l.since)
	}
	if l.logged > 0 {
		attrs = append(attrs, "down", time.Since(l.since).Round(time.Millisecond))
	}
	if l.err != nil {
		if l.text == LeaseLost {
			attrs = append(attrs, "fenced", l.options.Fenced(l.err))
		}
		attrs = append(attrs, "error", clean.ErrorText(l.err))
	}
	if fix := fixOf(l.text, l.options.Command); fix != "" {
		attrs = append(attrs, "fix", fix)
	}
	l.log.Log(context.Background(), l.options.Level, l.text, attrs...)
	l.logged = count
	l.text = ""
	if l.stalled == 0 {
		l.end()
		return
	}
	l.scheduleAt(time.Now().Add(RemindEvery))
}

// end forgets the incident. If its beginning was logged, end logs the recovery, unless Exclude has made that line
// untrue. The caller holds mu.
func (l *StallLog) end() {
	if l.logged > 0 && (l.unreachable || !l.partly) {
		text := l.options.Over
		if l.unreachable {
			text = databaseReachable
		}
		l.log.Info(text, "shards", len(l.shards), "down", l.ended.Sub(l.since).Round(time.Millisecond))
	}
	l.stopTimer()
	l.shards = nil
	l.stalled, l.logged = 0, 0
	l.unreachable, l.partly = false, false
	l.text = ""
}

// Close logs an incident that has no line yet, or a lease that was lost or not released since the last line. A Brief
// log omits both. Close also stops the timer for good, so afterwards only Resumed and Exclude can write a line, about
// the end of a logged incident.
func (l *StallLog) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	aboutLease := l.text == LeaseLost || l.text == LeaseNotGivenUp
	neverLogged := l.text != "" && l.logged == 0
	if !l.options.Brief && (aboutLease || neverLogged) {
		l.writeNews()
	}
	l.stopTimer()
}
