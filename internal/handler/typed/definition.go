// Package typed turns the handlers of typed topics into routes and consumers. The root package defines
// and runs them. outboxtest runs them too, without importing the root package.
package typed

import (
	"context"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// Topic is what a topic shares with its events.
type Topic struct {
	Name   string
	Schema pgstore.Schema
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

// giveUp returns the name of the function that makes the give-up function for a handler of this kind.
func (k Kind) giveUp() string {
	switch {
	case k == HandleWithoutTx:
		return "GiveUpWithoutTx"
	case k.TakesSQL():
		return "GiveUpSQL"
	}
	return "GiveUp"
}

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
	Ignored []string // types of its topic
	Source  string   // where the user's function is written; empty without one

	Schedules []relay.Schedule // without their topic, type and route
	// Decode returns why a message does not fit the payload's type, or nil. It is nil for a Route.
	Decode func(outbox.Message) error

	// IsGiveUp means that Func is the give-up function of another Definition. Kind says which transaction it takes.
	IsGiveUp bool

	Publisher outbox.Publisher // of a Publish
	Route     relay.Route      // of a Route
	Func      Func             // of all other kinds

	FromBroker bool
	Consumer   inbox.Consumer
}

func (d Definition) event() contract.Event { return contract.Event{Topic: d.Topic.Name, Type: d.Type} }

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
