package sqlite

import (
	"context"
	"os"

	"github.com/postrider/postrider/program/internal/tail"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Read implements tail.Source. SQLite has one writer at a time, so messages commit in the order of
// their numbers.
func (s *sqlite) Read(_ context.Context, read func(tail.Reader) error) error {
	file, err := os.Stat(s.c.Database.Path)
	if err != nil {
		return err
	}
	if !os.SameFile(file, s.tailed) {
		s.tailed = file
		s.origin++
	}
	return read(tail.Serial{DB: s.look, Store: sqlitestore.NewAdmin(s.look), Origin: s.origin})
}
