// Package sideeffect runs a handler that has no transaction, such as one that sends mail. The inbox is
// checked before the handler and written after it, so no connection is held meanwhile, and only a
// crash in between repeats the effect.
package sideeffect

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// recordTimeout limits the attempts to record a message whose handler has succeeded.
const recordTimeout = 10 * time.Second

// Inbox is one consumer's inbox.
type Inbox interface {
	// Known reports whether the message is recorded. It fails if the message could not be recorded afterwards.
	Known(ctx context.Context, id uuid.UUID) (bool, error)
	Record(ctx context.Context, id uuid.UUID) error
}

// InboxOf returns the consumer's inbox in a store.
func InboxOf[Tx any](store inbox.Store[Tx], consumer string) Inbox {
	return storeInbox[Tx]{store, consumer}
}

type storeInbox[Tx any] struct {
	store    inbox.Store[Tx]
	consumer string
}

func (s storeInbox[Tx]) Known(ctx context.Context, id uuid.UUID) (bool, error) {
	return contract.Recorded(ctx, s.store, s.consumer, id)
}

func (s storeInbox[Tx]) Record(ctx context.Context, id uuid.UUID) error {
	ctx = contract.WithNoWait(ctx)
	return s.store.InTx(ctx, func(tx Tx) error {
		_, err := s.store.Record(ctx, tx, s.consumer, id)
		return err
	})
}

// Run calls effect unless the inbox knows the message, and records the message if effect succeeds, even
// after ctx has ended. If only the record fails, Run logs that and returns nil: a retry would repeat the effect.
func Run(ctx context.Context, known Inbox, id uuid.UUID, log *slog.Logger, effect func() error) error {
	progress := contract.ProgressOf(ctx)
	progress.SetWaiting(true)
	done, err := known.Known(ctx, id)
	progress.SetWaiting(false)
	switch {
	case errors.Is(err, contract.ErrRecordHeld):
		return outbox.Unsent(outbox.Ambiguous(err)) // delays only its key, and spends no attempt
	case err != nil:
		return outbox.Unsent(outbox.Unavailable(fmt.Errorf("check the inbox before the handler: %w", err)))
	case done:
		return nil
	}
	if err := contract.CheckStart(ctx); err != nil {
		return err
	}
	if err := effect(); err != nil {
		return err
	}
	if err := record(ctx, known, id); err != nil {
		log.Warn("a handler has succeeded, but its inbox record could not be written, so a replay or a takeover may run it again",
			"message_id", id, "error", err,
			"fix", "if this repeats, check the database and its connection pool")
	}
	return nil
}

func record(ctx context.Context, known Inbox, id uuid.UUID) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	var pause backoff.Backoff
	for {
		err := known.Record(ctx, id)
		if err == nil || !pause.Sleep(ctx) {
			return err
		}
	}
}
