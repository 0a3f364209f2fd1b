package inbox

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// Reserver is an optional interface of a Store whose connections a relay may need too. The stores
// for PostgreSQL, MySQL and SQLite implement it.
type Reserver interface {
	// Reserve waits until one more handler may run and still leave a connection for others.
	// Inbox.Publisher calls it before each message, and calls release once afterwards. Reserve
	// returns an error if ctx ends first.
	Reserve(ctx context.Context) (release func(), err error)
}

// Publisher returns the publisher of a route that needs no broker. The relay then runs effect in
// its own process, once for each message. A message is sent when its transaction has committed.
// effect and the middleware are those of Consume, so the handler can move behind a broker later.
//
// Give each handler its own route and its own Inbox. Route.Concurrency is how many messages it
// handles at the same time; a Reserver may allow fewer. The messages of a key come one after the other.
//
// An error or a panic rolls the transaction back and spends one of the route's attempts. An
// outbox.Permanent error fails the message at once. After an outbox.Unavailable error, and while
// the store is unavailable, the route waits and spends no attempt. If another process still runs
// its handler for a message on PostgreSQL, only that message's key waits, and spends no attempt.
// The same holds after outbox.Snooze.
//
// effect has no time limit, unless you add Timeout. Its context ends if the relay loses its lease,
// and half a lease after a stop, a pause or a handover of the shard began. relay.Config.Drain extends that.
//
// With Options.Keep the relay deletes old records, and Keep is the default of Route.InboxRetention.
// relay.New reports wrong options.
func (i *Inbox[Tx]) Publisher(effect func(ctx context.Context, tx Tx, m outbox.Message) error, around ...Middleware) outbox.Publisher {
	p := &publisher{
		handle: Recover(Chain(Once(impatient[Tx]{i.store}, i.name, effect), around...)),
		inbox:  contract.Inbox{Name: i.name, Store: i.store},
		log:    cmp.Or(i.options.Logger, slog.Default()),
	}
	if reserver, ok := i.store.(Reserver); ok {
		p.inbox.Reserve = reserver.Reserve
	}
	if limiter, ok := i.store.(contract.PoolLimiter); ok {
		p.inbox.Pool = func() (pool contract.HandlerPool) {
			pool.ID, pool.Connections, pool.Handlers = limiter.PoolLimit()
			return pool
		}
	}
	forgetting, err := i.forgetting()
	if p.inbox.Err = err; forgetting.Keep > 0 {
		p.inbox.Keep, p.inbox.Forget, p.inbox.ForgetOnce = forgetting.Keep, forgetting.forget, forgetting.forgetOnce
	}
	return p
}

// impatient is a store that does not wait for another transaction's record. That transaction may
// belong to a frozen process, and a few such waits would take the connections of all handlers.
type impatient[Tx any] struct{ Store[Tx] }

func (s impatient[Tx]) Record(ctx context.Context, tx Tx, consumer string, id uuid.UUID) (bool, error) {
	first, err := s.Store.Record(contract.WithNoWait(ctx), tx, consumer, id)
	if errors.Is(err, contract.ErrRecordHeld) {
		err = outbox.Unsent(outbox.Ambiguous(err)) // delays only its key, and spends no attempt
	}
	return first, err
}

// publisher runs a handler in place of sending to a broker.
type publisher struct {
	handle Handler
	inbox  contract.Inbox
	log    *slog.Logger
}

var _ contract.HandlerPublisher = (*publisher)(nil)

// Inbox implements contract.HandlerPublisher.
func (p *publisher) Inbox() contract.Inbox { return p.inbox }

// CallLimits implements outbox.CallLimiter.
func (p *publisher) CallLimits(concurrency int) (calls int, timeout time.Duration) {
	return concurrency, 0
}

// Endpoint implements outbox.Endpointer.
func (p *publisher) Endpoint() outbox.Endpoint {
	return outbox.Endpoint{System: "postrider", Destination: p.inbox.Name}
}

// Publish handles the messages one after the other. A relay gives it one in each call.
func (p *publisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	results := make([]outbox.Result, len(msgs))
	for i, m := range msgs {
		results[i].Err = p.publish(ctx, m)
	}
	return results
}

func (p *publisher) publish(ctx context.Context, m outbox.Message) error {
	if p.inbox.Err != nil {
		return outbox.Unsent(outbox.Refused(p.inbox.Err))
	}
	if p.inbox.Reserve != nil && !contract.HasReservation(ctx) {
		release, err := p.inbox.Reserve(ctx)
		if err != nil {
			return outbox.Unsent(outbox.Unavailable(fmt.Errorf("inbox: wait for a connection: %w", err)))
		}
		defer release()
	}
	err := p.handle(contract.WithHandler(ctx), asConsumed(m))
	if panicked, ok := errors.AsType[*PanicError](err); ok {
		p.log.ErrorContext(ctx, "handler panicked", "consumer", p.inbox.Name, "message_id", m.ID, "error", err, "stack", string(panicked.Stack))
	}
	if errors.Is(err, contract.ErrRecordHeld) {
		p.log.WarnContext(ctx, "a message and its key wait", "consumer", p.inbox.Name, "message_id", m.ID, "error", err)
	}
	switch _, classified := errors.AsType[*outbox.Error](err); {
	case err == nil || classified:
		return err
	case ctx.Err() != nil: // the relay has ended the call, and knows why
		return outbox.Unavailable(err)
	default: // also the end of a context of the handler's own, as behind a broker
		return outbox.Retryable(err)
	}
}

// asConsumed returns a message as a consumer gets it from a broker. The handler may change it
// without changing the next attempt, and cannot come to depend on times that no broker carries.
func asConsumed(m outbox.Message) outbox.Message {
	m.Payload, m.Headers = bytes.Clone(m.Payload), maps.Clone(m.Headers)
	m.CreatedAt, m.NotBefore, m.Expires = time.Time{}, time.Time{}, time.Time{}
	return m
}
