package contract

import (
	"context"
	"errors"

	"github.com/google/uuid"
)

// Transaction is what package inbox and a store tell each other about the transaction of a message or batch.
// It is in the context of the store's InTx and Record, and not in the handler's. A store may ignore it.
type Transaction struct {
	// Store is the inbox's store. Only if that is the store itself, and no wrapper, is Record sure to be
	// the first statement.
	Store    any
	Consumer string
	ID       uuid.UUID
	// Batch, if not nil, begins with ID. Record then records all of it, and reports whether any message is new.
	// Only the inboxes of pgstore support it.
	Batch *Batch
	// InRelay says that a relay runs the handler. Record then does not wait, and Abandon may be called.
	InRelay bool

	// Claimed, if the store sets it, is called once Record has found a new message. It ends the ClaimTimeout.
	Claimed func()
	// Abandon ends the transaction and its running statement while the handler may still use them. It
	// reports whether the pool can replace the connection before the handler returns. The store sets it
	// before the handler begins. It is called at most once, and InTx's function then fails after it has returned.
	Abandon func() (freed bool)
	// CommitDeferred is set by the store if the handler called Commit, and the store put that off.
	CommitDeferred bool
	// EndedByHandler is set by the store if the handler may have committed the transaction itself.
	EndedByHandler bool
	// RolledBackBlindly is set by a store that rolls back after an error, but would not have noticed a COMMIT
	// statement of the handler. It is not set if the store's own commit fails.
	RolledBackBlindly bool
}

// Batch is the messages of one transaction.
type Batch struct {
	IDs []uuid.UUID // at least one, all different
	New []uuid.UUID // set by the store's Record: those that were not recorded before, in any order
}

// ErrRolledBack is the error of a handler that rolled its transaction back and reported success.
var ErrRolledBack = errors.New("the handler rolled its transaction back, but returned no error: " +
	"do not call Commit or Rollback; return nil to commit, or an error to roll back")

type transactionKey struct{}

// WithTransaction returns the context for a store's InTx and Record.
func WithTransaction(ctx context.Context, t *Transaction) context.Context {
	return context.WithValue(ctx, transactionKey{}, t)
}

// TransactionOf returns the value of WithTransaction, or nil.
func TransactionOf(ctx context.Context) *Transaction {
	t, _ := ctx.Value(transactionKey{}).(*Transaction)
	return t
}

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
