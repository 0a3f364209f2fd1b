package postrider_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider"
	"github.com/postrider/postrider/outbox"
)

func TestAClassWithoutACauseIsAnError(t *testing.T) {
	for _, wrap := range []func(error) error{
		postrider.Permanent, postrider.Unavailable, outbox.Retryable, outbox.TimedOut, outbox.Refused, outbox.Ambiguous, outbox.Unsent, outbox.Fenced,
	} {
		wantError(t, wrap(nil), "without a cause")
	}
	f := newFixture(t)
	f.enqueue(order("k", "1"))
	w, _ := f.start(Orders.Handle("billing", func(context.Context, pgx.Tx, postrider.Received[Order]) error { return postrider.Permanent(nil) }))
	f.awaitOutcomes(w, 0, 1)
	f.awaitLog("permanent error without a cause")
}
