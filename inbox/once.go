package inbox

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/pointer"
	"github.com/postrider/postrider/outbox"
)

// Once returns a Handler that runs effect. The changes that effect makes through tx happen
// exactly once per message ID and consumer name. If the message was handled before, the
// Handler returns nil and does nothing.
//
// All processes that take messages from the same queue under the same consumer name must
// share one store. With two stores, a message that comes twice has its effect twice.
// Consumers with different effects need different names, even in the same store.
//
// A message without an ID fails with a permanent error. While the store cannot be used, the
// error has the class outbox.ClassUnavailable and implements Prober. To find this out after
// an error without a class, the Handler checks whether the store can still record a
// message, and rolls that record back.
//
// A message whose payload is still in S3 is unavailable, too. See package largepayload.
func Once[Tx any](store Store[Tx], consumer string, effect func(ctx context.Context, tx Tx, m outbox.Message) error) Handler {
	probe := func(ctx context.Context) error { return probe(ctx, store, consumer) }
	return func(ctx context.Context, m outbox.Message) error {
		if m.ID == uuid.Nil {
			return outbox.Permanent(fmt.Errorf("inbox: message on topic %q has no id, so the inbox cannot recognize copies", m.Topic))
		}
		if pointer.IsOurs(&m) {
			return outbox.Refused(errors.New("inbox: the message's payload is in S3: put the middleware Fetch of a largepayload.Store around the handler"))
		}
		began := false
		err := store.InTx(ctx, func(tx Tx) error {
			began = true
			first, err := store.Record(ctx, tx, consumer, m.ID)
			if err != nil || !first {
				return err
			}
			return effect(ctx, tx, m)
		})
		if _, classified := errors.AsType[*outbox.Error](err); err == nil || classified {
			return err
		}
		if !began { // so the error is not about this message
			return outbox.Unavailable(&storeError{err, probe})
		}
		look, cancel := context.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
		defer cancel()
		if probe(look) != nil {
			// The message itself may have brought the store down.
			return outbox.TimedOut(&storeError{err, probe})
		}
		return err
	}
}

// probeTimeout limits the check of the store after an error. The check may have to wait for
// a connection. So the limit is longer than handlers usually keep one.
const probeTimeout = 10 * time.Second

// errProbed makes the store roll a probe's record back.
var errProbed = errors.New("inbox: roll back the record of a check")

// probe returns nil if the store can record a message.
func probe[Tx any](ctx context.Context, store Store[Tx], consumer string) error {
	err := store.InTx(ctx, func(tx Tx) error {
		if _, err := store.Record(ctx, tx, consumer, uuid.New()); err != nil {
			return err
		}
		return errProbed
	})
	if errors.Is(err, errProbed) {
		return nil
	}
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
