package sqlitestore

import (
	"context"
	"database/sql"
	"fmt"
	"os"
	"sync"

	"github.com/postrider/postrider/internal/storage/sqltx"
)

// librarySQL returns a text that tells the SQLite libraries of a process apart. It has the release,
// the compiler and the options.
const librarySQL = `SELECT sqlite_source_id() || coalesce(sqlite_compileoption_get(0), '') || coalesce(sqlite_compileoption_get(1), '')`

// ownLibrary returns that text for the library that this package uses.
var ownLibrary = sync.OnceValues(func() (own string, err error) {
	db, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		return "", err
	}
	defer db.Close()
	err = db.QueryRow(librarySQL).Scan(&own)
	return own, err
})

// checkLibrary returns an error if a connection uses another SQLite library for a file that this
// package has open in the same process. When one library closes the file, the system drops the
// locks of the other one, too. Then both may write at once
// (https://www.sqlite.org/howtocorrupt.html, section 2.3).
func checkLibrary(ctx context.Context, q sqltx.Querier) error {
	if !openFiles.hasPools() {
		return nil
	}
	own, err := ownLibrary()
	if err != nil {
		return fmt.Errorf("find out which SQLite library this is: %w", err)
	}
	// Only another library can fail here, because it may lack the functions.
	var other, path string
	if err := sqltx.Value(ctx, q, librarySQL, &other); err == nil && other == own || ctx.Err() != nil {
		return ctx.Err()
	}
	if err := sqltx.Value(ctx, q, `SELECT file FROM pragma_database_list WHERE name = 'main'`, &path); err != nil {
		return fmt.Errorf("find out which file is open: %w", err)
	}
	if info, err := os.Stat(path); err != nil || !openFiles.isOpen(info) {
		return nil
	}
	return fmt.Errorf("this connection to %s uses another SQLite library than sqlitestore, which has the same file open in this process: they would remove each other's locks and damage the file. Use Store.DB or sqlitestore.OpenDB for all connections of this program, or run the relay as a separate process", path)
}
