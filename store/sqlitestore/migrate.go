package sqlitestore

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"github.com/postrider/postrider/internal/storage/migration"
	"github.com/postrider/postrider/internal/storage/sqltx"
)

// DefaultShards is the number of shards of a new store if Options.Shards is 0.
const DefaultShards = 4

// maxShards is the maximum number of shards. Each shard has a table and a lease for each route.
const maxShards = 64

// Migrate creates Postrider's tables in db, or brings them up to date.
//
// It does everything in one transaction. After an error, or if the process is killed, nothing has
// changed. Several processes may call Migrate at once, and programs that use the previous version
// may keep running. Migrate waits for a transaction that writes, until the busy timeout.
//
// The number of shards is set when the tables are created. A different number later is an error.
// Migrate does not change tables that a later version of Postrider has migrated. The error wraps
// ErrNewer only if this version cannot use those tables.
func Migrate(ctx context.Context, db *sql.DB, o Options) error {
	h, err := knownMigrations()
	if err != nil {
		return fmt.Errorf("sqlitestore: %w", err)
	}
	return h.migrate(ctx, db, o)
}

func (h history) migrate(ctx context.Context, db *sql.DB, o Options) error {
	if err := o.check(); err != nil {
		return err
	}
	return inMigration(ctx, db, func(q querier) error { return h.apply(ctx, q, o) })
}

// inMigration runs change in a transaction that is the only writer.
func inMigration(ctx context.Context, db *sql.DB, change func(querier) error) error {
	conn, err := connect(ctx, db)
	if err != nil {
		return fmt.Errorf("sqlitestore: migrate: %w", err)
	}
	defer conn.Close()
	if err := checkLibrary(ctx, conn); err != nil {
		return fmt.Errorf("sqlitestore: migrate: %w", err)
	}
	// BEGIN IMMEDIATE makes two processes that migrate at once wait for each other, whatever the
	// connection's default is.
	if _, err := conn.ExecContext(ctx, "BEGIN IMMEDIATE"); err != nil {
		return fmt.Errorf("sqlitestore: migrate: %w", err)
	}
	if err := change(conn); err != nil {
		_, back := conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK")
		return fmt.Errorf("sqlitestore: migrate: %w", errors.Join(err, back))
	}
	if _, err := conn.ExecContext(ctx, "COMMIT"); err != nil {
		_, _ = conn.ExecContext(context.WithoutCancel(ctx), "ROLLBACK") // does nothing after a commit
		return fmt.Errorf("sqlitestore: migrate: %w", err)
	}
	return nil
}

// connectTimeout is how long connect keeps trying.
const connectTimeout = 10 * time.Second

// connect opens a connection. If several processes open a new file, all want to turn it to WAL
// mode. That fails at once for all but one, whatever the busy time-out is, because they would wait
// for each other. So connect tries again.
func connect(ctx context.Context, db *sql.DB) (*sql.Conn, error) {
	for end := time.Now().Add(connectTimeout); ; {
		conn, err := db.Conn(ctx)
		if !IsBusy(err) || time.Now().After(end) {
			return conn, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Duration(1+rand.IntN(10)) * time.Millisecond):
		}
	}
}

// IsBusy reports whether err means that other connections kept the database locked until the busy
// timeout.
func IsBusy(err error) bool {
	busy, ok := errors.AsType[*sqlite.Error](err)
	return ok && busy.Code()&0xff == sqlite3.SQLITE_BUSY
}

// Script returns SQL that is equivalent to Migrate on an empty database, to review or to run
// yourself in one transaction. If shards is 0, it means DefaultShards.
func Script(shards int) (string, error) { return ScriptFrom(0, shards) }

// ScriptFrom is like Script, but upgrades tables from the given version. Version 0 means that there
// are no tables. The script fails on tables with a different version or number of shards, and its
// transaction must then be rolled back.
func ScriptFrom(version, shards int) (string, error) {
	if err := (Options{Shards: shards}).check(); err != nil {
		return "", err
	}
	shards = cmp.Or(shards, DefaultShards)
	h, err := knownMigrations()
	if err != nil {
		return "", err
	}
	return h.steps.Script(version, func() string { return h.script(version, shards) })
}

func (h history) script(version, shards int) string {
	script := createMetaSQL + ";\n"
	if version > 0 {
		script = fmt.Sprintf(checkMetaSQL, version, shards)
	}
	for _, m := range h.steps[version:] {
		script += withOptionalInbox(m.Script(shards))
	}
	if version > 0 && h.steps.CompatibleFrom() > version {
		script += endLeasesSQL + ";\n"
	}
	return script + fmt.Sprintf("INSERT OR REPLACE INTO postrider_meta (name, value) VALUES ('shards', %d), ('version', %d), ('compatible_from', %d);\n",
		shards, len(h.steps), h.steps.CompatibleFrom())
}

