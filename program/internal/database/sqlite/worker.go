package sqlite

import (
	"context"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/sideeffect"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Inbox implements database.Database.
func (s *sqlite) Inbox() inbox.Forgetter { return sqlitestore.Inbox{DB: s.store.DB()} }

// InboxOf implements database.Database.
func (s *sqlite) InboxOf(consumer string) sideeffect.Inbox {
	return sideeffect.InboxOf(sqlitestore.Inbox{DB: s.store.DB()}, consumer)
}

// ExpireLeases implements database.Database.
func (s *sqlite) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := s.store.DB().ExecContext(ctx, `UPDATE postrider_cursor SET token = token + 1,
		expires = min(expires, unixepoch() * 1000000) WHERE route = ? AND owner = ?`, route, owner)
	return err
}
