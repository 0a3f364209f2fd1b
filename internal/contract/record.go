package contract

import (
	"context"
	"errors"

	"github.com/google/uuid"
)

// RecordStore is inbox.Store.
type RecordStore[Tx any] interface {
	InTx(ctx context.Context, fn func(Tx) error) error
	Record(ctx context.Context, tx Tx, consumer string, id uuid.UUID) (first bool, err error)
}

// errProbed makes the store roll a probe's record back.
var errProbed = errors.New("inbox: roll back the record of a check")

// Recorded implements Inbox.Recorded. It needs no right that a handler does not need.
func Recorded[Tx any](ctx context.Context, store RecordStore[Tx], consumer string, id uuid.UUID) (bool, error) {
	first, err := RecordAndRollBack(WithNoWait(ctx), store, consumer, id)
	return err == nil && !first, err
}

// RecordAndRollBack returns what the store's Record does, and changes nothing.
func RecordAndRollBack[Tx any](ctx context.Context, store RecordStore[Tx], consumer string, id uuid.UUID) (first bool, err error) {
	err = store.InTx(ctx, func(tx Tx) (err error) {
		if first, err = store.Record(ctx, tx, consumer, id); err != nil {
			return err
		}
		return errProbed
	})
	if errors.Is(err, errProbed) {
		return first, nil
	}
	return false, err
}
