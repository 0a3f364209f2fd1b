package incident

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// seriesEnds is how long after its last error a series is over, unless the destination is unavailable.
const seriesEnds = time.Minute

// Series is a series of errors from one destination.
type Series struct {
	Label            string // the destination's name for people
	Err              error  // the last error. During an outage or an alarm: the last one of the class unavailable
	Since, Last      time.Time
	Count            int
	UnavailableSince time.Time // zero: the destination is available
	Alarm            bool      // an operator must act

	name      string // the destination
	throttled bool   // the outage began with the answer "too many requests"
	denied    error  // the last 401 or 403 for which a key waits
	deniedAt  time.Time
}

// Unavailable reports whether the destination is in an outage.
func (s Series) Unavailable() bool { return !s.UnavailableSince.IsZero() }

// lasting reports whether the current outage is too long to be reported as one of several short ones.
func (s Series) lasting(now time.Time) bool {
	return s.Unavailable() && now.Sub(s.UnavailableSince) > seriesEnds
}

// Denied returns the last 401 or 403 for which a key waits, or nil if there was none lately.
func (s Series) Denied(now time.Time) error {
	if now.Sub(s.deniedAt) > seriesEnds {
		return nil
	}
	return s.denied
}

// onlyThrottled reports whether the destination has been unavailable only briefly, because of its rate limit.
func (s Series) onlyThrottled(now time.Time) bool {
	return s.throttled && now.Sub(s.UnavailableSince) < RemindEvery
}

// DestinationErrors knows the latest errors of a route's destinations, for the relay's stats, for the
// report in the store and for the log.
type DestinationErrors struct {
	unnamed string

	mu     sync.Mutex
	byName map[string]Series
}

// NewDestinationErrors returns an empty record. unnamed is what people call the destination without a name.
func NewDestinationErrors(unnamed string) *DestinationErrors {
	return &DestinationErrors{unnamed: unnamed, byName: make(map[string]Series)}
}

// Add records an error of a destination. It begins a new series if the previous error is older than seriesEnds.
func (e *DestinationErrors) Add(name string, err error, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.byName[name]
	if s.Count == 0 || now.Sub(s.Last) > seriesEnds {
		s.Label = clean.ErrorText(errors.New(cmp.Or(name, e.unnamed))) // without a password
		s.Since = now
		s.Count = 0
		if !s.Unavailable() {
			s.Alarm = false
		}
	}

	unavailable := outbox.ClassOf(err) == outbox.ClassUnavailable
	if unavailable && !s.Unavailable() && mayBeAboutMessage(err) {
		err, unavailable = outbox.Retryable(err), false
	}
	keepsCause := s.Unavailable() || s.Alarm
	if unavailable || !keepsCause {
		s.Err = err
	}
	if unavailable && outbox.IsAlarm(err) {
		s.Alarm = true
	}
	s.Last = now
	s.Count++
	e.byName[name] = s
}

// mayBeAboutMessage reports whether one message may have caused an error of the class unavailable.
func mayBeAboutMessage(err error) bool {
	return !outbox.IsUnsent(err) && (outbox.IsAmbiguous(err) || outbox.IsTimeout(err))
}

// NoteDenied records a 401 or 403 for which a key waits. It does not count the error, which Add does.
func (e *DestinationErrors) NoteDenied(name string, err error, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.byName[name]
	s.denied, s.deniedAt = err, now
	e.byName[name] = s
}

// begin records that a destination has become unavailable because of an error, and returns its series.
func (e *DestinationErrors) begin(name string, err error, now time.Time) Series {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.byName[name]
	s.name = name
	s.UnavailableSince = now
	s.Err = err
	if outbox.IsAlarm(err) {
		s.Alarm = true
	}
	s.throttled = contract.IsThrottled(err)
	e.byName[name] = s
	return s
}

// End forgets the errors of a destination that has recovered, or that the route has forgotten, and returns them.
func (e *DestinationErrors) End(name string) Series {
	e.mu.Lock()
	defer e.mu.Unlock()
	s := e.byName[name]
	delete(e.byName, name)
	return s
}

// Of returns the latest errors of a destination, or the zero value.
func (e *DestinationErrors) Of(name string) Series {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.byName[name]
}

// List returns the destinations that are unavailable, or have had errors lately, in no order.
func (e *DestinationErrors) List(now time.Time) []Series {
	e.mu.Lock()
	defer e.mu.Unlock()
	var all []Series
	for _, s := range e.byName {
		if s.Unavailable() || now.Sub(s.Last) <= seriesEnds {
			all = append(all, s)
		}
	}
	return all
}
