package inbox

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/postrider/postrider/outbox"
)

// Options are the optional settings of an Inbox.
type Options struct {
	// Keep is how long the inbox remembers which messages were handled; see Forgetter.Forget. The
	// default is 0: forever. It needs a store that implements Forgetter, as the stores for
	// PostgreSQL, MySQL and SQLite do.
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
}

// New returns the Inbox of the consumer with this name, such as "billing". All processes that
// consume from the same queue must use the same name and the same store. Consumers with
// different effects need different names.
func New[Tx any](store Store[Tx], name string, o Options) *Inbox[Tx] {
	return &Inbox[Tx]{store, name, o}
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
	return Forgetting{Store: store, Name: i.name, Keep: i.options.Keep, Logger: i.options.Logger}, nil
}
