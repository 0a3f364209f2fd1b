package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/coverage"
)

var _ contract.TopicHistoryReader = (*Admin)(nil)

// TopicHistory lets package dashboard hide the payloads of a route's former topics.
// Applications do not need it.
func (a *Admin) TopicHistory(ctx context.Context, route string) (history contract.TopicHistory, err error) {
	err = a.read(ctx, func(tx pgx.Tx) error {
		history, err = coverage.ReadTopicHistory(ctx, a.schema.coverage(tx), route)
		return err
	})
	return history, err
}
