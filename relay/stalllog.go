package relay

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/postrider/postrider/outbox"
)

// Texts in the log about shards that stand still because of the store.
const (
	saysLost    = "lease lost"
	saysNoLease = "cannot get the lease"
	saysNotUp   = "cannot give the lease up, other relays wait until it ends"
	saysAway    = "the database cannot be reached; messages wait, and none is lost"
	saysBack    = "the database can be reached again, messages go on"
)

// routeShard is one shard of one route. A negative shard means the whole route. The zero value
// means the whole store.
type routeShard struct {
	route string
	shard int
}

// key returns the value under which shards counts p. A whole route counts as its first
// shard.
func (p routeShard) key() routeShard { return routeShard{p.route, max(p.shard, 0)} }

// stallLog logs shards that stand still for one reason. It writes one line when the
// trouble begins, one every minute while it lasts, and one when it is over. Each line
// covers all such shards. It is safe for concurrent use.
type stallLog struct {
	log    *slog.Logger
	level  slog.Level
	over   string        // the text of the last line
	gather time.Duration // how long the first line waits for more shards
	brief  bool          // log nothing if the trouble is over before the first line

	mu     sync.Mutex
	shards map[routeShard]bool // true: the shard stands still; false: it did earlier in this trouble
	still  int                 // number of shards that stand still
	told   int                 // number of shards in the last line; 0: there was no line
	since  time.Time           // when the trouble began
	ended  time.Time           // when the last shard continued
	away   bool                // a line has said that the database cannot be reached
	partly bool                // a shard has moved out of this trouble, but stands still
	text   string              // text of the next line; empty: nothing is new
	last   routeShard          // the shard that the next line names
	err    error               // the error that the next line shows
	timer  *time.Timer         // nil: no line is planned
	due    time.Time           // time of the next line
	closed bool
}

// stops notes that the shard stands still. err is the reason and may be nil.
func (l *stallLog) stops(at routeShard, text string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if len(l.shards) == 0 {
		l.shards, l.since = make(map[routeShard]bool), now
	}
	if key := at.key(); !l.shards[key] {
		l.shards[key] = true
		l.still++
	}
	_, away := errors.AsType[*UnreachableError](err)
	if away {
		at, text = routeShard{}, saysAway
	} else if at == (routeShard{}) && l.away { // the database answers again, but the relay still cannot begin
		l.away, l.text = false, ""
		l.sayAt(now.Add(l.gather))
	}
	if l.replaces(text) {
		l.text, l.last, l.err = text, at, err
	}
	// A shard that joins in the first minute appears in the next regular line. Later, a
	// line is written earlier only if the number of shards has doubled.
	if l.told == 0 || away && !l.away || l.still >= 2*l.told && now.Sub(l.since) > remindEvery {
		l.sayAt(now.Add(l.gather))
	}
}

// replaces reports whether the text is greater news than that of the next line.
func (l *stallLog) replaces(text string) bool {
	switch l.text {
	case "", saysNoLease:
		return true
	case saysAway: // leases are lost because of it
		return text == saysAway || text == saysNoLease
	}
	return text != saysNoLease
}

// goesOn notes that the shard does not stand still.
func (l *stallLog) goesOn(at routeShard) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.shards[at.key()] {
		return
	}
	l.shards[at.key()] = false
	l.still--
	if l.still > 0 {
		return
	}
	l.ended = time.Now()
	if l.told > 0 || l.brief {
		l.end()
	}
}

// movesOut notes that the shard stands still for a reason that has a line of its own. So the end of
// this trouble does not mean that all shards work.
func (l *stallLog) movesOut(at routeShard) {
	l.mu.Lock()
	l.partly = l.partly || l.shards[at.key()]
	l.mu.Unlock()
	l.goesOn(at)
}

// sayAt plans the next line for the given time, unless one is planned earlier.
func (l *stallLog) sayAt(at time.Time) {
	if l.closed || l.timer != nil && !at.Before(l.due) {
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
			l.say()
		}
	})
	l.timer = timer
}

func (l *stallLog) stopTimer() {
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
}

// say writes a line about the present state.
func (l *stallLog) say() {
	if l.text == "" {
		l.text = saysNoLease
	}
	count := l.still
	if l.told == 0 {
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
	if l.text == saysAway {
		l.away = true
		attrs = append(attrs, "since", l.since)
	}
	if l.told > 0 {
		attrs = append(attrs, "down", time.Since(l.since).Round(time.Millisecond))
	}
	if l.err != nil {
		if l.text == saysLost {
			attrs = append(attrs, "fenced", errors.Is(l.err, ErrFenced) || outbox.IsFenced(l.err))
		}
		attrs = append(attrs, "error", describe(l.err))
	}
	l.log.Log(context.Background(), l.level, l.text, attrs...)
	l.told, l.text = count, ""
	if l.still == 0 {
		l.end()
		return
	}
	l.sayAt(time.Now().Add(remindEvery))
}

// end forgets the trouble. If the log has a line about its beginning, end writes one about
// its end.
func (l *stallLog) end() {
	if l.told > 0 && (l.away || !l.partly) {
		text := l.over
		if l.away {
			text = saysBack
		}
		l.log.Info(text, "shards", len(l.shards), "down", l.ended.Sub(l.since).Round(time.Millisecond))
	}
	l.stopTimer()
	l.shards, l.still, l.told, l.away, l.partly, l.text = nil, 0, 0, false, false, ""
}

// close writes what is new, including leases lost since the last line. After it, stallLog
// writes nothing.
func (l *stallLog) close() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.closed = true
	if !l.brief && (l.text == saysLost || l.text == saysNotUp || l.text != "" && l.told == 0) {
		l.say()
	}
	l.stopTimer()
}
