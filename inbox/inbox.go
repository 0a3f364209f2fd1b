// Package inbox deduplicates messages, so that each message's effect happens exactly once per
// consumer. It records that the consumer has handled the message, in the same transaction as the
// effect.
//
// Use it to consume on any supported database, or with payloads other than JSON. For typed JSON
// messages on PostgreSQL, the handlers of [github.com/postrider/postrider] already include an inbox.
// Start with [New] and [Inbox.Consume], and add the packages of your store and your broker:
//
//	billing := inbox.New(pgstore.Inbox{DB: pool}, "billing", inbox.Options{})
//	err := billing.Consume(ctx, consumer, func(ctx context.Context, tx pgx.Tx, m outbox.Message) error {
//		_, err := tx.Exec(ctx, `INSERT INTO invoices (order_id) VALUES ($1)`, m.Key)
//		return err
//	})
//
// Only what the function writes through tx happens exactly once. A call to another service can repeat.
// [Store] lists the stores. [Once] returns a [Handler] for your own receive loop. [Inbox.Publisher]
// lets a relay run the function, without a broker.
package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// Handler handles one message. If it returns nil, the message is acknowledged, and the broker
// may delete it. After an error, the message stays at the broker and is redelivered.
//
// An error of class outbox.ClassUnavailable ([outbox.Unavailable], [outbox.Refused]) means that
// something the handler depends on is unavailable, such as a database, a mail server or a
// certificate. This module's consumers then stop receiving, hold the messages that they have,
// and resume when the outage ends. However long it lasts, it does not count against the
// messages' delivery limit.
//
// A timeout ([outbox.TimedOut]) is treated as an outage at first. But if a message times out
// again while others succeed, its deliveries count against the limit.
//
// An error can tell the consumer when to resume; see [Prober].
type Handler func(ctx context.Context, m outbox.Message) error

// Prober is an optional interface of a Handler's error of class outbox.ClassUnavailable, or of
// an error that it wraps. With it the consumer calls Probe to learn when it can resume. Without
// it the consumer tries one message from time to time. The errors of handlers made by Once
// implement Prober.
type Prober interface {
	error
	// Probe returns nil if the handler can work again.
	Probe(ctx context.Context) error
}

// Consumer receives messages from a broker. The packages under broker/ implement it.
type Consumer interface {
	// Consume calls handle for each message, and may make concurrent calls. It acknowledges a
	// message only after handle has returned nil.
	//
	// When ctx ends, Consume receives no new messages and waits for the running handlers, whose
	// context is not cancelled. It acknowledges what they finished, and returns nil. It returns an
	// error only if it fails unrecoverably.
	Consume(ctx context.Context, handle Handler) error
}

// Store records which messages a consumer has handled. pgstore.Inbox, pgstore.SQLInbox,
// mysqlstore.Inbox, sqlitestore.Inbox, dynamoinbox.Store and redisinbox.Store
// implement it.
type Store[Tx any] interface {
	// InTx runs fn in a transaction and commits it if fn returns nil.
	InTx(ctx context.Context, fn func(Tx) error) error
	// Record records inside tx that consumer handles the message. first is false if this was
	// recorded before. If another open transaction is recording the same message for this
	// consumer, Record waits for it.
	Record(ctx context.Context, tx Tx, consumer string, id uuid.UUID) (first bool, err error)
}

// Options are the optional settings of an Inbox.
type Options struct {
	// Keep is how long the inbox remembers which messages were handled, at least an hour; see
	// Forgetter.Forget. The default is 0: forever. It needs a store that implements Forgetter, as
	// the stores for PostgreSQL, MySQL and SQLite do.
	Keep time.Duration
	// Logger logs errors while old records are deleted, and the errors and panics of a Publisher's
	// handler. The default is slog.Default(), but a Publisher's handler logs where its relay does.
	Logger *slog.Logger
}

// Inbox makes the effect of each message happen exactly once for one consumer; see Once. It
// also deletes old records. It is safe for concurrent use.
type Inbox[Tx any] struct {
	store   Store[Tx]
	name    string
	options Options
	giveUp  func(ctx context.Context, tx Tx, m outbox.Message) error // may be nil
}

// New returns the Inbox of the consumer with this name, such as "billing". All processes that
// consume from the same queue must use the same name and the same store. Consumers with
// different effects need different names.
func New[Tx any](store Store[Tx], name string, o Options) *Inbox[Tx] {
	return &Inbox[Tx]{store: store, name: name, options: o}
}

// Handler returns a Handler that runs effect once for each message; see Once.
func (i *Inbox[Tx]) Handler(effect func(ctx context.Context, tx Tx, m outbox.Message) error) Handler {
	return (&once[Tx]{store: i.store, consumer: i.name, effect: effect, logger: i.options.Logger}).handle
}

// Consume receives messages from a broker and runs effect once for each. It returns when ctx
// ends, like Consumer.Consume. The middleware wraps the Handler, the first one outermost.
func (i *Inbox[Tx]) Consume(ctx context.Context, from Consumer, effect func(ctx context.Context, tx Tx, m outbox.Message) error, around ...Middleware) error {
	forgetting, err := i.forgetting()
	if err != nil {
		return err
	}
	if forgetting.Keep > 0 {
		forgetting.Consumer = from
		from = forgetting
	}
	return from.Consume(ctx, Chain(i.Handler(effect), around...))
}

// forgetting checks the inbox's name and options, and returns what deletes its old records.
func (i *Inbox[Tx]) forgetting() (Forgetting, error) {
	if i.name == "" {
		return Forgetting{}, errors.New("inbox: the consumer has no name: give New one, such as \"billing\"")
	}
	store, ok := i.store.(Forgetter)
	if i.options.Keep > 0 && !ok {
		return Forgetting{}, fmt.Errorf("inbox: New does not delete old records in a %T: set the time in that store's own configuration, and leave Options.Keep at 0", i.store)
	}
	if err := checkKeep("Options.Keep", i.options.Keep); err != nil {
		return Forgetting{}, err
	}
	return Forgetting{Store: store, Name: i.name, Keep: i.options.Keep, Logger: i.options.Logger}, nil
}
