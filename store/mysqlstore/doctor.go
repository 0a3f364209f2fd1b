package mysqlstore

import (
	"context"
	"database/sql"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/sqlstore"
)

// CheckServer returns an error that wraps ErrUnsupported if Postrider does not work on the server.
// Migrate and Open make the same check. Applications do not need it.
func CheckServer(ctx context.Context, db *sql.DB) error { return checkServer(ctx, db) }

// Members returns the running relays, even if migrations are missing. Applications do not need it.
func Members(ctx context.Context, db *sql.DB) ([]admin.RelayStatus, error) {
	return sqlstore.Members(ctx, sqlstore.MySQL, db)
}

// Topics returns the topics of recent messages, for postrider doctor.
func (a adminStore) Topics(ctx context.Context, shards int) ([]string, error) {
	return sqlstore.Topics(ctx, sqlstore.MySQL, a.engine.db, shards)
}

// QueryContext lets postrider tail read from the server that Origin describes.
func (a adminStore) QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error) {
	return a.engine.db.QueryContext(ctx, query, args...)
}
