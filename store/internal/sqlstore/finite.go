package sqlstore

import (
	"context"
	"database/sql"
	"math"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// Finish implements contract.Finisher.
func (l *lease) Finish(ctx context.Context) (contract.NextDue, error) {
	var due sql.NullInt64
	var now int64
	if err := l.reads.QueryRowContext(ctx, firstDueSQL, l.claim.Route, l.claim.Shard).Scan(&due, &now); err != nil {
		return contract.NextDue{}, l.store.dialect.errorf("read when the next parked message is due: %w", err)
	}
	return contract.NextDue{Any: due.Valid, In: time.Duration(min(max(due.Int64, now)-now, math.MaxInt64/1000)) * time.Microsecond}, nil
}

// awaitNumbers makes a single run include the messages that had no number when it took the lease.
func (l *lease) awaitNumbers(ctx context.Context) error {
	if l.numbered || !l.reads.mysql {
		return nil
	}
	err := l.store.engine.Number(ctx)
	if err == nil {
		err = l.reads.QueryRowContext(ctx, logSQL(lastNumberSQL, l.claim.Shard)).Scan(&l.lastNumber)
	}
	l.numbered = err == nil
	return err
}
