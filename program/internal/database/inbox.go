package database

import (
	"context"
	"errors"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
)

// RecordedIn implements Database.Recorded with a store's inbox.
func RecordedIn[Tx any](ctx context.Context, store inbox.Store[Tx], consumer string, id uuid.UUID) (bool, error) {
	rollback := errors.New("roll back")
	var first bool
	err := store.InTx(ctx, func(tx Tx) (err error) {
		if first, err = store.Record(contract.WithNoWait(ctx), tx, consumer, id); err != nil {
			return err
		}
		return rollback
	})
	if !errors.Is(err, rollback) {
		return false, err
	}
	return !first, nil
}
