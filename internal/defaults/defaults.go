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

// MaxRoutes is the maximum number of routes that one relay serves. It has to renew the leases on all their shards.
const MaxRoutes = 2000
