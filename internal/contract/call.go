package contract

import (
	"context"
	"time"
)

// Call is all that the relay tells a handler's publisher about one Publish call. Users may wrap publishers, so it is
// a value of the call's context. Without a relay, it is zero.
type Call struct {
	// Attempts has one for each of the call's messages.
	Attempts []Attempt
	// Progress takes the publisher's reports. It may be nil.
	Progress *Progress
	// Reserved means that the relay has called Inbox.Reserve for this call.
	Reserved bool
	// MayStart implements CheckStart. It may be nil.
	MayStart func() error
}

// Attempt is what the relay tells a handler about one message of a call.
type Attempt struct {
	Number     int  // from 1
	Last       bool // an error causes no retry
	EnqueuedAt time.Time
	Failure    *Failure // not nil: the call has only this message, and is for the give-up function
}

type callKey struct{}

// WithCall returns the context of a handler's Publish call.
func WithCall(ctx context.Context, call Call) context.Context {
	return context.WithValue(ctx, callKey{}, &call)
}

// CallOf returns the value of WithCall.
func CallOf(ctx context.Context) Call {
	if call, ok := ctx.Value(callKey{}).(*Call); ok {
		return *call
	}
	return Call{}
}

// WithAttempts returns the context for a part of a call, which has only the messages of these attempts.
func WithAttempts(ctx context.Context, attempts []Attempt) context.Context {
	call := CallOf(ctx)
	call.Attempts = attempts
	return WithCall(ctx, call)
}

// AttemptOf returns the Attempt of the message at this index of a Publish call, or the zero value.
func AttemptOf(ctx context.Context, index int) Attempt {
	attempts := CallOf(ctx).Attempts
	if index >= len(attempts) {
		return Attempt{}
	}
	return attempts[index]
}

// ProgressOf returns Call.Progress.
func ProgressOf(ctx context.Context) *Progress { return CallOf(ctx).Progress }

// CheckStart asks the relay whether a handler may still start, after its call has waited. If not, the call must
// end with the error, which wraps ErrUnstarted.
func CheckStart(ctx context.Context) error {
	if mayStart := CallOf(ctx).MayStart; mayStart != nil {
		return mayStart()
	}
	return nil
}
