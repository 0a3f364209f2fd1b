package contract

import "errors"

type throttled struct{ error }

func (t throttled) Unwrap() error { return t.error }

// Throttled marks the answer "too many requests". The class of err stays. If the publisher is an
// outbox.CallLimiter, the relay lowers its rate for that destination.
func Throttled(err error) error { return throttled{err} }

// IsThrottled reports whether err has the mark of Throttled.
func IsThrottled(err error) bool {
	_, ok := errors.AsType[throttled](err)
	return ok
}
