// Package defaults has the defaults and limits of a relay's settings, which the library and the program share. The
// comments of relay.Config and its parts state them for users.
package defaults

import "time"

const (
	Lease            = 15 * time.Second
	InFlightMessages = 10_000
	InFlightBytes    = 64 << 20
	ParkedPending    = 100_000
	Concurrency      = 8
	MaxAttempts      = 10
	RetryInitial     = time.Second
	RetryFactor      = 2.0
	RetryMax         = 5 * time.Minute
	RetryJitter      = 0.2
	RetentionSent    = 24 * time.Hour
)

// These replace MaxAttempts and RetryMax for a message whose failure would block its key, if no retry option is set.
// The waits add up to about 13 hours. With jitter and timeouts they stay under a day, for which services keep
// idempotency keys.
const (
	BlockingMaxAttempts = 25
	BlockingRetryMax    = time.Hour
	BlockingRetrySpan   = 16 * time.Hour // the sum of the waits, with the most jitter
)

// MaxRoutes is the maximum number of routes that one relay serves. It has to renew the leases on all their shards.
const MaxRoutes = 2000
