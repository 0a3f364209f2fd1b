package sqlite

import (
	"context"

	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/store/sqlitestore"
)

func (s *sqlite) Enqueue(ctx context.Context, pages database.Pages) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if status.Version == 0 {
		return sqlitestore.ErrNoTables
	}
	if _, err := s.Admin(ctx, true); err != nil { // opens s.write
		return err
	}
	return database.EnqueueSQL(ctx, s.write, sqlitestore.SQL{}, pages)
}
