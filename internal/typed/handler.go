package typed

import (
	"context"
	"database/sql"
	"slices"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/pginbox"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/pgstore"
)

// handler is a group with its database.
type handler struct {
	*group
	settings Settings
	store    pgstore.Inbox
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
		route.Publisher = h.describe(h.inbox().publisher(h.handleOne, h.middleware(h.timeout)...))
	}
	return route
}

// consume takes messages from the broker. A broker hands them over one by one, so a batch has one message.
func (h handler) consume(ctx context.Context) error {
	if h.kind == HandleWithoutTx {
		return h.callInbox().Consume(ctx, h.consumer, h.call, h.middleware()...)
	}
	return h.inbox().consume(ctx, h.consumer, h.handleOne, h.middleware(h.timeout)...)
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
	return slices.Concat([]inbox.Middleware{h.skip}, h.settings.Middleware, inner)
}

// skip leaves no inbox record, so a replay reaches a function that is added later.
func (h handler) skip(next inbox.Handler) inbox.Handler {
	return func(ctx context.Context, m outbox.Message) error {
		if h.skips(m) {
			return nil
		}
		return next(ctx, m)
	}
}

func (h handler) timeout(next inbox.Handler) inbox.Handler {
	if h.options.Timeout == 0 {
		return next
	}
	return inbox.Timeout(h.options.Timeout)(next)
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
		event := EventOf(deliveries[0].Message)
		n := 1
		for n < len(deliveries) && EventOf(deliveries[n].Message) == event {
			n++
		}
		function := h.funcs[event]
		if function == nil {
			return h.undeclared(event)
		}
		if err := function(ctx, tx, deliveries[:n]); err != nil {
			return err
		}
		deliveries = deliveries[n:]
	}
	return nil
}

// described is a publisher of package inbox with another description for the relay.
type described struct {
	outbox.Publisher
	inbox contract.Inbox
}

var _ contract.HandlerPublisher = (*described)(nil)

func (h handler) describe(p outbox.Publisher) *described {
	d := &described{p, p.(contract.HandlerPublisher).Inbox()}
	d.inbox.Store = h.store
	d.inbox.Handled = func(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
		return pginbox.Handled(ctx, h.store, consumer, ids)
	}
	return d
}

func (d *described) Unwrap() outbox.Publisher { return d.Publisher }

func (d *described) Inbox() contract.Inbox { return d.inbox }
