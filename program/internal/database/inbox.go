package database

import (
	"context"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
)

// RecordedIn implements Database.Recorded with a store's inbox.
func RecordedIn[Tx any](ctx context.Context, store inbox.Store[Tx], consumer string, id uuid.UUID) (bool, error) {
	publisher := inbox.New(store, consumer, inbox.Options{}).Publisher(nil) // it handles no message
	return publisher.(contract.HandlerPublisher).Inbox().Recorded(ctx, id)
}
