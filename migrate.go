package postrider

import (
	"context"

	"github.com/postrider/postrider/store/pgstore"
)

// Migrate creates or upgrades the tables in the schema "postrider". db is a pool or a connection of pgx.
// Every process may call it at its start, also at the same time. For another schema or number of shards,
// call pgstore.Migrate.
func Migrate(ctx context.Context, db pgstore.DB) error {
	_, err := pgstore.Migrate(ctx, db, pgstore.Options{})
	return err
}
