package typed

import (
	"cmp"
	"context"
	"slices"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// batchRunner is the publisher of package inbox.
type batchRunner interface {
	PublishBatch(ctx context.Context, msgs []outbox.Message, batch *contract.Batch) error
}

// batchPublisher handles all messages of a Publish call in one transaction.
type batchPublisher struct {
	*described
	runner batchRunner
	skips  func(outbox.Message) bool
}

// batch is the messages of a call that the handler takes, each ID once.
type batch struct {
	records    contract.Batch
	deliveries []Delivery
}

type batchKey struct{}

// batchPublisher leaves out Settings.Middleware, which may change or drop the one message that it sees.
func (h handler) batchPublisher() outbox.Publisher {
	inner := h.inbox().publisher(h.handleBatch, h.timeout)
	p := &batchPublisher{described: h.describe(inner), runner: inner.(batchRunner), skips: h.skips}
	p.inbox.BatchSize = cmp.Or(h.options.BatchSize, contract.DefaultBatchSize)
	return p
}

// Publish gives all messages the same result.
func (p *batchPublisher) Publish(ctx context.Context, msgs []outbox.Message) []outbox.Result {
	var b batch
	var taken []outbox.Message
	seen := make(map[uuid.UUID]bool, len(msgs))
	for i, m := range msgs {
		if p.skips(m) || seen[m.ID] {
			continue
		}
		seen[m.ID] = true
		taken = append(taken, m)
		b.records.IDs = append(b.records.IDs, m.ID)
		b.deliveries = append(b.deliveries, Delivery{m, contract.AttemptOf(ctx, i)})
	}
	var result outbox.Result
	if len(taken) > 0 {
		result.Err = p.runner.PublishBatch(context.WithValue(ctx, batchKey{}, &b), taken, &b.records)
	}
	return slices.Repeat([]outbox.Result{result}, len(msgs))
}

// handleBatch passes on the messages that the inbox did not know.
func (h handler) handleBatch(ctx context.Context, tx any, _ outbox.Message) error {
	b := ctx.Value(batchKey{}).(*batch)
	isNew := make(map[uuid.UUID]bool, len(b.records.New))
	for _, id := range b.records.New {
		isNew[id] = true
	}
	fresh := slices.DeleteFunc(b.deliveries, func(d Delivery) bool { return !isNew[d.Message.ID] })
	return h.dispatch(ctx, tx, fresh)
}
