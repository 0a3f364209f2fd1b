package contract

import (
	"context"
	"time"
)

// Attempt is what the relay tells a handler about one message of a call.
type Attempt struct {
	Number     int  // from 1
	Last       bool // an error fails the message
	EnqueuedAt time.Time
}

type attemptsKey struct{}

// WithAttempts returns the context of a handler's Publish call, with an Attempt for each of its messages.
func WithAttempts(ctx context.Context, attempts []Attempt) context.Context {
	return context.WithValue(ctx, attemptsKey{}, attempts)
}

// AttemptOf returns the Attempt of the message at this index of a Publish call. Without a relay, it is the zero value.
func AttemptOf(ctx context.Context, index int) Attempt {
	attempts, _ := ctx.Value(attemptsKey{}).([]Attempt)
	if index >= len(attempts) {
		return Attempt{}
	}
	return attempts[index]
}