const (
	createMetaSQL = `CREATE TABLE IF NOT EXISTS postrider_meta (
	name  TEXT    PRIMARY KEY,
	value INTEGER NOT NULL
) STRICT, WITHOUT ROWID`
	// checkMetaSQL fails if the tables are not those that a script is for. The error has the name
	// of the constraint, which says what is wrong.
	checkMetaSQL = `CREATE TEMP TABLE postrider_check (
	version INTEGER CONSTRAINT "this is for tables of version %[1]d: see --from" CHECK (version IS %[1]d),
	shards  INTEGER CONSTRAINT "this is for tables with %[2]d shards: see --shards" CHECK (shards IS %[2]d)
);
INSERT INTO postrider_check (version, shards) VALUES (
	(SELECT value FROM postrider_meta WHERE name = 'version'), (SELECT value FROM postrider_meta WHERE name = 'shards'));
DROP TABLE postrider_check;
`
	hasMetaSQL = `SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND name = 'postrider_meta'`
	setMetaSQL = `INSERT INTO postrider_meta (name, value) VALUES (?, ?) ON CONFLICT (name) DO UPDATE SET value = excluded.value`
)

// querier is a *sql.DB, a *sql.Conn or a *sql.Tx.
type querier interface {
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
}

// endLeasesSQL ends every lease if the version of its relay cannot use the new tables. The new
// token fences the relay. The time until which the lease lasts stays, so no other relay takes the
// shard before.
const endLeasesSQL = `UPDATE postrider_cursor SET token = token + 1; DELETE FROM postrider_member`

func (h history) apply(ctx context.Context, q querier, o Options) error {
	v, err := h.version(ctx, q)
	if err != nil {
		return err
	}
	if err := v.Usable(); errors.Is(err, ErrNewer) {
		return err
	}
	if v.Have == 0 {
		if v.Shards, err = h.dropEmptyDump(ctx, q); err != nil {
			return err
		}
	}
	if v.Shards, err = migration.Version(v).ShardsAfter(o.Shards, DefaultShards); err != nil {
		return err
	}
	if len(v.Pending) == 0 {
		return nil
	}
	if v.Have == 0 {
		if _, err := q.ExecContext(ctx, createMetaSQL); err != nil {
			return err
		}
	}
	for _, m := range h.steps[v.Have:] {
		if _, err := q.ExecContext(ctx, withOptionalInbox(m.Script(v.Shards))); err != nil {
			return fmt.Errorf("%s: %w", m.Name, err)
		}
	}
	from := h.steps.CompatibleFrom()
	if v.Have > 0 && from > v.Have {
		if _, err := q.ExecContext(ctx, endLeasesSQL); err != nil {
			return err
		}
	}
	for name, value := range map[string]int{"version": len(h.steps), "shards": v.Shards, "compatible_from": from} {
		if _, err := q.ExecContext(ctx, setMetaSQL, name, value); err != nil {
			return err
		}
	}
	return nil
}

// dropEmptyDump prepares a database whose tables have no version, as after a schema-only dump. It
// drops them so that the migrations can run, unless one has rows. It returns their number of shards,
// or 0 if there are none.
func (h history) dropEmptyDump(ctx context.Context, q querier) (shards int, err error) {
	// A table that only has the name of a message table is no dump, and must stay.
	err = sqltx.Value(ctx, q, `SELECT count(*) FROM sqlite_schema WHERE type = 'table' AND rtrim(name, '0123456789') = 'postrider_log_'
		AND EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'postrider_cursor')`, &shards)
	if err != nil || shards == 0 {
		return 0, err
	}
	var tables []string
	script := strings.ReplaceAll(h.script(0, shards), "IF NOT EXISTS ", "")
	err = sqltx.EachRow(ctx, q, `SELECT name FROM sqlite_schema WHERE type = 'table' AND instr(?, 'CREATE TABLE ' || name || ' (')`, []any{script}, func(scan func(...any) error) error {
		tables = append(tables, "")
		return scan(&tables[len(tables)-1])
	})
	if err != nil {
		return 0, err
	}
	var drop string
	for _, table := range tables {
		var hasRows bool
		if err := sqltx.Value(ctx, q, "SELECT EXISTS (SELECT 1 FROM "+table+")", &hasRows); err != nil {
			return 0, err
		}
		if hasRows {
			return 0, fmt.Errorf("postrider_meta has no version but %s has rows: this may be a partial restore. Restore the whole file from a backup", table)
		}
		drop += "DROP TABLE " + table + ";"
	}
	_, err = q.ExecContext(ctx, drop)
	return shards, err
}

const largePayloadsSQL = `UPDATE sqlite_schema SET sql = replace(sql, 'length(payload) <= 16777216', 'length(payload) <= 67108864')
	WHERE type = 'table' AND name GLOB 'postrider_log_[0-9]*'`

// AllowLargePayloads lets the tables accept payloads of up to outbox.MaxLargePayload bytes. Call it
// after Migrate. It works in one transaction and copies no row, so applications and relays can keep
// running. A second call changes nothing. See also outbox.Writer.WithLargePayloads.
func AllowLargePayloads(ctx context.Context, db *sql.DB) error {
	// SQLite cannot alter a check. These are its own steps for a change that does not affect what is
	// stored: https://www.sqlite.org/lang_altertable.html#otheralter
	return inMigration(ctx, db, func(q querier) error {
		if err := checkUsable(ctx, q); err != nil {
			return err
		}
		var version int
		if err := q.QueryRowContext(ctx, "PRAGMA schema_version").Scan(&version); err != nil {
			return err
		}
		_, err := q.ExecContext(ctx, fmt.Sprintf("PRAGMA writable_schema = ON; %s; PRAGMA schema_version = %d", largePayloadsSQL, version+1))
		_, reset := q.ExecContext(context.WithoutCancel(ctx), "PRAGMA writable_schema = RESET")
		return errors.Join(err, reset)
	})
}
