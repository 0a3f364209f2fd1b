package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// Once returns a Handler that runs effect. The changes that effect makes through tx happen
// exactly once per message ID and consumer name. If the message was handled before, the
// Handler returns nil and does nothing.
//
// All processes that consume from the same queue under the same consumer name must share one store.
// With two stores, a duplicate can take effect twice. Consumers with different effects need
// different names, even in the same store.
//
// A message without an ID fails with a permanent error. While the store cannot be used, the error
// has the class outbox.ClassUnavailable and implements Prober. To detect such an outage after an
// unclassified error, the Handler writes a test record to the store and rolls it back.
//
// effect should neither commit nor roll back tx. With pgx, a Commit is deferred until effect returns
// nil. A *sql.Tx commits at once, so the message cannot be handled again. A later error is then permanent.
//
// A message whose payload has not been fetched from S3 also causes an unavailable error. See package
// largepayload.
func Once[Tx any](store Store[Tx], consumer string, effect func(ctx context.Context, tx Tx, m outbox.Message) error) Handler {
	return (&once[Tx]{store: store, consumer: consumer, effect: effect}).handle
}

// once runs an effect in the transaction that records its message.
type once[Tx any] struct {
	store    Store[Tx]
	consumer string
	effect   func(ctx context.Context, tx Tx, m outbox.Message) error
	logger   *slog.Logger // may be nil
	inRelay  bool         // it is the handler of a Publisher

	warnedOfCommit atomic.Bool
}

// stage says how far a transaction has come.
type stage int

const (
	connecting stage = iota
	recording
	handling
)

func (o *once[Tx]) handle(ctx context.Context, m outbox.Message) (err error) {
	if err := checkMessage(&m); err != nil {
		return err
	}
	t := &contract.Transaction{Store: o.store, Consumer: o.consumer, ID: m.ID, InRelay: o.inRelay}
	if c := callOf(ctx); o.inRelay && c != nil {
		t.Batch = c.batch
	}
	if o.inRelay {
		defer o.recoverIfCommitted(ctx, t, &err)
	}
	reached, err := o.transact(ctx, t, m)
	if t.CommitDeferred {
		o.warnOfCommit(ctx, "a handler called Commit; the transaction commits only when the handler returns nil")
	}
	if o.mayHaveCommitted(t, reached, err) && o.committedByHandler(ctx, t, err) {
		if hasFailed(err) {
			return incomplete(err)
		}
		o.warnOfCommit(ctx, "a handler committed its transaction itself, so a later error cannot roll it back")
		return nil
	}
	if err == nil || errors.Is(err, errAbandoned) {
		return err
	}
	return o.classify(ctx, reached, err)
}

// mayHaveCommitted reports whether a record in the inbox would prove the handler's own commit.
func (o *once[Tx]) mayHaveCommitted(t *contract.Transaction, reached stage, err error) bool {
	switch {
	case t.EndedByHandler:
		return true
	case !o.inRelay: // the record may be that of a copy of the message, which has waited for the rollback
		return false
	}
	return t.RolledBackBlindly && reached == handling && !errors.Is(err, errAbandoned)
}

// recoverIfCommitted turns a panic after the handler's own commit into an error. Any other panic continues.
func (o *once[Tx]) recoverIfCommitted(ctx context.Context, t *contract.Transaction, err *error) {
	p := recover()
	if p == nil {
		return
	}
	panicked := &PanicError{p, debug.Stack()}
	if !o.committedByHandler(ctx, t, panicked) {
		panic(p)
	}
	*err = incomplete(panicked)
}

func incomplete(err error) error {
	return outbox.Permanent(fmt.Errorf("%w (%w)", contract.ErrIncomplete, err))
}

// checkMessage returns an error if the message must not reach a handler.
func checkMessage(m *outbox.Message) error {
	if m.ID == uuid.Nil {
		return outbox.Permanent(fmt.Errorf("inbox: message on topic %q has no id, so the inbox cannot recognize copies", m.Topic))
	}
	if wire.IsOurPointer(m) {
		return outbox.Refused(errors.New("inbox: the message's payload is in S3: put the middleware Fetch of a largepayload.Store around the handler"))
	}
	return nil
}

// newRecord returns an ID whose record exists only if the transaction has committed.
func newRecord(t *contract.Transaction) uuid.UUID {
	if t.Batch != nil && len(t.Batch.New) > 0 {
		return t.Batch.New[0]
	}
	return t.ID
}

