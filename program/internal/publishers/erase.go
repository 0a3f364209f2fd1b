package publishers

import (
	"context"

	"github.com/google/uuid"

	"github.com/postrider/postrider/config"
)

// EraseObjects deletes the large payloads of these messages from the places in S3.
func EraseObjects(ctx context.Context, places []config.LargePayloads, ids []uuid.UUID) (deleted int, err error) {
	var p Set
	for _, large := range places {
		if err := p.connect(ctx, large.Region); err != nil {
			return deleted, err
		}
		store, err := p.store(large)
		if err != nil {
			return deleted, err
		}
		n, err := store.Erase(ctx, ids)
		if deleted += n; err != nil {
			return deleted, err
		}
	}
	return deleted, nil
}
