package sqlstore

import (
	"context"

	"github.com/postrider/postrider/relay"
)

// CommitSettle does what Settle does up to its commit, and not what comes after it.
func CommitSettle(ctx context.Context, of relay.Lease, outcomes []relay.Outcome) error {
	l := of.(*lease)
	l.announceSettle(outcomes)
	at := l.lastState
	return l.write(ctx, func(ctx context.Context, tx *transaction) error {
		_, err := l.recordOutcomes(ctx, tx, outcomes, &at)
		return err
	})
}

// Page is how many rows of the log the lease reads next for so many messages.
func Page(of relay.Lease, most int) int { return of.(*lease).stride.Page(most, pageSize) }
