package storage

import (
	"time"

	"github.com/postrider/postrider/outbox"
)

// Cleaned is the result of one call of Clean.
type Cleaned struct {
	Log, Parked int64 // messages deleted from the message tables, and deleted parked messages
	// More means that there is more to delete or to check, so Clean can be called again
	// immediately.
	More bool
}

// Keep means "forever" in the fields of Retention and in Claim.InboxRetention.
const Keep time.Duration = -1

// Retention says how long messages are kept after every route has finished with them. relay.Retention has the rules.
type Retention struct {
	Sent   time.Duration // also for expired and discarded messages
	Failed time.Duration
}

// Of returns how long a parked message is kept in the given final state: failed, expired or
// discarded.
func (r Retention) Of(state outbox.State) time.Duration {
	if state == outbox.StateFailed {
		return r.Failed
	}
	return r.Sent
}

// Ends returns the final states that have a finite retention.
func (r Retention) Ends() (states []outbox.State) {
	for _, state := range []outbox.State{outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded} {
		if r.Of(state) >= 0 {
			states = append(states, state)
		}
	}
	return states
}
