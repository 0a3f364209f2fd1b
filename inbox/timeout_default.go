package inbox

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// NoTimeout, passed to [Timeout], lets a handler of Inbox.Publisher run for any time.
const NoTimeout time.Duration = -1

const timeoutOption = "HandlerOptions.Timeout, or pass inbox.Timeout to Inbox.Publisher (NoTimeout means no limit)"

var errDefaultTimeout = tookLongerThan(contract.DefaultTimeout)

func tookLongerThan(d time.Duration) error {
	return fmt.Errorf("the handler took longer than %s: %w", d, context.DeadlineExceeded)
}

type noTimeoutKey struct{}

// withoutDefaultTimeout is the Middleware for NoTimeout.
func withoutDefaultTimeout(handle Handler) Handler {
	return func(ctx context.Context, m outbox.Message) error {
		return handle(context.WithValue(ctx, noTimeoutKey{}, true), m)
	}
}

// withDefaultTimeout limits the calls that have no deadline from a middleware or from their route. It logs the first
// one that it cancels, even if that never returns.
func (p *publisher) withDefaultTimeout(handle Handler) Handler {
	var first sync.Once
	limited := timeoutWithCause(contract.DefaultTimeout, errDefaultTimeout)(func(ctx context.Context, m outbox.Message) error {
		logIfTimedOut := func() {
			if errors.Is(context.Cause(ctx), errDefaultTimeout) {
				first.Do(func() { contract.LogDefaultTimeout(p.log(), timeoutOption, messagesOf(ctx, m.ID)) })
			}
		}
		stop := context.AfterFunc(ctx, logIfTimedOut)
		defer stop()
		defer logIfTimedOut() // stop may come before the function has started
		return handle(ctx, m)
	})
	return func(ctx context.Context, m outbox.Message) error {
		if _, hasDeadline := ctx.Deadline(); hasDeadline || ctx.Value(noTimeoutKey{}) != nil {
			return handle(ctx, m)
		}
		return limited(ctx, m)
	}
}

// messagesOf returns the IDs of a call whose first message has this one.
func messagesOf(ctx context.Context, first uuid.UUID) []uuid.UUID {
	if c := callOf(ctx); c != nil && c.batch != nil {
		return c.batch.IDs
	}
	return []uuid.UUID{first}
}
