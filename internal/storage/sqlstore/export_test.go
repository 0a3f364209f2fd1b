package sqlstore

import (
	"context"
	"database/sql"
	"sync/atomic"

	"github.com/postrider/postrider/internal/storage"
)

// CommitSettle does what Settle does up to its commit, and not what comes after it.
func CommitSettle(ctx context.Context, of storage.Lease, outcomes []storage.Outcome) error {
	l := of.(*lease)
	l.announceSettle(outcomes)
	at := l.lastState
	return l.write(ctx, func(ctx context.Context, tx *transaction) error {
		_, err := l.recordOutcomes(ctx, tx, outcomes, &at)
		return err
	})
}

// Page is how many rows of the log the lease reads next for so many messages.
func Page(of storage.Lease, most int) int { return of.(*lease).stride.Page(most, pageSize) }

// CountQuestions counts how often the leases of one store ask for commits, or send a query.
func CountQuestions(of storage.Lease) *atomic.Int64 {
	s := of.(*lease).store
	e := &countingEngine{Engine: s.engine}
	s.engine = e
	return &e.questions
}

type countingEngine struct {
	Engine
	questions atomic.Int64
}

func (e *countingEngine) Query(ctx context.Context, origin int64, text string, args ...any) (*sql.Rows, error) {
	e.questions.Add(1)
	return e.Engine.Query(ctx, origin, text, args...)
}

func (e *countingEngine) LogVersion(ctx context.Context, shard int) (LogVersion, error) {
	e.questions.Add(1)
	return e.Engine.LogVersion(ctx, shard)
}
