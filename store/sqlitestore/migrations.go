package sqlitestore

import (
	"embed"
	"io/fs"
	"sync"

	"github.com/postrider/postrider/store/internal/migration"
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
