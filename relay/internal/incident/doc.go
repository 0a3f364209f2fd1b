// Package incident remembers what goes wrong with destinations and shards, and logs it in few lines,
// however many of them fail. It decides nothing about messages.
//
// Each type has a mutex of its own, and is safe for concurrent use. An OutageLog takes that of its
// DestinationErrors, and calls its function publishes, while it holds its own.
package incident

import "time"

const (
	// CollectFor is how long news for the log is collected, so that many destinations or shards
	// that fail together make only one line.
	CollectFor = time.Second
	// RemindEvery is how often the log repeats that a trouble lasts.
	RemindEvery = time.Minute
)
