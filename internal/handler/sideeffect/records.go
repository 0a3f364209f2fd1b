package sideeffect

import (
	"context"
	"errors"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/batching"
	"github.com/postrider/postrider/internal/contract"
)

// Store is an inbox's store that can also check and write records with one round trip.
type Store[Tx any] interface {
	inbox.Store[Tx]
	direct
}

// direct serves the usual case. Its errors need no explanation, because a transaction then tries again. Only
// contract.ErrSilent and contract.ErrRecordHeld are final.
type direct interface {
	// AnyRecorded reports whether any of the messages is recorded, and changes nothing. It fails if a record is held,
	// or could not be written.
	AnyRecorded(ctx context.Context, consumer string, ids []uuid.UUID) (bool, error)
	// RecordAll records the messages durably. It may fail if one is recorded already.
	RecordAll(ctx context.Context, consumer string, ids []uuid.UUID) error
}

// patience is how long a call waits for the round trip before its own. Without a limit, a call beside a distant
// standby would wait for two commits instead of one.
const patience = 2 * time.Millisecond

// Records checks and writes the records in a store. Calls that overlap share their round trips and commits.
// It is safe for concurrent use.
type Records struct {
	direct         direct
	knownInTx      func(ctx context.Context, consumer string, id uuid.UUID) (bool, error)
	recordInTx     func(ctx context.Context, consumer string, id uuid.UUID) error
	checks, writes batching.Queue
}

// NewRecords returns the records in a store.
func NewRecords[Tx any](store Store[Tx]) *Records {
	return &Records{
		direct: store,
		checks: batching.Queue{Patience: patience},
		writes: batching.Queue{Patience: patience},
		knownInTx: func(ctx context.Context, consumer string, id uuid.UUID) (bool, error) {
			return contract.Recorded(ctx, store, consumer, id)
		},
		recordInTx: func(ctx context.Context, consumer string, id uuid.UUID) error {
			ctx = contract.WithNoWait(ctx)
			return store.InTx(ctx, func(tx Tx) error {
				_, err := store.Record(ctx, tx, consumer, id)
				return err
			})
		},
	}
}

// Known reports whether the message is recorded. It fails if the message could not be recorded afterwards.
func (r *Records) Known(ctx context.Context, consumer string, id uuid.UUID) (bool, error) {
	together := func(ctx context.Context, ids []uuid.UUID) map[int]bool {
		if known, err := r.direct.AnyRecorded(ctx, consumer, ids); known || err != nil {
			return nil
		}
		return batching.Same(len(ids), false)
	}
	return batching.Do(ctx, &r.checks, consumer, id, together, func() (bool, error) {
		known, err := r.direct.AnyRecorded(ctx, consumer, []uuid.UUID{id})
		if needsTransaction(err) {
			return r.knownInTx(ctx, consumer, id)
		}
		return known, err
	})
}

func (r *Records) record(ctx context.Context, consumer string, id uuid.UUID) error {
	together := func(ctx context.Context, ids []uuid.UUID) map[int]bool {
		if r.direct.RecordAll(ctx, consumer, ids) != nil {
			return nil
		}
		return batching.Same(len(ids), true)
	}
	_, err := batching.Do(ctx, &r.writes, consumer, id, together, func() (bool, error) {
		err := r.direct.RecordAll(ctx, consumer, []uuid.UUID{id})
		if needsTransaction(err) {
			err = r.recordInTx(ctx, consumer, id)
		}
		return err == nil, err
	})
	return err
}

// needsTransaction reports whether a transaction must follow a direct call, to succeed or to name the cause.
func needsTransaction(err error) bool {
	return err != nil && !errors.Is(err, contract.ErrSilent) && !errors.Is(err, contract.ErrRecordHeld)
}
