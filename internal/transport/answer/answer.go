// Package answer says what a broker's answer means for a message. It also waits for answers when
// the broker's client ignores contexts.
package answer

import (
	"context"
	"errors"

	"github.com/postrider/postrider/outbox"
)

// Meaning says what an error of a broker means. Each broker has its own tables of errors.
type Meaning int

const (
	Unavailable Meaning = iota // the broker is unreachable, or cannot do it now
	TimedOut                   // no answer in time
	Refused                    // somebody must correct something: credentials, rights, settings, a full disk
	Missing                    // the message's destination does not exist
	Invalid                    // this message is wrong
	Rejected                   // the broker rejected this message this time
)

// Classify gives an error its class. If derived is true, the destination's name came from the
// message. Then a missing destination is the fault of this message alone, and the error is
// permanent.
func (m Meaning) Classify(err error, derived bool) error {
	switch {
	case m == TimedOut:
		return outbox.TimedOut(err)
	case m == Invalid, m == Missing && derived:
		return outbox.Permanent(err)
	case m == Refused, m == Missing:
		return outbox.Refused(err)
	case m == Rejected:
		return outbox.Retryable(err)
	}
	return outbox.Unavailable(err)
}

// ClassifyContextEnd classifies the error of a message that had no answer when ctx ended.
func ClassifyContextEnd(ctx context.Context, err error) error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return outbox.TimedOut(err)
	}
	return outbox.Unavailable(err)
}

// Await runs f and reports whether f returned before ctx ended. If ctx ends first, f goes on in
// the background, until the client's own time-outs end it.
func Await(ctx context.Context, f func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
	}()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}
