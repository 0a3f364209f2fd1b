package postrider

import (
	"time"

	"github.com/postrider/postrider/outbox"
)

// Permanent returns an error with which a handler fails its message at once, without retries.
func Permanent(err error) error { return outbox.Permanent(err) }

// Snooze returns an error with which a handler gets its message again after the delay, which is at least
// 100 ms. It uses no attempt, and only the message's key waits. reason may be nil.
func Snooze(delay time.Duration, reason error) error { return outbox.Snooze(delay, reason) }

// Unavailable returns an error with which a handler says that a service is down. All its messages wait,
// and use no attempts, until one succeeds again.
func Unavailable(err error) error { return outbox.Unavailable(err) }
