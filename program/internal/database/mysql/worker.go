package mysql

import (
	"context"

	"github.com/google/uuid"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/mysqlstore"
)

// Inbox implements database.Database.
func (s *server) Inbox() inbox.Forgetter { return mysqlstore.Inbox{DB: s.pool} }

// Recorded implements database.Database.
func (s *server) Recorded(ctx context.Context, consumer string, id uuid.UUID) (bool, error) {
	return database.RecordedIn(ctx, mysqlstore.Inbox{DB: s.pool}, consumer, id)
}

// ExpireLeases implements database.Database.
func (s *server) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := s.pool.ExecContext(ctx, `UPDATE postrider_cursor SET token = token + 1,
		expires = least(expires, timestampdiff(MICROSECOND, TIMESTAMP '1970-01-01 00:00:00', utc_timestamp(6))) WHERE route = ? AND owner = ?`, route, owner)
	return err
}
