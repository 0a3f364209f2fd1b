package contract

import (
	"errors"
	"sync"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/db/stored"
	"github.com/postrider/postrider/outbox"
)

// ErrIncomplete is part of the error of a handler that has committed its transaction, and then failed.
var ErrIncomplete = errors.New("the handler committed its transaction itself, and then failed. " +
	"Complete its work by hand, because the inbox has the message and " + stored.PartlyCommitted)

// Incomplete has the messages of batches that their handler committed halfway. The inbox has their records, so
// they would count as done when the relay splits the batch. Instead, each fails once it is alone. The zero value
// is empty. It is safe for concurrent use.
type Incomplete struct {
	mu     sync.Mutex
	errors map[uuid.UUID]error
}

// Add notes the error of a batch for the messages that it has recorded.
func (in *Incomplete) Add(ids []uuid.UUID, err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.errors == nil {
		in.errors = map[uuid.UUID]error{}
	}
	for _, id := range ids {
		in.errors[id] = err
	}
}

// Check returns the error of a call that has one of the messages, or nil.
func (in *Incomplete) Check(msgs []outbox.Message) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	for i := range msgs {
		err := in.errors[msgs[i].ID]
		if err == nil {
			continue
		}
		if len(msgs) == 1 {
			delete(in.errors, msgs[i].ID)
		}
		return outbox.Permanent(err)
	}
	return nil
}
