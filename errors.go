package postrider

import (
	"time"

	"github.com/postrider/postrider/outbox"
)

// Permanent marks err as permanent. When a handler returns it, the message fails immediately,
// without retries. The result is an error even if err is nil.
func Permanent(err error) error { return outbox.Permanent(err) }

// Snooze returns an error that postpones a message. When a handler returns it, the message is delivered
// again after delay, which is at least 100 ms. A snooze uses no attempt, and only messages with the
// same key wait. reason may be nil.
func Snooze(delay time.Duration, reason error) error { return outbox.Snooze(delay, reason) }

// Unavailable marks err as an outage of a service that the handler depends on. When a handler returns
// it, all of that handler's messages wait, without using attempts, until one succeeds again. The result is
// an error even if err is nil.
func Unavailable(err error) error { return outbox.Unavailable(err) }
