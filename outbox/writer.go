package outbox

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// Inserter writes messages inside the caller's transaction. Tx is the transaction type of one
// driver, so code that passes a connection pool does not compile. pgstore.Pgx, memstore.Store,
// and the types SQL and AnySQL of the other stores implement it.
type Inserter[Tx any] interface {
	// Insert writes all messages, in order. After an error the caller must roll the
	// transaction back. The messages are valid and have an ID.
	Insert(ctx context.Context, tx Tx, msgs []Message) error
}

// KeyLocker is an optional interface of an Inserter. Writer.LockKeys needs it.
type KeyLocker[Tx any] interface {
	// LockKeys takes one lock per distinct key and holds the locks until the transaction
	// ends. Every caller takes them in the same order.
	LockKeys(ctx context.Context, tx Tx, keys []string) error
}

// Writer enqueues messages. It is safe for concurrent use.
type Writer[Tx any] struct {
	inserter   Inserter[Tx]
	addHeaders *headerFunc // may be nil; a pointer keeps Writer comparable
	large      bool        // see WithLargePayloads
}

// NewWriter returns a Writer that uses inserter, which must not be nil.
func NewWriter[Tx any](inserter Inserter[Tx]) *Writer[Tx] {
	return &Writer[Tx]{inserter: inserter}
}

// WithLargePayloads returns a Writer that accepts payloads of up to MaxLargePayload bytes. It does
// not change w. The tables must allow them, too: run `postrider migrate up --large-payloads`. Few
// brokers accept such a payload, so give the route the setting large_payloads.
func (w *Writer[Tx]) WithLargePayloads() *Writer[Tx] {
	return &Writer[Tx]{inserter: w.inserter, addHeaders: w.addHeaders, large: true}
}

// mostNamed is the maximum number of invalid messages that an error describes.
const mostNamed = 10

// Enqueue writes the messages inside tx. They are published if and only if tx commits. The
// order of the arguments is the order of enqueueing.
//
// If any message is invalid, Enqueue writes none. The error then describes the first ten
// invalid messages. After any other error the caller must roll tx back.
//
// Enqueue does not change the caller's slice. To know the IDs beforehand, set Message.ID
// with NewID.
func (w *Writer[Tx]) Enqueue(ctx context.Context, tx Tx, msgs ...Message) error {
	if len(msgs) == 0 {
		return nil
	}
	ready := make([]Message, len(msgs))
	var errs []error
	invalid := 0
	added := w.headersFrom(ctx)
	for i := range msgs {
		m := msgs[i]
		m.Headers = mergeHeaders(added, m.Headers)
		if err := m.validate(w.large); err != nil {
			if invalid++; invalid <= mostNamed {
				errs = append(errs, fmt.Errorf("message %d: %w", i, err))
			}
			continue
		}
		if err := m.setDefaults(); err != nil {
			return err
		}
		ready[i] = m
	}
	if invalid > mostNamed {
		errs = append(errs, fmt.Errorf("and %d more messages are invalid", invalid-mostNamed))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("outbox: nothing enqueued: %w", err)
	}
	if err := w.inserter.Insert(ctx, tx, ready); err != nil {
		return w.writeError("enqueue", err)
	}
	return nil
}

// setDefaults gives the message a content type and an ID, unless it has them.
func (m *Message) setDefaults() error {
	if m.ContentType == "" {
		m.ContentType = DefaultContentType
	}
	if m.ID == [16]byte{} {
		id, err := NewID()
		if err != nil {
			return fmt.Errorf("outbox: create a message id: %w", err)
		}
		m.ID = id
	}
	return nil
}

// writeError wraps the store's error of an action, such as "enqueue".
func (w *Writer[Tx]) writeError(action string, err error) error {
	// Each store names the limit in the error of its check.
	if w.large && strings.Contains(err.Error(), strconv.Itoa(MaxPayload)) {
		return fmt.Errorf("outbox: %s a large payload (the tables need `postrider migrate up --large-payloads`): %w", action, err)
	}
	return fmt.Errorf("outbox: %s: %w", action, err)
}

// LockKeys makes transactions that enqueue under the same keys run one after the other.
// Then the order of enqueueing is the order of commits.
//
// Call it once, with all keys, before you read anything that the order depends on. The locks
// end with the transaction. You do not need LockKeys if the transaction already holds a row
// lock on the entity that the key identifies.
//
// The error is errors.ErrUnsupported if the Inserter does not implement KeyLocker.
func (w *Writer[Tx]) LockKeys(ctx context.Context, tx Tx, keys ...string) error {
	locker, ok := w.inserter.(KeyLocker[Tx])
	if !ok {
		return fmt.Errorf("outbox: %T cannot lock keys: %w", w.inserter, errors.ErrUnsupported)
	}
	if len(keys) == 0 {
		return nil
	}
	if err := locker.LockKeys(ctx, tx, keys); err != nil {
		return fmt.Errorf("outbox: lock keys: %w", err)
	}
	return nil
}
