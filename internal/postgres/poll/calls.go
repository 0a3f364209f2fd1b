package poll

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/handback"
	"github.com/postrider/postrider/outbox"
)

// HandBack implements storage.Lease.
func (l *lease) HandBack(ctx context.Context, outcomes []storage.Outcome) error {
	pool := l.store.cfg.Pool
	streamed := slices.DeleteFunc(slices.Clone(outcomes), func(o storage.Outcome) bool { return !o.Delivery.Streamed })
	if err := l.awaitVisible(ctx, pool, handback.Seqs(streamed)); err != nil && !errors.Is(err, errInvisible) { // those are skipped
		return err
	}
	var markErr error
	err := l.cursor.HandBack(ctx, outcomes, func(tx pgx.Tx, recorded []storage.Outcome) error {
		if args := l.markArgs(recorded); args != nil {
			_, markErr = tx.Exec(ctx, `SELECT `+l.markSQL(), args...)
		}
		return markErr
	})
	if markErr != nil {
		if err = l.explainMarkError(ctx, pool, markErr); err == nil {
			return l.HandBack(ctx, outcomes)
		}
	}
	return markDiskFull(err)
}

// RenewCalls implements storage.Lease.
func (l *lease) RenewCalls(ctx context.Context, token string, seqs []int64) ([]int64, error) {
	return l.cursor.RenewCalls(ctx, token, seqs)
}

// ServerChanged implements storage.Lease.
func (l *lease) ServerChanged(ctx context.Context) (bool, error) { return l.cursor.ServerChanged(ctx) }

// EndCalls implements storage.Lease. It marks failures in an adopted table, because the shard's holder may
// never receive them. The holder marks the sent messages.
func (l *lease) EndCalls(ctx context.Context, token string, outcomes []storage.Outcome) error {
	failed := slices.DeleteFunc(slices.Clone(outcomes), func(o storage.Outcome) bool { return o.State != outbox.StateFailed })
	if err := l.markAdopted(ctx, token, failed); err != nil {
		return err
	}
	return l.cursor.EndCalls(ctx, token, outcomes)
}
