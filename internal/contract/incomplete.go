package contract

import (
	"errors"
	"slices"

	"github.com/google/uuid"
)

// ErrIncomplete is part of the error of a handler that has committed its transaction, and then failed.
var ErrIncomplete = errors.New("the handler committed its transaction itself, and then failed. " +
	"Complete its work by hand, because the inbox has the message and a retry will skip it")

// IsIncomplete reports whether a handler has committed its inbox record before it failed with err.
func IsIncomplete(err error) bool {
	_, isBatch := errors.AsType[*IncompleteBatch](err)
	return isBatch || errors.Is(err, ErrIncomplete)
}

// IncompleteBatch is the error of a batch that its handler has committed halfway. The inbox has the records, so a message
// that was tried again would count as done. The relay therefore does not split the batch, but fails the given messages.
type IncompleteBatch struct {
	Err error
	// Given are the messages that the handler got. It skips the others, or has handled them before.
	Given []uuid.UUID
}

func (b *IncompleteBatch) Error() string { return b.Err.Error() }

func (b *IncompleteBatch) Unwrap() error { return b.Err }

// Take removes an ID from Given, and reports whether it was there. So only the first message with an ID fails.
func (b *IncompleteBatch) Take(id uuid.UUID) bool {
	i := slices.Index(b.Given, id)
	if i >= 0 {
		b.Given = slices.Delete(b.Given, i, i+1)
	}
	return i >= 0
}
