// Package incident remembers what goes wrong with destinations and shards, and logs it in few lines,
// however many of them fail. It decides nothing about messages.
//
// Each type has a mutex of its own, and is safe for concurrent use. While an OutageLog holds its mutex,
// it locks its DestinationErrors and calls its function publishes.
package incident

import "time"

const (
	// CollectFor is how long events are collected for the log, so that many destinations or shards
	// that fail together make only one line.
	CollectFor = time.Second
	// RemindEvery is how often the log repeats that an incident continues.
	RemindEvery = time.Minute
)
