package outbox

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"strings"
)

// Inserter writes messages inside the caller's transaction. Tx is the transaction type of one
// driver, so code that passes a connection pool does not compile. pgstore.Pgx
// and the types SQL and AnySQL of each store implement it.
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
	if w.large && violatesPayloadCheck(err) {
		return fmt.Errorf("outbox: %s a large payload (the tables need `postrider migrate up --large-payloads`): %w", action, err)
	}
	return fmt.Errorf("outbox: %s: %w", action, err)
}

// violatesPayloadCheck reports whether the tables have refused a payload above MaxPayload.
//
// The database writes that error, and each store's released migrations put the limit into its text. A
// typed error cannot replace the text, because a user's Inserter may return the driver's error as it is.
func violatesPayloadCheck(err error) bool {
	return strings.Contains(err.Error(), strconv.Itoa(MaxPayload))
}

// LockKeys makes transactions that enqueue under the same keys run one after the other.
// Then each builds its payloads from what the earlier ones have committed.
//
// Call it once, with all keys, before you read anything that a payload depends on. The locks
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

// headerFunc adds headers to a map; see Writer.WithHeaders.
type headerFunc func(ctx context.Context, headers map[string]string)

// WithHeaders returns a Writer that adds headers from the context to every message. It does not
// change w. If add is nil, it returns w.
//
// Each Enqueue calls add once, with a map to fill. Calls may run concurrently. A message's own
// header takes precedence over an added one with the same name. Added headers count towards the
// limits of Message.Validate. If w adds headers already, add runs after that.
//
// With tracing.Headers as add, each message carries the context of its trace.
func (w *Writer[Tx]) WithHeaders(add func(ctx context.Context, headers map[string]string)) *Writer[Tx] {
	if add == nil {
		return w
	}
	earlier := w.addHeaders
	all := headerFunc(func(ctx context.Context, headers map[string]string) {
		if earlier != nil {
			(*earlier)(ctx, headers)
		}
		add(ctx, headers)
	})
	return &Writer[Tx]{inserter: w.inserter, addHeaders: &all, large: w.large}
}

// headersFrom returns the headers that w adds in this context.
func (w *Writer[Tx]) headersFrom(ctx context.Context) map[string]string {
	if w.addHeaders == nil {
		return nil
	}
	headers := map[string]string{}
	(*w.addHeaders)(ctx, headers)
	return headers
}

// mergeHeaders returns the headers of both maps, and changes neither. Those of own win.
func mergeHeaders(added, own map[string]string) map[string]string {
	if len(added) == 0 {
		return own
	}
	all := maps.Clone(added)
	maps.Copy(all, own)
	return all
}

// SQLTx is a transaction of database/sql, or of a library that is built on it: sqlx, bun, GORM,
// ent, sqlc. Each store's AnySQL enqueues in it. docs/guide/go-recipes.md shows each library.
//
// Postrider never calls Commit or Rollback. A connection pool does not have these methods, so
// code that passes a pool does not compile.
type SQLTx interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	Commit() error
	Rollback() error
}
