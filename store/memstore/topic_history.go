package memstore

import (
	"context"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/db/coverage"
)

var _ contract.TopicHistoryReader = (*Admin)(nil)

// TopicHistory lets package dashboard hide the payloads of a route's former topics.
// Applications do not need it.
func (a *Admin) TopicHistory(ctx context.Context, route string) (contract.TopicHistory, error) {
	a.store.mu.Lock()
	defer a.store.mu.Unlock()
	return coverage.ReadTopicHistory(ctx, a.store.coverage(), route)
}
