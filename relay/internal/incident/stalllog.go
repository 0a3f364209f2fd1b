package incident

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/text/clean"
)

// Place is what stands still. The zero value is the whole store.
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

// StallOptions says how a StallLog writes.
type StallOptions struct {
	Level   slog.Level    // of all lines but the last, which has the level info
	Over    string        // the text of the last line
	Collect time.Duration // how long the first line waits for more shards
	Brief   bool          // log nothing if the trouble is over before the first line

	Command func(words string) string // relay.Config.Command

	// Unreachable and Fenced report whether an error means that there is no connection to the
	// database, or that another relay has the lease. They may be nil if Stops gets no errors.
	Unreachable, Fenced func(error) bool
}

// StallLog logs shards that stand still for one reason. It writes one line when the
// trouble begins, one every minute while it lasts, and one when it is over. Each line
// covers all such shards.
type StallLog struct {
	log     *slog.Logger
	options StallOptions

	mu          sync.Mutex
	shards      map[Place]bool // true: the shard stands still; false: it did earlier in this trouble
	stalled     int            // number of shards that stand still
	logged      int            // number of shards in the last line; 0: there was no line
	since       time.Time      // when the trouble began
	ended       time.Time      // when the last shard continued
	unreachable bool           // a line has said that the database cannot be reached
	partly      bool           // a shard has moved out of this trouble, but stands still
	text        string         // text of the next line; empty: nothing is new
	last        Place          // the shard that the next line names
	err         error          // the error that the next line shows
	timer       *time.Timer    // nil: no line is planned
	due         time.Time      // time of the next line
	closed      bool
}

// NewStallLog returns a StallLog in which no shard stands still.
func NewStallLog(log *slog.Logger, options StallOptions) *StallLog {
	return &StallLog{log: log, options: options}
}

// Stalled notes that the shard stands still. text is what the log says. err is the reason and may be nil.
func (l *StallLog) Stalled(at Place, text string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.shards) == 0 {
		l.shards, l.since = make(map[Place]bool), now
	}
	if !l.shards[at.key()] {
		l.shards[at.key()] = true
		l.stalled++
	}
	unreachable := err != nil && l.options.Unreachable(err)
	if unreachable {
		at, text = Place{}, databaseUnreachable
	} else if at == (Place{}) && l.unreachable { // the database answers again, but the relay still cannot begin
		l.unreachable, l.text = false, ""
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

// replaces reports whether the text is greater news than that of the next line.
func (l *StallLog) replaces(text string) bool {
	switch l.text {
	case "", NoLease:
		return true
	case databaseUnreachable: // leases are lost because of it
		return text == databaseUnreachable || text == NoLease
	}
	return text != NoLease
}

// Resumed notes that the shard does not stand still.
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

// Exclude notes that the shard stands still for a reason that has a line of its own. So the end of
// this trouble does not mean that all shards work.
func (l *StallLog) Exclude(at Place) {
	l.mu.Lock()
	l.partly = l.partly || l.shards[at.key()]
	l.mu.Unlock()
	l.Resumed(at)
}

// scheduleAt plans the next line for the given time, unless one is planned earlier.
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

// writeNews writes a line about the present state.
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
	l.logged, l.text = count, ""
	if l.stalled == 0 {
		l.end()
		return
	}
	l.scheduleAt(time.Now().Add(RemindEvery))
}

// end forgets the trouble. If the log has a line about its beginning, end writes one about
// its end.
func (l *StallLog) end() {
	if l.logged > 0 && (l.unreachable || !l.partly) {
		text := l.options.Over
		if l.unreachable {
			text = databaseReachable
		}
		l.log.Info(text, "shards", len(l.shards), "down", l.ended.Sub(l.since).Round(time.Millisecond))
	}
	l.stopTimer()
	l.shards, l.stalled, l.logged, l.unreachable, l.partly, l.text = nil, 0, 0, false, false, ""
}

// Close writes what is new, including leases lost since the last line. After it, StallLog
// writes nothing.
func (l *StallLog) Close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	aboutLease := l.text == LeaseLost || l.text == LeaseNotGivenUp
	untold := l.text != "" && l.logged == 0
	if !l.options.Brief && (aboutLease || untold) {
		l.writeNews()
	}
	l.stopTimer()
}
