package postgres

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/db/pginbox"
	"github.com/postrider/postrider/store/pgstore"
)

// Handled implements database.Database.
func (p *DB) Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	return pginbox.Handled(ctx, pgstore.Inbox{DB: p.Pool, Schema: p.Schema}, consumer, ids)
}

// HasConsumer implements database.Database. The order makes the planner use an index.
func (p *DB) HasConsumer(ctx context.Context, consumer string) (found bool, err error) {
	err = p.Pool.QueryRow(ctx, `SELECT count(*) > 0 FROM (
		SELECT FROM `+p.Schema.Table("inbox")+` WHERE consumer = $1 ORDER BY id LIMIT 1) AS i`, consumer).Scan(&found)
	return found, err
}
