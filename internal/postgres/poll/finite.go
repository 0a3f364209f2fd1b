package poll

import (
	"context"
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/contract"
)

// firstDueSQL returns in how many seconds the first parked message is due. The limit keeps a message
// for the year 9999 within a time.Duration.
const firstDueSQL = `SELECT (SELECT least(extract(epoch FROM greatest(due_at, statement_timestamp()) - statement_timestamp())::float8, 9e9)
	FROM %s WHERE route = $1 AND shard = $2 AND due_at < 'infinity' ORDER BY due_at LIMIT 1)`

// Finish implements storage.Lease.
func (l *lease) Finish(ctx context.Context) (contract.NextDue, error) {
	if err := l.dropDeadGaps(ctx); err != nil {
		return contract.NextDue{}, err
	}
	var seconds *float64
	err := l.cursor.DB().QueryRow(ctx, fmt.Sprintf(firstDueSQL, l.store.cfg.Schema.Table("parked")), l.reader.route, l.reader.shard).Scan(&seconds)
	if err != nil {
		return contract.NextDue{}, fmt.Errorf("read when the next parked message is due: %w", err)
	}
	if seconds == nil {
		return contract.NextDue{}, nil
	}
	return contract.NextDue{Any: true, In: time.Duration(*seconds * float64(time.Second))}, nil
}

// dropDeadGaps forgets the numbers of transactions that were rolled back. Horizons exist only in
// memory, so without this step short leases would collect such numbers for ever. Rows that the pass
// finds stay unsettled, and the next lease hands them out.
func (l *lease) dropDeadGaps(ctx context.Context) error {
	l.mu.Lock()
	none := l.gaps.empty()
	l.mu.Unlock()
	if none {
		return nil
	}
	if err := l.Settle(ctx, nil); err != nil { // gives each group a horizon
		return err
	}
	if err := l.findWriters(ctx, time.Now()); err != nil {
		return err
	}
	for l.startPass(); l.pass != nil; {
		if err := l.stepPass(ctx); err != nil {
			return err
		}
	}
	return nil
}
