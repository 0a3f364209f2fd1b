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

	"github.com/postrider/postrider/internal/backoff"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// recordTimeout limits the attempts to record a message whose handler has succeeded.
const recordTimeout = 10 * time.Second

// Run calls effect unless the inbox knows the message, and records the message if effect succeeds, even
// after ctx has ended. If only the record fails, Run logs that and returns nil: a retry would repeat the effect.
func (r *Records) Run(ctx context.Context, consumer string, id uuid.UUID, log *slog.Logger, effect func() error) error {
	progress := contract.ProgressOf(ctx)
	progress.SetWaiting(true)
	done, err := r.Known(ctx, consumer, id)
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
	if err := r.recordPatiently(ctx, consumer, id); err != nil {
		log.Warn("a handler has succeeded, but its inbox record could not be written, so a replay or a takeover may run it again",
			"message_id", id, "error", err,
			"fix", "if this repeats, check the database and its connection pool")
	}
	return nil
}

func (r *Records) recordPatiently(ctx context.Context, consumer string, id uuid.UUID) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	pause := backoff.Backoff{Most: time.Second} // so that the last attempt comes near the timeout
	for {
		err := r.record(ctx, consumer, id)
		if err == nil || !pause.Sleep(ctx) {
			return err
		}
	}
}
