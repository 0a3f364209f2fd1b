package sqlitestore

import (
	"context"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"sync"

	"github.com/postrider/postrider/internal/storage/migration"
)

//go:embed migrations/*.sql
var migrationFiles embed.FS

// history is all migrations, in their order.
type history struct{ steps migration.History }

// knownMigrations returns the migrations that this program has.
var knownMigrations = sync.OnceValues(func() (history, error) { return readHistory(migrationFiles) })

func readHistory(files fs.FS) (history, error) {
	steps, err := migration.Read(files)
	return history{steps}, err
}

// ErrNoTables means that the tables, or some of them, are missing.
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
		return Version{}, fmt.Errorf("sqlitestore: read the version of the tables: %w", err)
	}
	return v, nil
}

func version(ctx context.Context, q querier) (Version, error) {
	h, err := knownMigrations()
	if err != nil {
		return Version{}, err
	}
	return h.version(ctx, q)
}

func (h history) version(ctx context.Context, q querier) (Version, error) {
	var has int
	if err := q.QueryRowContext(ctx, hasMetaSQL).Scan(&has); err != nil {
		return Version{}, err
	}
	if has == 0 {
		return Version(h.steps.NoTables()), nil
	}
	v, err := h.steps.Version(ctx, q)
	return Version(v), err
}

// checkUsable returns an error if this program cannot use the present tables.
func checkUsable(ctx context.Context, q querier) error {
	v, err := version(ctx, q)
	if err != nil {
		return err
	}
	return v.Usable()
}
