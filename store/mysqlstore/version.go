package mysqlstore

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"sync"

	"github.com/postrider/postrider/internal/db/sqltx"
	"github.com/postrider/postrider/store/internal/migration"
)

// migrationFiles are the migrations. The server commits each statement that changes a table, so a
// migration that was interrupted starts again: each statement must be safe to repeat. A statement
// ends with a semicolon at the end of a line.
//
//go:embed migrations/*.sql
var migrationFiles embed.FS

var knownMigrations = sync.OnceValues(func() (migration.History, error) { return migration.Read(migrationFiles) })

// ErrNoTables means that the tables are missing, or lack a migration.
var ErrNoTables = errors.New("the outbox tables are missing: create them with 'postrider migrate up'")

// ErrNewer means that a later version of Postrider has migrated the tables, and this version can no
// longer use them.
var ErrNewer = errors.New("the outbox tables were migrated by a later version: use that version of postrider")

// Version describes the schema version of a database's tables, and their pending migrations.
type Version struct {
	// Have is the version of the tables in the database. It is 0 if there are none.
	Have int
	// Known is the latest version that this program knows.
	Known int
	// CompatibleFrom is the lowest version that a program must know to use the tables. It equals
	// Have if the tables do not record it, and 0 if there are no tables.
	CompatibleFrom int
	// Pending are the names of the migrations that are missing.
	Pending []string
	// Shards is the number of shards. It is 0 if there are no tables.
	Shards int
}

// Usable returns an error if this program cannot use the tables. It wraps ErrNewer if they are too
// new, and ErrNoTables if they are missing or lack a migration.
func (v Version) Usable() error {
	return migration.Version(v).Usable(ErrNewer, ErrNoTables)
}

// Status returns the version of the tables of db, even if it is newer than this program. It changes
// nothing.
func Status(ctx context.Context, db *sql.DB) (Version, error) {
	v, err := version(ctx, db)
	if err != nil {
		return Version{}, fmt.Errorf("mysqlstore: read the version of the tables: %w", err)
	}
	return v, nil
}

func version(ctx context.Context, q sqltx.Querier) (Version, error) {
	h, err := knownMigrations()
	if err != nil {
		return Version{}, err
	}
	v, err := h.Version(ctx, q)
	if hasCode(err, codeNoTable) {
		return Version(h.NoTables()), nil
	}
	return Version(v), err
}
