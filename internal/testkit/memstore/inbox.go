package memstore

import (
	"context"
	"fmt"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
)

// Inbox records in Store which messages a consumer has handled. It implements inbox.Store[*Tx]. It
// is safe for concurrent use.
type Inbox struct{ Store *Store }

// InTx runs fn in a transaction. It commits the transaction if fn returns nil. If fn returns an
// error or panics, it rolls the transaction back.
func (i Inbox) InTx(ctx context.Context, fn func(*Tx) error) error {
	tx := i.Store.Begin()
	defer tx.Rollback() //nolint:errcheck // after a commit it does nothing
	if t := contract.TransactionOf(ctx); t != nil {
		t.Abandon = func() bool {
			_ = tx.Rollback()
			return true
		}
	}
	if err := fn(tx); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("memstore: not committed: %w", err)
	}
	return tx.Commit()
}

// Record records in tx that the consumer has handled the message. first is false if that was
// already recorded. If another open transaction has recorded the same message, Record waits for it
// to end. It returns an error if ctx ends first.
func (i Inbox) Record(ctx context.Context, tx *Tx, consumer string, id uuid.UUID) (first bool, err error) {
	s, r := i.Store, inboxKey{consumer, id}
	err = s.waitUntilFree(ctx, tx, func() *Tx {
		holder := s.inbox[r]
		if holder == nil {
			first = true
			s.inbox[r] = tx
			tx.inboxKeys = append(tx.inboxKeys, r)
		}
		return holder
	})
	return first, err
}
