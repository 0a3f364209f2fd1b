package outboxtest

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/outbox"
)

// consumer is the name under which Drain records messages in the inbox.
const drainConsumer = "outboxtest"

// store is what Drain needs from a store. A consumer's name is put into SQL, so it must need no escaping.
type store interface {
	timerTable
	// committed returns the messages that are not taken, by shard and then by number.
	committed(ctx context.Context, consumer string) ([]outbox.Message, error)
	// take records a message. first is false if it was recorded before.
	take(ctx context.Context, consumer string, id uuid.UUID) (first bool, err error)
	// enqueued returns the messages of the open transaction.
	enqueued(ctx context.Context) ([]outbox.Message, error)
	reset(ctx context.Context) error
}

// enqueued returns the messages of an open transaction.
func (s Schema) enqueued(ctx context.Context, tx any) ([]outbox.Message, error) {
	switch tx.(type) {
	case pgx.Tx, outbox.SQLTx:
		tables, err := s.open(ctx, tx)
		if err != nil {
			return nil, err
		}
		return tables.enqueued(ctx)
	}
	return nil, fmt.Errorf("%T is not a transaction: pass the value that Enqueue got", tx)
}
