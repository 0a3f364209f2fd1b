// Package typed turns the handlers of typed topics into routes and consumers. The root package defines
// and runs them. outboxtest runs them too, without importing the root package.
package typed

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"sync"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Topic is what a topic shares with its events. It is safe for concurrent use.
type Topic struct {
	Name   string
	Schema pgstore.Schema

	mu    sync.Mutex
	types map[string]reflect.Type // the payload of each event type
}

// Declare adds an event type. It returns false if the topic has it already, with another payload.
func (t *Topic) Declare(eventType string, payload reflect.Type) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if known, ok := t.types[eventType]; ok {
		return known == payload
	}
	if t.types == nil {
		t.types = map[string]reflect.Type{}
	}
	t.types[eventType] = payload
	return true
}

func (t *Topic) declared() map[string]reflect.Type {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.types)
}

// Event names the messages of one type in one topic.
type Event struct {
	Topic, Type string
}

// EventOf returns the event of a message.
func EventOf(m outbox.Message) Event { return Event{m.Topic, m.Type} }

func (e Event) String() string {
	if e.Type == "" {
		return fmt.Sprintf("topic %q", e.Topic)
	}
	return fmt.Sprintf("topic %q, type %q", e.Topic, e.Type)
}

// Kind is the name of the function that made a Definition.
type Kind string

// The kinds of a Definition.
const (
	Handle          Kind = "Handle"
	HandleBatch     Kind = "HandleBatch"
	HandleSQL       Kind = "HandleSQL"
	HandleBatchSQL  Kind = "HandleBatchSQL"
	HandleWithoutTx Kind = "HandleWithoutTx"
	Publish         Kind = "Publish"
	Route           Kind = "Route"
)

func (k Kind) takesBatches() bool { return k == HandleBatch || k == HandleBatchSQL }

// TakesSQL reports whether the transaction is a *sql.Tx. Such a handler needs a *pgxpool.Pool.
func (k Kind) TakesSQL() bool { return k == HandleSQL || k == HandleBatchSQL }

// Delivery is a message with its attempt.
type Delivery struct {
	Message outbox.Message
	Attempt contract.Attempt
}

// Func decodes messages of one event, and passes them to the user's function. Only a batch has
// more than one. tx is a pgx.Tx, a *sql.Tx or nil, as the Kind says.
type Func func(ctx context.Context, tx any, deliveries []Delivery) error

// Options has the fields of postrider.HandlerOptions.
type Options struct {
	MaxAttempts    int
	RetryInitial   time.Duration
	RetryFactor    float64
	RetryMax       time.Duration
	RetryJitter    float64
	Timeout        time.Duration
	Concurrency    int
	BatchSize      int
	Rate           float64
	TotalRate      float64
	Order          relay.Order
	OnFailure      relay.OnFailure
	Start          relay.Start
	Continue       string
	TenantHeader   string
	InboxRetention time.Duration
}

// Definition is the content of a postrider.Handler.
type Definition struct {
	Kind    Kind
	Name    string
	Topic   *Topic // nil for a Route
	Type    string
	Options []Options

	Publisher outbox.Publisher // of a Publish
	Route     relay.Route      // of a Route
	Func      Func             // of all other kinds

	FromBroker bool
	Consumer   inbox.Consumer
}

// Sealed holds a Definition. A public type that embeds it gains no exported name.
type Sealed struct {
	definition Definition
}

// Seal returns the value that Open reads.
func Seal(d Definition) Sealed { return Sealed{d} }

type opener interface{ open() Definition }

func (s Sealed) open() Definition { return s.definition }

// Open returns the Definition of a value that embeds Sealed.
func Open(handler any) (Definition, bool) {
	sealed, ok := handler.(opener)
	if !ok {
		return Definition{}, false
	}
	return sealed.open(), true
}
