package outbox

import (
	"errors"
	"fmt"
	"time"
)

// The limits of a snooze. The lower one prevents a busy loop, and the upper one an overflow.
const (
	minSnooze = 100 * time.Millisecond
	maxSnooze = 10 * 365 * 24 * time.Hour
)

// Snooze returns an error that postpones a message. When a handler or a publisher returns it, the
// message is delivered again after delay. The message uses no attempt, and only later messages of
// its key wait for it. Use it for a rate limit of one tenant, or for data that is not ready yet.
//
// The delay is at least 100 ms and at most 10 years. Operators see the reason, which may be nil. The
// error has ClassRetryable, and may be wrapped.
func Snooze(delay time.Duration, reason error) error {
	return Retryable(&snoozeError{min(max(delay, minSnooze), maxSnooze), reason})
}

// SnoozeDelay returns the delay of an error from Snooze. It returns 0 for any other error, and if a
// wrapper such as Permanent has changed the class.
func SnoozeDelay(err error) time.Duration {
	if snooze, ok := errors.AsType[*snoozeError](err); ok && ClassOf(err) == ClassRetryable {
		return snooze.delay
	}
	return 0
}

type snoozeError struct {
	delay  time.Duration
	reason error
}

func (e *snoozeError) Unwrap() error { return e.reason }

func (e *snoozeError) Error() string {
	text := fmt.Sprint("snoozed for ", e.delay.Round(time.Millisecond))
	if e.reason == nil {
		return text
	}
	return text + ": " + e.reason.Error()
}
