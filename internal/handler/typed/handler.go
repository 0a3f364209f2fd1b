package typed

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/handler/sideeffect"
	"github.com/postrider/postrider/internal/postgres/pginbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// handler is a group with its database.
type handler struct {
	*group
	settings Settings
	store    pgstore.Inbox
	records  *sideeffect.Records // of store
}

func (h handler) route() relay.Route {
	o := h.options
	route := relay.Route{
		Name:           h.name,
		Topics:         h.topics,
		Start:          o.Start,
		Continue:       o.Continue,
		Order:          o.Order,
		OnFailure:      o.OnFailure,
		TenantHeader:   o.TenantHeader,
		InboxRetention: o.InboxRetention,
		Rate:           o.Rate,
		TotalRate:      o.TotalRate,
		Concurrency:    o.Concurrency,
		Retry: relay.RetryPolicy{
			MaxAttempts: o.MaxAttempts,
			Initial:     o.RetryInitial,
			Factor:      o.RetryFactor,
			Max:         o.RetryMax,
			Jitter:      o.RetryJitter,
		},
	}
	switch {
	case h.kind == Publish:
		route.Publisher, route.PublishTimeout = h.publisher, o.Timeout
	case h.kind == HandleWithoutTx:
		route.Publisher = h.callPublisher()
	case h.kind.takesBatches() && h.consumer == nil:
		route.Publisher = h.batchPublisher()
	default:
		route.Publisher = h.describe(h.inbox().publisher(h.handleOne, h.middleware(h.waiveDefault, h.timeout)...))
	}
	return route
}

// consume takes messages from the broker. A broker hands them over one by one, so a batch has one message.
func (h handler) consume(ctx context.Context) error {
	if h.kind == HandleWithoutTx {
		return h.callInbox().Consume(ctx, h.consumer, h.call, h.consumerMiddleware()...)
	}
	return h.inbox().consume(ctx, h.consumer, h.handleOne, h.consumerMiddleware(h.timeout)...)
}

func (h handler) inbox() txInbox {
	if h.kind.TakesSQL() {
		return txInboxOf[*sql.Tx]{inbox.New(sqlStore{h.store}, h.name, h.inboxOptions())}
	}
	return txInboxOf[pgx.Tx]{inbox.New(h.store, h.name, h.inboxOptions())}
}

func (h handler) inboxOptions() inbox.Options {
	return inbox.Options{Keep: max(h.options.InboxRetention, 0), Logger: h.settings.Logger}
}

// middleware returns what surrounds the inbox for one message, from the outside in.
func (h handler) middleware(inner ...inbox.Middleware) []inbox.Middleware {
	return slices.Concat(h.settings.Middleware, inner)
}

// consumerMiddleware is middleware for a handler behind a broker.
func (h handler) consumerMiddleware(inner ...inbox.Middleware) []inbox.Middleware {
	return append([]inbox.Middleware{h.onlyTaken}, h.middleware(inner...)...)
}

// onlyTaken keeps other messages from the inbox. So a replay reaches a function that is added later.
func (h handler) onlyTaken(next inbox.Handler) inbox.Handler {
	return func(ctx context.Context, m outbox.Message) error {
		switch event := contract.EventOf(&m); {
		case h.events.Takes(event):
			return next(ctx, m)
		case h.events.Ignores(event):
			return nil
		case !slices.Contains(h.topics, event.Topic):
			return fmt.Errorf("handler %q has no function for topic %q: add one, or keep that topic out of its queue", h.name, event.Topic)
		default:
			return h.events.NoFunction(event)
		}
	}
}

// timeout applies the option Timeout. Without it, the publisher of package inbox has the default.
func (h handler) timeout(next inbox.Handler) inbox.Handler {
	if h.options.Timeout == 0 {
		return next
	}
	return inbox.Timeout(h.options.Timeout)(next)
}

// waiveDefault turns the default timeout off if the handler has its own. So it does for the handler of a broker,
// which has a publisher only in a test.
func (h handler) waiveDefault(next inbox.Handler) inbox.Handler {
	if h.options.Timeout == 0 && h.consumer == nil {
		return next
	}
	return inbox.Timeout(inbox.NoTimeout)(next)
}

func (h handler) handleOne(ctx context.Context, tx any, m outbox.Message) error {
	delivery := Delivery{Message: m}
	if h.consumer == nil { // so that a test without the broker sees what production sees
		delivery.Attempt = contract.AttemptOf(ctx, 0)
	}
	return h.dispatch(ctx, tx, []Delivery{delivery})
}

// dispatch calls each function with consecutive messages of its event.
func (h handler) dispatch(ctx context.Context, tx any, deliveries []Delivery) error {
	for len(deliveries) > 0 {
		event := contract.EventOf(&deliveries[0].Message)
		n := 1
		for n < len(deliveries) && contract.EventOf(&deliveries[n].Message) == event {
			n++
		}
		function := h.funcs[event]
		if failure := deliveries[0].Attempt.Failure; failure != nil {
			failure.Reach()
			function = h.giveUps[event]
		}
		if function == nil { // a middleware has changed the message
			return h.events.NoFunction(event)
		}
		if err := function(ctx, tx, deliveries[:n]); err != nil {
			return err
		}
		deliveries = deliveries[n:]
	}
	return nil
}

