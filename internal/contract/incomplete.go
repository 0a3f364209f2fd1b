package contract

import (
	"errors"

	"github.com/postrider/postrider/internal/db/stored"
)

// ErrIncomplete is part of the error of a handler that has committed its transaction, and then failed. The relay
// does not split such a batch, but fails all of its messages.
var ErrIncomplete = errors.New("the handler committed its transaction itself, and then failed. " +
	"Complete its work by hand, because the inbox has the message and " + stored.PartlyCommitted)
