package worker

import (
	"sync"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// incomplete has the messages of batches that their handler committed halfway. The inbox has their records, so
// they would count as done when the relay splits the batch. Instead, each fails once it is alone. The zero value
// is empty. It is safe for concurrent use.
type incomplete struct {
	mu     sync.Mutex
	errors map[uuid.UUID]error
}

func (in *incomplete) add(ids []uuid.UUID, err error) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.errors == nil {
		in.errors = map[uuid.UUID]error{}
	}
	for _, id := range ids {
		in.errors[id] = err
	}
}

// check returns the error of a call that has one of the messages, or nil.
func (in *incomplete) check(msgs []outbox.Message) error {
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
