package typed

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/sideeffect"
	"github.com/postrider/postrider/outbox"
)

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
	p := h.describe(h.callInbox().Publisher(h.call, h.middleware()...))
	p.inbox.Recorded = sideeffect.InboxOf(h.store, h.name).Known
	return p
}

// call runs the function between the check of the inbox and the record. Only the function has the timeout.
func (h handler) call(ctx context.Context, _ struct{}, m outbox.Message) error {
	function := h.timeout(func(ctx context.Context, m outbox.Message) error { return h.handleOne(ctx, nil, m) })
	log := h.settings.Logger.With("consumer", h.name)
	return sideeffect.Run(ctx, sideeffect.InboxOf(h.store, h.name), m.ID, log, func() error {
		if h.options.Timeout > 0 {
			contract.ProgressOf(ctx).SetDeadline(time.Now().Add(h.options.Timeout))
		}
		return function(ctx, m)
	})
}
