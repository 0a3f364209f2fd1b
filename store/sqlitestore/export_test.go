package sqlitestore

import (
	"context"
	"database/sql"
	"io/fs"
)

// Migrations are the ones of this version.
var Migrations fs.FS = migrationFiles

// MigrateWith is Migrate of a version that has other migrations.
func MigrateWith(ctx context.Context, files fs.FS, db *sql.DB, o Options) error {
	h, err := readHistory(files)
	if err != nil {
		return err
	}
	return h.migrate(ctx, db, o)
}

// PretendLibrary makes the package take its connections for those of another SQLite
// library, until restore is called.
func PretendLibrary() (restore func()) {
	before := ownLibrary
	ownLibrary = func() (string, error) { return "another one", nil }
	return func() { ownLibrary = before }
}

// ConnectionsInUse counts the connections that are checked out, also after Close.
func (s *Store) ConnectionsInUse() (n int) {
	for _, db := range []*sql.DB{s.readDB, s.settleDB, s.durableDB, s.appDB} {
		if db != nil {
			n += db.Stats().InUse
		}
	}
	return n
}
