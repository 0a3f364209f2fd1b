package sqlitestore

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

// FileFacts describes a database file. Applications do not need it.
type FileFacts struct {
	// JournalMode has to be wal. Otherwise readers and writers wait for each other.
	JournalMode string
	// Bytes is the size of the file. Free is how many of these bytes are available for new rows.
	Bytes, Free int64
}

// ReadFile returns facts about the database file. It changes nothing. Applications do not need it.
func ReadFile(ctx context.Context, db *sql.DB) (f FileFacts, err error) {
	err = db.QueryRowContext(ctx, `PRAGMA journal_mode`).Scan(&f.JournalMode)
	if err == nil {
		err = db.QueryRowContext(ctx, `SELECT page_count * page_size, freelist_count * page_size FROM pragma_page_count(), pragma_page_size(), pragma_freelist_count()`).Scan(&f.Bytes, &f.Free)
	}
	if err != nil {
		return FileFacts{}, fmt.Errorf("sqlitestore: inspect the file: %w", err)
	}
	return f, nil
}

// ErrCheckTookLong means that QuickCheck could not read the whole file within its limit.
// Applications do not need it.
var ErrCheckTookLong = errors.New("the file is too large to check in the time allowed")

// maxDamage is how many damaged places QuickCheck names at most.
const maxDamage = 5

// QuickCheck reads the whole file and returns SQLite's description of any corruption. After limit
// it gives up and returns ErrCheckTookLong. It does not block writers. Applications do not need it.
func QuickCheck(ctx context.Context, db *sql.DB, limit time.Duration) (damage []string, err error) {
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
		return nil, ErrCheckTookLong
	}
	if broken, ok := errors.AsType[*sqlite.Error](err); ok && (broken.Code()&0xff == sqlite3.SQLITE_CORRUPT || broken.Code()&0xff == sqlite3.SQLITE_NOTADB) {
		return append(damage, broken.Error()), nil
	}
	if err != nil {
		return nil, fmt.Errorf("sqlitestore: check the file: %w", err)
	}
	return damage, nil
}

// Topics returns the distinct topics of recent messages, sorted. shards is the number of shards.
// Applications do not need it.
func Topics(ctx context.Context, db *sql.DB, shards int) (topics []string, err error) {
	return sqlstore.Topics(ctx, sqlstore.SQLite, db, shards)
}
