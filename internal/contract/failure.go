package contract

import (
	"fmt"
	"sync/atomic"

	"github.com/postrider/postrider/internal/text/clean"
	"github.com/postrider/postrider/outbox"
)

// Failure says why a message is given up. A call that has one runs the give-up function in place of the handler, with the
// same inbox record. It is safe for concurrent use.
type Failure struct {
	State outbox.State // that the message would get otherwise: failed or expired
	Error string

	reached atomic.Bool
}

// NewFailure returns the Failure of a message whose last error, as stored, is lastError.
func NewFailure(lastError string) *Failure {
	return &Failure{State: outbox.StateFailed, Error: lastError}
}

// NewExpiry returns the Failure of a message that has expired.
func NewExpiry() *Failure {
	return &Failure{State: outbox.StateExpired, Error: "the message expired before it was handled"}
}

// Followed returns the error of a message whose last attempt has failed with err. f is nil unless that was the give-up
// function's. Both functions fail in the same way if the payload cannot be decoded. Otherwise the first error gets only half
// of the stored text, so that the second is not cut off.
func (f *Failure) Followed(err error) error {
	if f == nil || clean.ErrorText(err) == f.Error {
		return err
	}
	return fmt.Errorf("%s; then its give-up function failed: %w", clean.Cut(f.Error, clean.MaxErrorText/2), err)
}

// Reach notes that the give-up function has been called. A call also succeeds without that, if the inbox has the message.
func (f *Failure) Reach() { f.reached.Store(true) }

// Reached reports whether Reach was called.
func (f *Failure) Reached() bool { return f.reached.Load() }
