package mysql

import (
	"context"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/sideeffect"
	"github.com/postrider/postrider/store/mysqlstore"
)

// Inbox implements database.Database.
func (s *server) Inbox() inbox.Forgetter { return mysqlstore.Inbox{DB: s.pool} }

// InboxOf implements database.Database.
func (s *server) InboxOf(consumer string) sideeffect.Inbox {
	return sideeffect.InboxOf(mysqlstore.Inbox{DB: s.pool}, consumer)
}

// ExpireLeases implements database.Database.
func (s *server) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := s.pool.ExecContext(ctx, `UPDATE postrider_cursor SET token = token + 1,
		expires = least(expires, timestampdiff(MICROSECOND, TIMESTAMP '1970-01-01 00:00:00', utc_timestamp(6))) WHERE route = ? AND owner = ?`, route, owner)
	return err
}
