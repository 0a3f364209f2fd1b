package typed

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// batchRunner is the publisher of package inbox.
type batchRunner interface {
	PublishBatch(ctx context.Context, msgs []outbox.Message, batch *contract.Batch) error
}

// batch is the messages of a call that the handler takes, each ID once.
type batch struct {
	records    contract.Batch
	messages   []outbox.Message
	deliveries []Delivery
}

type batchKey struct{}

// batchPublisher handles all messages of a Publish call in one transaction. It leaves out Settings.Middleware, which may
// change or drop the one message that it sees.
func (h handler) batchPublisher() outbox.Publisher {
	var around []inbox.Middleware
	for _, middleware := range h.settings.BatchMiddleware {
		around = append(around, aroundBatch(middleware))
	}
	inner := h.inbox().publisher(h.handleBatch, append(around, h.timeout)...)
	p := h.describe(inner)
	p.inbox.BatchSize = cmp.Or(h.options.BatchSize, contract.DefaultBatchSize)
	p.publish = func(ctx context.Context, msgs []outbox.Message) error {
		return publishBatch(ctx, inner.(batchRunner), msgs)
	}
	return p
}

func publishBatch(ctx context.Context, runner batchRunner, msgs []outbox.Message) error {
	var b batch
	seen := make(map[uuid.UUID]bool, len(msgs))
	for i, m := range msgs {
		if seen[m.ID] {
			continue
		}
		seen[m.ID] = true
		b.messages = append(b.messages, m)
		b.records.IDs = append(b.records.IDs, m.ID)
		b.deliveries = append(b.deliveries, Delivery{m, contract.AttemptOf(ctx, i)})
	}
	err := runner.PublishBatch(context.WithValue(ctx, batchKey{}, &b), b.messages, &b.records)
	if errors.Is(err, contract.ErrIncomplete) {
		return &contract.IncompleteBatch{Err: err, Given: b.records.New}
	}
	return err
}

// handleBatch passes on the messages that the inbox did not know.
func (h handler) handleBatch(ctx context.Context, tx any, _ outbox.Message) error {
	b := ctx.Value(batchKey{}).(*batch)
	isNew := make(map[uuid.UUID]bool, len(b.records.New))
	for _, id := range b.records.New {
		isNew[id] = true
	}
	fresh := slices.DeleteFunc(slices.Clone(b.deliveries), func(d Delivery) bool { return !isNew[d.Message.ID] })
	return h.dispatch(ctx, tx, fresh)
}

// BatchMiddleware is postrider.BatchMiddleware.
type BatchMiddleware = func(ctx context.Context, msgs []outbox.Message, next func(context.Context) error) error

var errNextNotCalled = errors.New("a BatchMiddleware has returned nil without calling next, so the batch is not handled")

// aroundBatch lets a middleware change the error of a batch, but not report an uncommitted batch as handled.
func aroundBatch(middleware BatchMiddleware) inbox.Middleware {
	return func(next inbox.Handler) inbox.Handler {
		return func(ctx context.Context, first outbox.Message) error {
			result := errNextNotCalled
			err := middleware(ctx, ctx.Value(batchKey{}).(*batch).messages, func(ctx context.Context) error {
				result = inbox.Recover(next)(ctx, first)
				return result
			})
			if err == nil || contract.IsIncomplete(result) {
				return result
			}
			return err
		}
	}
}
