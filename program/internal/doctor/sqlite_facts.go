package doctor

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// fileFacts describes a database file.
type fileFacts struct {
	// JournalMode has to be wal. Otherwise readers and writers wait for each other.
	JournalMode string
	// Bytes is the size of the file. Free is how many of these bytes are available for new rows.
	Bytes, Free int64
}

// readSQLiteFile returns facts about the database file. It changes nothing.
func readSQLiteFile(ctx context.Context, db *sql.DB) (f fileFacts, err error) {
	err = db.QueryRowContext(ctx, `PRAGMA journal_mode`).Scan(&f.JournalMode)
	if err == nil {
		err = db.QueryRowContext(ctx, `SELECT page_count * page_size, freelist_count * page_size FROM pragma_page_count(), pragma_page_size(), pragma_freelist_count()`).Scan(&f.Bytes, &f.Free)
	}
	if err != nil {
		return fileFacts{}, fmt.Errorf("inspect the file: %w", err)
	}
	return f, nil
}

// errCheckTookLong means that quickCheck could not read the whole file within its limit.
var errCheckTookLong = errors.New("the file is too large to check in the time allowed")

// maxDamage is how many damaged places quickCheck names at most.
const maxDamage = 5

// quickCheck reads the whole file and returns SQLite's description of any corruption. After limit
// it gives up and returns errCheckTookLong. It does not block writers.
func quickCheck(ctx context.Context, db *sql.DB, limit time.Duration) (damage []string, err error) {
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	err = sqltx.EachRow(bounded, db, fmt.Sprintf("PRAGMA quick_check(%d)", maxDamage), nil, func(scan func(...any) error) error {
		var line string
		err := scan(&line)
		if line != "ok" {
			damage = append(damage, line)
		}
		return err
	})
	if bounded.Err() != nil && ctx.Err() == nil {
		return nil, errCheckTookLong
	}
	if broken, ok := errors.AsType[*sqlite.Error](err); ok && (broken.Code()&0xff == sqlite3.SQLITE_CORRUPT || broken.Code()&0xff == sqlite3.SQLITE_NOTADB) {
		return append(damage, broken.Error()), nil
	}
	if err != nil {
		return nil, fmt.Errorf("check the file: %w", err)
	}
	return damage, nil
}

// sqliteTopics returns the distinct topics of recent messages, sorted. shards is the number of shards.
func sqliteTopics(ctx context.Context, db *sql.DB, shards int) (topics []string, err error) {
	return sqlstore.Topics(ctx, sqlstore.SQLite, db, shards)
}
