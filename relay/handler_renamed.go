package relay

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/coverage"
	"github.com/postrider/postrider/outbox"
)

// Route.Continue moves a handler's position, but its inbox records keep the old name. Without them, it would
// repeat what had committed just before a crash, what is replayed, and what is enqueued a second time.

// publishUnhandled calls the publisher, without the messages that a handler has handled under its old name.
func (r *route) publishUnhandled(ctx context.Context, publisher outbox.Publisher, msgs []outbox.Message) []outbox.Result {
	if r.Continue == "" {
		return publisher.Publish(ctx, msgs)
	}
	inbox, _ := r.can.inbox()
	if inbox.Handled == nil {
		return publisher.Publish(ctx, msgs)
	}
	handled, err := r.handledUnderOldName(ctx, inbox, msgs)
	if err != nil {
		err = fmt.Errorf("check the inbox of the old name %q: %w", r.Continue, err)
		return slices.Repeat([]outbox.Result{{Err: outbox.Unsent(outbox.Unavailable(err))}}, len(msgs))
	}
	var rest []outbox.Message
	var attempts []contract.Attempt
	for i, m := range msgs {
		if _, found := handled[m.ID]; !found {
			rest, attempts = append(rest, m), append(attempts, contract.AttemptOf(ctx, i))
		}
	}
	var result outbox.Result // all messages of a handler's call have the same
	if len(rest) > 0 {
		result = publisher.Publish(contract.WithAttempts(ctx, attempts), rest)[0]
	}
	return slices.Repeat([]outbox.Result{result}, len(msgs))
}

// handledUnderOldName returns nothing while a route has the old name, because that may be another handler.
func (r *route) handledUnderOldName(ctx context.Context, inbox contract.Inbox, msgs []outbox.Message) (map[uuid.UUID]time.Time, error) {
	progress := contract.ProgressOf(ctx)
	progress.SetWaiting(true)
	defer progress.SetWaiting(false)
	ctx, cancel := context.WithTimeout(ctx, r.relay.config.Lease)
	defer cancel()
	ids := make([]uuid.UUID, len(msgs))
	for i := range msgs {
		ids[i] = msgs[i].ID
	}
	handled, err := inbox.Handled(ctx, r.Continue, ids)
	if err != nil || len(handled) == 0 || r.relay.tables == nil {
		return handled, err
	}
	namesakes, err := r.relay.tables.Cursors(ctx, coverage.AllShards, []string{r.Continue})
	if err != nil || len(namesakes) > 0 {
		return nil, err
	}
	return handled, nil
}

// belongsToAnotherApplication reports whether the workers that run a handler have nothing in common with this
// one. In a rolling deploy, the previous version would also run the handlers that have kept their names.
// If all handlers of this relay are new, nothing tells the two cases apart, and the result is false.
func (r *Relay) belongsToAnotherApplication(ctx context.Context, handler string) bool {
	select {
	case <-r.subscriptions.listed:
	case <-ctx.Done():
		return false
	}
	members, kept := r.subscriptions.members.Load(), r.subscriptions.kept.Load()
	if members == nil || kept == nil || len(*kept) == 0 {
		return false
	}
	isKept := func(name string) bool { return (*kept)[name] }
	running := false
	for _, m := range *members {
		if !slices.Contains(m.Routes, handler) {
			continue
		}
		if slices.ContainsFunc(m.Routes, isKept) {
			return false
		}
		running = true
	}
	return running
}
