package outboxtest

import (
	"context"
	"fmt"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/memstore"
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
}

// database is a store in tables.
type database interface {
	store
	// enqueued returns the messages of the open transaction.
	enqueued(ctx context.Context) ([]outbox.Message, error)
	reset(ctx context.Context) error
}

func (s Schema) open(ctx context.Context, db any) (store, error) {
	if db, ok := db.(*memstore.Store); ok {
		return memory{db}, nil
	}
	return s.openTables(ctx, db)
}

// enqueued returns the messages of an open transaction.
func (s Schema) enqueued(ctx context.Context, tx any) ([]outbox.Message, error) {
	switch tx := tx.(type) {
	case *memstore.Tx:
		return tx.Messages()
	case pgx.Tx, outbox.SQLTx:
		tables, err := s.openTables(ctx, tx)
		if err != nil {
			return nil, err
		}
		return tables.enqueued(ctx)
	}
	return nil, fmt.Errorf("%T is not a transaction: pass the value that Enqueue got", tx)
}

type memory struct{ store *memstore.Store }

func (m memory) committed(ctx context.Context, consumer string) (untaken []outbox.Message, err error) {
	for _, message := range m.store.Messages() {
		known, err := contract.Recorded(ctx, memstore.Inbox{Store: m.store}, consumer, message.ID)
		if err != nil {
			return nil, err
		}
		if !known {
			untaken = append(untaken, message)
		}
	}
	return untaken, nil
}

func (m memory) take(ctx context.Context, consumer string, id uuid.UUID) (first bool, err error) {
	box := memstore.Inbox{Store: m.store}
	err = box.InTx(ctx, func(tx *memstore.Tx) (err error) {
		first, err = box.Record(ctx, tx, consumer, id)
		return err
	})
	return first, err
}
