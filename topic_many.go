package postrider

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// Item is one of the messages of [Topic.EnqueueMany].
type Item[T any] struct {
	Key  string
	Data T
	EnqueueOptions
}

// EnqueueMany is Enqueue for many messages. It writes all of them in their order, or none. If an item is
// invalid, tx stays usable, and the error has its index.
func (t *Topic[T]) EnqueueMany(ctx context.Context, tx pgx.Tx, items []Item[T]) error {
	messages, err := t.encodeAll(items)
	if err != nil {
		return err
	}
	return enqueue(ctx, t, pgstore.Pgx{Schema: t.shared.Schema}, tx, messages...)
}

// EnqueueManySQL is EnqueueMany for the transactions of EnqueueSQL.
func (t *Topic[T]) EnqueueManySQL(ctx context.Context, tx outbox.SQLTx, items []Item[T]) error {
	messages, err := t.encodeAll(items)
	if err != nil {
		return err
	}
	return enqueue(ctx, t, pgstore.AnySQL{Schema: t.shared.Schema}, tx, messages...)
}

func (t *Topic[T]) encodeAll(items []Item[T]) ([]outbox.Message, error) {
	messages := make([]outbox.Message, len(items))
	for i, item := range items {
		var err error
		if messages[i], err = t.Encode(item.Key, item.Data, item.EnqueueOptions); err != nil {
			return nil, fmt.Errorf("nothing enqueued: message %d: %w", i, err)
		}
	}
	return messages, nil
}