// described is a publisher of package inbox with another description for the relay. It gets only the messages that the
// handler takes.
type described struct {
	inner   outbox.Publisher
	inbox   contract.Inbox
	publish func(context.Context, []outbox.Message) error // one message, or one batch
}

var _ contract.HandlerPublisher = (*described)(nil)

func (h handler) describe(p outbox.Publisher) *described {
	d := &described{inner: p, inbox: p.(contract.HandlerPublisher).Inbox()}
	d.publish = func(ctx context.Context, msgs []outbox.Message) error { return p.Publish(ctx, msgs)[0].Err }
	d.inbox.Store = h.store
	d.inbox.Events = &h.events
	if len(h.giveUps) > 0 {
		d.inbox.GivesUp = func(event contract.Event) bool { return h.giveUps[event] != nil }
	}
	table := h.store.Schema.Table("inbox")
	d.inbox.Renamable = &contract.Renamable{
		Use: d.inbox.SetName,
		HasRecords: func(ctx context.Context, consumer string) (bool, error) {
			return pginbox.HasRecords(ctx, h.store.DB, table, consumer)
		},
		Handled: func(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
			return pginbox.Handled(ctx, h.store.DB, table, consumer, ids)
		},
	}
	return d
}

func (d *described) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	return d.inbox.Events.Publish(ctx, msgs, d.publish)
}

func (d *described) Unwrap() outbox.Publisher { return d.inner }

func (d *described) Inbox() contract.Inbox { return d.inbox }

// txInbox is an inbox with either type of transaction.
type txInbox interface {
	publisher(run effect, around ...inbox.Middleware) outbox.Publisher
	consume(ctx context.Context, from inbox.Consumer, run effect, around ...inbox.Middleware) error
}

type effect func(ctx context.Context, tx any, m outbox.Message) error

type txInboxOf[Tx any] struct {
	inbox *inbox.Inbox[Tx]
}

func (i txInboxOf[Tx]) publisher(run effect, around ...inbox.Middleware) outbox.Publisher {
	return i.inbox.Publisher(func(ctx context.Context, tx Tx, m outbox.Message) error { return run(ctx, tx, m) }, around...)
}

func (i txInboxOf[Tx]) consume(ctx context.Context, from inbox.Consumer, run effect, around ...inbox.Middleware) error {
	return i.inbox.Consume(ctx, from, func(ctx context.Context, tx Tx, m outbox.Message) error { return run(ctx, tx, m) }, around...)
}

// sqlStore runs transactions of database/sql on the pool of an Inbox, whose DB must be a *pgxpool.Pool.
// All handlers of that pool share one limit, whichever transaction they take.
type sqlStore struct {
	pgstore.Inbox
}

// InTx opens a *sql.DB for each transaction. That costs little, because the pool has the connections, and
// leaves nothing to close when a worker or test ends.
func (s sqlStore) InTx(ctx context.Context, fn func(*sql.Tx) error) error {
	db := stdlib.OpenDBFromPool(s.DB.(*pgxpool.Pool))
	defer db.Close()
	return pgstore.SQLInbox{DB: db, Schema: s.Schema}.InTx(ctx, fn)
}

func (s sqlStore) Record(ctx context.Context, tx *sql.Tx, consumer string, id uuid.UUID) (first bool, err error) {
	return pgstore.SQLInbox{Schema: s.Schema}.Record(ctx, tx, consumer, id)
}

// noTransaction is a store that takes no connection and records nothing. With it, package inbox logs and
// classifies the handler's errors and deletes its old records, but reserves nothing and abandons no call.
type noTransaction struct {
	inbox.Forgetter
}

func (noTransaction) InTx(_ context.Context, fn func(struct{}) error) error { return fn(struct{}{}) }

func (noTransaction) Record(context.Context, struct{}, string, uuid.UUID) (first bool, err error) {
	return true, nil
}

func (h handler) callInbox() *inbox.Inbox[struct{}] {
	return inbox.New(noTransaction{h.store}, h.name, h.inboxOptions())
}

func (h handler) callPublisher() outbox.Publisher {
	var consumer atomic.Pointer[string] // the abandoned calls of an earlier run may still read it
	consumer.Store(&h.name)
	call := func(ctx context.Context, _ struct{}, m outbox.Message) error {
		return h.callOnce(ctx, *consumer.Load(), m)
	}
	p := h.describe(h.callInbox().Publisher(call, h.middleware(h.waiveDefault)...))
	p.inbox.Recorded = func(ctx context.Context, id uuid.UUID) (bool, error) {
		return h.records.Known(ctx, *consumer.Load(), id)
	}
	p.inbox.Renamable.Use = func(name string) {
		p.inbox.SetName(name)
		consumer.Store(&name)
	}
	return p
}

func (h handler) call(ctx context.Context, _ struct{}, m outbox.Message) error {
	return h.callOnce(ctx, h.name, m)
}

// callOnce runs the function between the check of the inbox and the record. Only the function has the option Timeout.
func (h handler) callOnce(ctx context.Context, consumer string, m outbox.Message) error {
	function := h.timeout(func(ctx context.Context, m outbox.Message) error { return h.handleOne(ctx, nil, m) })
	log := h.settings.Logger.With("consumer", h.name)
	return h.records.Run(ctx, consumer, m.ID, log, func() error {
		if h.options.Timeout > 0 {
			contract.ProgressOf(ctx).SetDeadline(time.Now().Add(h.options.Timeout))
		}
		return function(ctx, m)
	})
}
