package poll

import (
	"context"
	"slices"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// RenewCalls implements contract.CallKeeper.
func (l *lease) RenewCalls(ctx context.Context, marker string, seqs []int64) ([]int64, error) {
	return l.cursor.RenewCalls(ctx, marker, seqs)
}

// EndCalls implements contract.CallKeeper. It marks failures in an adopted table, because the shard's holder may
// never receive them. The holder marks the sent messages.
func (l *lease) EndCalls(ctx context.Context, marker string, outcomes []relay.Outcome) error {
	failed := slices.DeleteFunc(slices.Clone(outcomes), func(o relay.Outcome) bool { return o.State != outbox.StateFailed })
	if err := l.markAdopted(ctx, marker, failed); err != nil {
		return err
	}
	return l.cursor.EndCalls(ctx, marker, outcomes)
}
