package postrider

import (
	"context"
	"database/sql"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// Received is a decoded message, as passed to a handler.
type Received[T any] struct {
	Data    T
	ID      uuid.UUID
	Topic   string
	Key     string
	Type    string
	Headers map[string]string

	// Attempt is the number of this attempt, starting at 1. Snoozes and outages do not increase it.
	// With Handler.From, this field and the following ones are zero, because the broker counts
	// deliveries.
	Attempt int
	// LastAttempt means that an error causes no retry: the message fails, or is given up.
	LastAttempt bool
	// EnqueuedAt is the time of enqueueing, by the database's clock.
	EnqueuedAt time.Time
	// Failure says why the message is given up. It is nil except in a function of [Topic.GiveUp].
	Failure *Failure
}

// Handler is a named consumer of a topic, to be run by [Work]. Create one with [Topic.Handle],
// [Topic.HandleWithoutTx], [Topic.HandleBatch], [Topic.HandleSQL], [Topic.HandleBatchSQL] or [Topic.Publish].
//
// Its name identifies its route and its inbox, so change it only with HandlerOptions.Continue. Handlers
// with the same name share both, which keeps the events of a key in order. They must be created by the same
// method, for different event types. An option set on one of them applies to all.
type Handler struct {
	sealed
}

type sealed = typed.Sealed

// NoTimeout is the HandlerOptions.Timeout of a handler that may run for any time.
const NoTimeout = inbox.NoTimeout

// HandlerOptions are the optional settings of a Handler. relay.Route describes most of them in detail.
// A duration that is set must be at least a millisecond.
type HandlerOptions struct {
	// MaxAttempts is the number of attempts after which a message fails. The default is 10. If no
	// retry option is set, a message whose failure would block its key gets 25, in about 13 hours.
	MaxAttempts int
	// RetryInitial is the wait after the first attempt. The default is 1 s.
	RetryInitial time.Duration
	// RetryFactor multiplies the wait after each further attempt. The default is 2.
	RetryFactor float64
	// RetryMax is the longest wait. The default is 5 minutes, or RetryInitial if that is longer.
	RetryMax time.Duration
	// RetryJitter is the fraction by which a wait may randomly vary. The default is 0.2, and a negative
	// value means none.
	RetryJitter float64
	// Timeout cancels the context of a handler call, or of a batch, after this duration. The default
	// is 10 minutes, and NoTimeout means no limit. With From, the default is no limit. For Publish it
	// is relay.Route.PublishTimeout.
	Timeout time.Duration
	// Concurrency is the maximum number of concurrent calls in this process. The default is 8.
	Concurrency int
	// BatchSize is the maximum number of messages in a batch, up to 1000. The default is 100.
	BatchSize int
	// Rate is the maximum number of messages per second in this process. The default is no limit.
	Rate float64
	// TotalRate is the maximum number of messages per second in all processes together. The default
	// is no limit.
	TotalRate float64
	// Order is "key", the default, or "none", which lets the messages of a key overtake each other.
	Order relay.Order
	// OnFailure is "hold", the default, with which a failed message blocks its key until an operator acts, or "release".
	OnFailure relay.OnFailure
	// Start says where a new handler begins: at the "beginning", or "now". By default it is the beginning, but a handler that
	// looks like an old one under a new name waits until it has Start or Continue.
	Start relay.Start
	// Continue is the old name of a renamed handler. The two names then share one position and one inbox, so a
	// rolling deploy or a rollback repeats nothing.
	Continue string
	// TenantHeader names the header that identifies a message's tenant. Tenants take turns, so that one
	// tenant's backlog does not delay the others.
	TenantHeader string
	// InboxRetention is how long the inbox remembers a message, at least an hour. Older messages cannot
	// be replayed. The default is forever.
	InboxRetention time.Duration
}

// Handle returns a Handler that runs handle in a transaction. Its changes through tx commit exactly
// once for each message. It must not commit or roll back tx. An error or a panic rolls the transaction
// back, and the message is retried. If handle ignores the cancellation of ctx, its transaction is
// aborted a second later.
//
// A call of tx.Commit logs a warning, and is deferred until handle returns nil. Returning nil after a
// rollback or a failed statement is an error, and so is returning while a query is unfinished.
func (t *Topic[T]) Handle(name string, handle func(ctx context.Context, tx pgx.Tx, m Received[T]) error, options ...HandlerOptions) Handler {
	return inTransaction(t, t.define(typed.Handle, name, handle, options), single(handle))
}

// HandleSQL is [Topic.Handle] with a *sql.Tx, for GORM, sqlc and other libraries on database/sql. Its
// connection comes from the worker's pool. Unlike with pgx, a call of tx.Commit commits at once. The message
// then cannot be handled again, and a later error fails it at once.
func (t *Topic[T]) HandleSQL(name string, handle func(ctx context.Context, tx *sql.Tx, m Received[T]) error, options ...HandlerOptions) Handler {
	return inTransaction(t, t.define(typed.HandleSQL, name, handle, options), single(handle))
}

// HandleWithoutTx returns a Handler that runs without a transaction, for side effects such as email or
// HTTP requests. handle runs at least once for each message, and holds no database connection. The
// inbox records its success, so a replay does not repeat the call, but a crash can. After a timeout,
// later messages with the same key still wait for handle to return, and a nil result still counts as
// success.
func (t *Topic[T]) HandleWithoutTx(name string, handle func(ctx context.Context, m Received[T]) error, options ...HandlerOptions) Handler {
	d := t.define(typed.HandleWithoutTx, name, handle, options)
	if handle != nil {
		d.Func = t.decoding(func(ctx context.Context, _ any, ms []Received[T]) error { return handle(ctx, ms[0]) })
	}
	return Handler{typed.Seal(d)}
}

// HandleBatch is like [Topic.Handle], but handles many messages in one transaction. ms is never empty,
// and has the messages of each key in order. No message waits for a batch to fill. A batch that fails
// is split, and an error counts against a message only when that message was alone in its batch.
func (t *Topic[T]) HandleBatch(name string, handle func(ctx context.Context, tx pgx.Tx, ms []Received[T]) error, options ...HandlerOptions) Handler {
	return inTransaction(t, t.define(typed.HandleBatch, name, handle, options), handle)
}

// HandleBatchSQL is [Topic.HandleBatch] with the *sql.Tx of [Topic.HandleSQL].
func (t *Topic[T]) HandleBatchSQL(name string, handle func(ctx context.Context, tx *sql.Tx, ms []Received[T]) error, options ...HandlerOptions) Handler {
	return inTransaction(t, t.define(typed.HandleBatchSQL, name, handle, options), handle)
}

// Publish returns a Handler that sends the whole topic to a broker, with all its event types and without
// decoding. The packages under broker/ have the publishers.
func (t *Topic[T]) Publish(name string, to outbox.Publisher, options ...HandlerOptions) Handler {
	d := t.define(typed.Publish, name, nil, options)
	d.Publisher = to
	return Handler{typed.Seal(d)}
}

// Route returns a Handler for an arbitrary [relay.Route], such as one with topic patterns, or one
// whose publisher comes from [inbox.Inbox.Publisher].
func Route(route relay.Route) Handler {
	return Handler{typed.Seal(typed.Definition{Kind: typed.Route, Name: route.Name, Route: route})}
}

// From returns a Handler that gets its messages from a broker instead of the outbox. This applies to
// all handlers with its name. The inbox ignores duplicates. The broker and the consumer decide about
// retries, order and concurrency, so the only options are Timeout and InboxRetention. A batch has one
// message.
func (h Handler) From(consumer inbox.Consumer) Handler {
	d, _ := typed.Open(h)
	d.FromBroker, d.Consumer = true, consumer
	return Handler{typed.Seal(d)}
}

// Ignoring returns a Handler that ignores these event types of its topic, unless its name has a function for them. "*" stands
// for all other types, and "" for messages without a type. An ignored message counts as sent. The inbox does not record it,
// so a replay reaches a function that is added later.
//
// [NewWorker] refuses a handler that neither takes nor ignores a type that another one takes. A message of any other type
// waits for a worker with a function, and so does its key. It begins to spend its attempts once both it and the worker are
// an hour old.
func (h Handler) Ignoring(eventTypes ...string) Handler {
	d, _ := typed.Open(h)
	d.Ignored = slices.Concat(d.Ignored, eventTypes)
	return Handler{typed.Seal(d)}
}

// Run is the payload of the messages that [Handler.Cron] enqueues.
type Run struct {
	// At is the time of the schedule, in UTC. The message may be handled later.
	At time.Time `json:"at"`
}

// Cron returns a Handler whose worker enqueues a [Run] on its topic at each time of an expression, such as "0 3 * * *" or
// "@daily". timeZone is a name such as "Europe/Berlin", or empty for UTC. Each time gets one message, however many workers there
// are. After an absence, only the newest time does. A topic has one schedule, and all of its handlers get the runs.
//
// Runs do not overlap. One that fails does not block the later ones, and one that has not begun expires when there is a newer one.
func (h Handler) Cron(expression, timeZone string) Handler {
	d, _ := typed.Open(h)
	d.Schedules = append(slices.Clip(d.Schedules), relay.Schedule{Cron: expression, TimeZone: timeZone})
	return Handler{typed.Seal(d)}
}

func (t *Topic[T]) define(kind typed.Kind, name string, handle any, options []HandlerOptions) typed.Definition {
	d := typed.Definition{Kind: kind, Name: name, Topic: t.shared, Type: t.event.Type, Source: sourceOf(handle)}
	d.Decode = func(m outbox.Message) error {
		_, err := t.Decode(m)
		return err
	}
	for _, o := range options {
		d.Options = append(d.Options, typed.Options(o))
	}
	return d
}

// inTransaction completes a definition with its function, which may be nil.
func inTransaction[T, Tx any](t *Topic[T], d typed.Definition, handle func(context.Context, Tx, []Received[T]) error) Handler {
	if handle != nil {
		d.Func = t.decoding(func(ctx context.Context, tx any, ms []Received[T]) error { return handle(ctx, tx.(Tx), ms) })
	}
	return Handler{typed.Seal(d)}
}

// single returns a function for batches of one message, or nil for nil.
func single[T, Tx any](handle func(context.Context, Tx, Received[T]) error) func(context.Context, Tx, []Received[T]) error {
	if handle == nil {
		return nil
	}
	return func(ctx context.Context, tx Tx, ms []Received[T]) error { return handle(ctx, tx, ms[0]) }
}

// decoding returns a function that decodes all its messages and then calls handle.
func (t *Topic[T]) decoding(handle func(context.Context, any, []Received[T]) error) typed.Func {
	return func(ctx context.Context, tx any, deliveries []typed.Delivery) error {
		received := make([]Received[T], len(deliveries))
		for i, d := range deliveries {
			data, err := t.Decode(d.Message)
			if err != nil {
				return err
			}
			received[i] = Received[T]{
				Data:        data,
				ID:          d.Message.ID,
				Topic:       d.Message.Topic,
				Key:         d.Message.Key,
				Type:        d.Message.Type,
				Headers:     maps.Clone(d.Message.Headers),
				Attempt:     d.Attempt.Number,
				LastAttempt: d.Attempt.Last,
				EnqueuedAt:  d.Attempt.EnqueuedAt,
			}
			if failure := d.Attempt.Failure; failure != nil {
				received[i].Failure = &Failure{State: failure.State, Error: failure.Error}
			}
		}
		return handle(ctx, tx, received)
	}
}

// Permanent marks err as permanent. When a handler returns it, the message fails immediately,
// without retries. The result is an error even if err is nil.
func Permanent(err error) error { return outbox.Permanent(err) }

// Snooze returns an error that postpones a message. When a handler returns it, the message is delivered
// again after delay, which is at least 100 ms. A snooze uses no attempt, and only messages with the
// same key wait. reason may be nil.
func Snooze(delay time.Duration, reason error) error { return outbox.Snooze(delay, reason) }

// Unavailable marks err as an outage of a service that the handler depends on. When a handler returns
// it, all of that handler's messages wait, without using attempts, until one succeeds again. The result is
// an error even if err is nil.
func Unavailable(err error) error { return outbox.Unavailable(err) }
