package dueorder

import (
	"sync"
	"time"
)

// Clock is a lower bound of a database's time, and is behind by at most one round trip. It uses this
// machine's clock only to measure elapsed time. It is safe for concurrent use.
type Clock struct {
	mu       sync.Mutex
	database time.Time
	local    time.Time // when database was received
}

// Observe records the database's time from a statement that was sent at the given local time. A slow
// response does not set the clock back, but a correction of the database's clock does.
func (c *Clock) Observe(database, sent time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); database.After(c.at(now)) || database.Before(c.at(sent)) {
		c.database, c.local = database, now
	}
}

// Now returns the database's time, or zero before the first Observe.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.at(time.Now())
}

func (c *Clock) at(local time.Time) time.Time {
	if c.local.IsZero() {
		return time.Time{}
	}
	return c.database.Add(local.Sub(c.local))
}
