package postrider

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/typed"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/pgstore"
)

// Topic is a typed handle for the messages of one topic and one event type. Their payload is a T,
// encoded with encoding/json. If T has the method Validate() error, that method checks each payload
// before it is enqueued and before it is handled. A Validate with another signature makes the
// declaration panic. A Topic is safe for concurrent use.
type Topic[T any] struct {
	shared  *typed.Topic
	event   contract.Event
	headers func(ctx context.Context, headers map[string]string)
}

// TopicOptions are the optional settings of a topic. Its events have the same Schema and Headers.
type TopicOptions struct {
	// Type is the event type of the topic's own messages, such as "order.created". The default is none.
	Type string
	// Schema is the PostgreSQL schema of the tables. The default is "postrider".
	Schema string
	// Headers adds headers from the context to each enqueued message, as tracing.Headers does.
	Headers func(ctx context.Context, headers map[string]string)
}

// NewTopic declares a topic, usually in a package-level variable. It accepts at most one
// TopicOptions, and panics if the declaration is invalid.
func NewTopic[T any](name string, options ...TopicOptions) *Topic[T] {
	o, err := atMostOne(options)
	if strings.Contains(name, "*") {
		err = errors.Join(err, errors.New("the name contains *, which routes read as a pattern"))
	}
	shared := &typed.Topic{Name: name, Schema: pgstore.Schema(o.Schema)}
	if err := errors.Join(err, shared.Schema.Validate()); err != nil {
		panic(fmt.Errorf("postrider: topic %q: %w", name, err))
	}
	return declare[T](shared, o.Type, o.Headers)
}

// NewEvent declares another event type of a topic, with its own payload:
//
//	var Refunds = postrider.NewEvent[Refund](Orders, "order.refunded")
//
// Each handler of the topic needs a function for the type, or must ignore it with [Handler.Ignoring].
// NewEvent panics if the declaration is invalid.
func NewEvent[T, Other any](topic *Topic[Other], eventType string) *Topic[T] {
	return declare[T](topic.shared, eventType, topic.headers)
}

func declare[T any](shared *typed.Topic, eventType string, headers func(context.Context, map[string]string)) *Topic[T] {
	event := contract.Event{Topic: shared.Name, Type: eventType}
	sample := outbox.Message{Topic: event.Topic, Type: event.Type}
	if err := errors.Join(sample.Validate(), typed.CheckPayloadType[T](), typed.CheckValidate[T]()); err != nil {
		panic(fmt.Errorf("postrider: %s: %w", event, err))
	}
	return &Topic[T]{shared: shared, event: event, headers: headers}
}

// EnqueueOptions are the optional fields of a message.
type EnqueueOptions struct {
	// ID lets handlers recognize a message that is enqueued twice. The default is a new one.
	// uuid.NewSHA1 derives one from a business ID. Messages that differ must have different IDs, also across topics.
	ID uuid.UUID
	// NotBefore delays the message until this time, by the database's clock. The default is no delay.
	NotBefore time.Time
	// Expires is the time after which no attempt begins, by the database's clock. The default is never.
	Expires time.Time
	// Headers travel with the message.
	Headers map[string]string
}

var errNilTx = errors.New("the transaction is nil: begin one, and pass it")

// Enqueue writes a message in tx. It is sent if and only if tx commits. Messages with the same key keep
// their order, and those with an empty key are unordered. Enqueue accepts at most one EnqueueOptions.
//
// If the message is invalid, nothing is written, tx stays usable, and the error names the field. After
// a database error, roll tx back.
func (t *Topic[T]) Enqueue(ctx context.Context, tx pgx.Tx, key string, data T, options ...EnqueueOptions) error {
	m, err := t.Encode(key, data, options...)
	if err != nil {
		return err
	}
	return enqueue(ctx, t, pgstore.Pgx{Schema: t.shared.Schema}, tx, m)
}

// EnqueueSQL is Enqueue for a *sql.Tx, and for the transactions of libraries such as sqlx and bun. It needs
// PostgreSQL. On another database, pass the result of Encode to an [outbox.Writer].
func (t *Topic[T]) EnqueueSQL(ctx context.Context, tx outbox.SQLTx, key string, data T, options ...EnqueueOptions) error {
	m, err := t.Encode(key, data, options...)
	if err != nil {
		return err
	}
	return enqueue(ctx, t, pgstore.AnySQL{Schema: t.shared.Schema}, tx, m)
}

// enqueue writes encoded messages of the topic.
func enqueue[T, Tx any](ctx context.Context, t *Topic[T], store outbox.Inserter[Tx], tx Tx, messages ...outbox.Message) error {
	if isNil(tx) {
		return t.wrap(errNilTx)
	}
	return t.wrap(outbox.NewWriter(store).WithHeaders(t.headers).Enqueue(ctx, tx, messages...))
}

// Encode validates data and returns it as a message for an [outbox.Writer]. Use a Writer to enqueue
// to several topics in one round trip, for large payloads, or on other databases. Encode does not apply
// TopicOptions.Headers.
func (t *Topic[T]) Encode(key string, data T, options ...EnqueueOptions) (outbox.Message, error) {
	o, err := atMostOne(options)
	if err != nil {
		return outbox.Message{}, t.wrap(err)
	}
	body, err := typed.EncodePayload(data)
	if err != nil {
		return outbox.Message{}, t.wrap(err)
	}
	return outbox.Message{
		ID:          o.ID,
		Topic:       t.event.Topic,
		Key:         key,
		Type:        t.event.Type,
		Payload:     body,
		ContentType: outbox.DefaultContentType,
		Headers:     o.Headers,
		NotBefore:   o.NotBefore,
		Expires:     o.Expires,
	}, nil
}

// Decode validates a message and returns its payload, for use in a handler of package inbox. It ignores
// unknown fields, and rejects a message of another topic or type. Of a structured CloudEvent it decodes
// the data, unless T is a type for the whole event, with the field specversion or data. It rejects the event if
// T could be either, as a map could.
func (t *Topic[T]) Decode(m outbox.Message) (T, error) {
	var zero T
	if event := contract.EventOf(&m); event != t.event {
		return zero, t.wrap(fmt.Errorf("cannot decode a message of %s: choose the event by the message's Topic and Type", event))
	}
	payload, err := typed.PartFor[T](m.ContentType, m.Payload)
	if err != nil {
		return zero, t.wrap(err)
	}
	data, err := typed.DecodePayload[T](payload)
	return data, t.wrap(err)
}

// wrap names the topic in an error, which may be nil.
func (t *Topic[T]) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", t.event, err)
}

func atMostOne[O any](options []O) (O, error) {
	var zero O
	switch len(options) {
	case 0:
		return zero, nil
	case 1:
		return options[0], nil
	}
	return zero, fmt.Errorf("%d values of %T: combine them into one", len(options), zero)
}

// isNil also recognizes a nil pointer in an interface.
func isNil(value any) bool {
	v := reflect.ValueOf(value)
	return !v.IsValid() || (v.Kind() == reflect.Pointer && v.IsNil())
}