// transact runs the message's transaction.
func (o *once[Tx]) transact(ctx context.Context, t *contract.Transaction, m outbox.Message) (reached stage, err error) {
	var c *call
	storeCtx := contract.WithTransaction(ctx, t)
	if o.inRelay {
		// The other transaction may belong to a frozen process, and a few waits for it would take the
		// connections of all handlers.
		c, storeCtx = callOf(ctx), contract.WithNoWait(storeCtx)
	}
	endWait := c.beginWait(ctx)
	defer endWait()
	err = o.store.InTx(storeCtx, func(tx Tx) error {
		reached = recording
		first, err := o.store.Record(storeCtx, tx, o.consumer, m.ID)
		if err != nil || !first {
			return err
		}
		if t.Claimed != nil {
			t.Claimed()
		}
		endWait()
		if c != nil && ctx.Err() != nil { // it ended during the wait
			return context.Cause(ctx)
		}
		if err := c.begin(ctx); err != nil {
			return err
		}
		reached = handling
		return c.supervise(ctx, t, func() error { return o.effect(ctx, tx, m) })
	})
	return reached, err
}

// classify finds out whether an error is the message's or the store's.
func (o *once[Tx]) classify(ctx context.Context, reached stage, err error) error {
	if o.inRelay && reached != handling {
		if errors.Is(err, contract.ErrRecordHeld) {
			return outbox.Unsent(outbox.Ambiguous(err)) // delays only its key, and spends no attempt
		}
		noConnection := reached == connecting && outbox.ClassOf(err) == outbox.ClassUnavailable
		if timeoutOf(ctx).ranOut(ctx) { // in a middleware, and not during the wait
			return err
		}
		if noConnection || ctx.Err() != nil {
			return outbox.Unsent(outbox.Unavailable(&storeError{err, o.probe}))
		}
	}
	if _, classified := errors.AsType[*outbox.Error](err); classified {
		return err
	}
	if reached == connecting { // so the error is not about this message
		return outbox.Unavailable(&storeError{err, o.probe})
	}
	look, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	if o.probe(look) != nil {
		// The message itself may have brought the store down.
		return outbox.TimedOut(&storeError{err, o.probe})
	}
	return err
}

// hasFailed reports whether the error of a transaction that its handler has ended is the handler's own.
func hasFailed(err error) bool { return err != nil && !errors.Is(err, contract.ErrRolledBack) }

// committedByHandler reports whether a handler has committed its transaction. It also logs the error of one
// that has ended it in an unknown way, because a broker's next delivery would count as a duplicate.
func (o *once[Tx]) committedByHandler(ctx context.Context, t *contract.Transaction, err error) bool {
	id := newRecord(t)
	look, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	defer cancel()
	committed, lookErr := contract.Recorded(look, o.store, o.consumer, id)
	endUnknown := t.EndedByHandler && lookErr != nil
	if (committed || endUnknown) && hasFailed(err) {
		o.log(ctx).ErrorContext(ctx, "a handler ended its transaction itself and then failed; if it committed, the effect may be incomplete",
			"consumer", o.consumer, "message_id", id, "error", err,
			"fix", "check this message's effect, and remove the commit or rollback from the handler")
	}
	return committed
}

// warnOfCommit logs once, because such a handler commits for each message.
func (o *once[Tx]) warnOfCommit(ctx context.Context, text string) {
	if o.warnedOfCommit.CompareAndSwap(false, true) {
		o.log(ctx).WarnContext(ctx, text, "consumer", o.consumer, "fix", "remove the commit and return nil")
	}
}

func (o *once[Tx]) log(ctx context.Context) *slog.Logger {
	if c := callOf(ctx); o.inRelay && c != nil {
		return c.publisher.log()
	}
	return cmp.Or(o.logger, slog.Default())
}

// probeTimeout limits the check of the store after an error. The check may have to wait for
// a connection. So the limit is longer than handlers usually keep one.
const probeTimeout = 10 * time.Second

// probe returns nil if the store can record a message.
func (o *once[Tx]) probe(ctx context.Context) error {
	if o.inRelay {
		ctx = contract.WithNoWait(ctx)
	}
	_, err := contract.RecordAndRollBack(ctx, o.store, o.consumer, uuid.New())
	return err
}

// storeError is the error of a store that cannot be used now.
type storeError struct {
	error
	probe func(context.Context) error
}

func (e *storeError) Unwrap() error { return e.error }

// Probe implements Prober.
func (e *storeError) Probe(ctx context.Context) error { return e.probe(ctx) }
