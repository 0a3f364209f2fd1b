package inbox

import (
	"context"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// Attempt describes the relay's current attempt at the message that a handler is processing.
type Attempt struct {
	// Number starts at 1. Snoozes and outages do not increase it.
	Number int
	// Last means that an error fails the message instead of causing a retry.
	Last bool
	// EnqueuedAt is the time of enqueueing, by the database's clock.
	EnqueuedAt time.Time
}

// AttemptOf returns the Attempt from the context of a handler of Inbox.Publisher. Behind a broker, which
// counts deliveries itself, it returns the zero value.
func AttemptOf(ctx context.Context) Attempt {
	return Attempt(contract.AttemptOf(ctx, 0))
}
