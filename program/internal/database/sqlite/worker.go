package sqlite

import (
	"context"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Inbox implements database.Database.
func (s *sqlite) Inbox() inbox.Forgetter { return sqlitestore.Inbox{DB: s.store.DB()} }

// Recorded implements database.Database.
func (s *sqlite) Recorded(ctx context.Context, consumer string, id uuid.UUID) (bool, error) {
	return database.RecordedIn(ctx, sqlitestore.Inbox{DB: s.store.DB()}, consumer, id)
}

// ExpireLeases implements database.Database.
func (s *sqlite) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := s.store.DB().ExecContext(ctx, `UPDATE postrider_cursor SET token = token + 1,
		expires = min(expires, unixepoch() * 1000000) WHERE route = ? AND owner = ?`, route, owner)
	return err
}
