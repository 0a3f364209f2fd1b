package waits

import "time"

// A retrying message is in a long retry once it has had ten attempts, and waits for more than six minutes before the
// next. By default that begins after about nine minutes, where other messages fail. Operators then see its key as
// blocked, and can release it.
const (
	longRetryAttempts = 10
	longRetryWait     = 6 * time.Minute

	// LongRetryAttemptsSQL and LongRetrySecondsSQL are the same numbers for statements.
	LongRetryAttemptsSQL = "10"
	LongRetrySecondsSQL  = "360"
)

// IsLongRetry reports whether a retrying message with these attempts and this wait is in a long retry.
func IsLongRetry(attempts int, wait time.Duration) bool {
	return attempts >= longRetryAttempts && wait > longRetryWait
}
