package relay

import (
	"cmp"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// rowEnds is how long after its last error a series of errors is over, unless the
// destination is away.
const rowEnds = time.Minute

// destinationErrors knows the latest errors of a route's destinations, for Stats, for the
// report in the store and for the log. It is safe for concurrent use. Its mutex may be taken
// while holding the route's.
type destinationErrors struct {
	to string // what people call the destination without a name

	mu     sync.Mutex
	byName map[string]errorRow
}

// errorRow is a series of errors from one destination.
type errorRow struct {
	label       string // the destination's name for people
	err         error  // the last one. If the destination is away: the last one that says so
	since, last time.Time
	count       int
	away        time.Time // when the destination went away; zero: it is there
	alarm       bool      // an operator must act
	throttled   bool      // it went away with the answer "too many requests"

	denied   error // the last 401 or 403 for which a key waits
	deniedAt time.Time
}

// onlyThrottled reports whether the destination has been away only briefly, because of its rate limit.
func (r *errorRow) onlyThrottled(now time.Time) bool {
	return r.throttled && now.Sub(r.away) < remindEvery
}

// add notes an error.
func (e *destinationErrors) add(name string, err error, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	row := e.byName[name]
	if row.count == 0 || now.Sub(row.last) > rowEnds {
		row.label, row.since, row.count = describeName(cmp.Or(name, e.to)), now, 0
		row.alarm = row.alarm && !row.away.IsZero()
	}
	unavailable := outbox.ClassOf(err) == outbox.ClassUnavailable
	if row.away.IsZero() && unavailable && !outbox.IsUnsent(err) && (outbox.IsAmbiguous(err) || outbox.IsTimeout(err)) {
		err, unavailable = outbox.Retryable(err), false // so far it is about one message
	}
	if row.away.IsZero() && !row.alarm || unavailable {
		row.err = err
	}
	row.alarm = row.alarm || unavailable && outbox.IsAlarm(err)
	row.last = now
	row.count++
	e.byName[name] = row
}

// noteDenied notes that a key waits because of an error that add has noted.
func (e *destinationErrors) noteDenied(name string, err error, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	row := e.byName[name]
	row.denied, row.deniedAt = err, now
	e.byName[name] = row
}

// begin notes that a destination has gone away because of an error.
func (e *destinationErrors) begin(name string, err error, now time.Time) errorRow {
	e.mu.Lock()
	defer e.mu.Unlock()
	row := e.byName[name]
	row.away, row.err, row.alarm = now, err, row.alarm || outbox.IsAlarm(err)
	row.throttled = contract.IsThrottled(err)
	e.byName[name] = row
	return row
}

// end notes that a destination is back, or that the route has forgotten it.
func (e *destinationErrors) end(name string) errorRow {
	e.mu.Lock()
	defer e.mu.Unlock()
	defer delete(e.byName, name)
	return e.byName[name]
}

// row returns the latest errors of a destination.
func (e *destinationErrors) row(name string) errorRow {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.byName[name]
}

// list returns the destinations that are away, or have had errors lately.
func (e *destinationErrors) list(now time.Time) (all []errorRow) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, row := range e.byName {
		if !row.away.IsZero() || now.Sub(row.last) <= rowEnds {
			all = append(all, row)
		}
	}
	return all
}
