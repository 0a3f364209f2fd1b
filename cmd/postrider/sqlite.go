package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/relay"
	"github.com/postrider/postrider/store/sqlitestore"
)

// sqlite is a database file. look only reads the file. It is nil if the file does not exist
// and must not be created.
type sqlite struct {
	c     *config.Config
	look  *sql.DB
	write *sql.DB // nil until a command changes something
	store *sqlitestore.Store
}

// noFile says that a database file does not exist. Most often its path is mistyped.
const noFile = "the file does not exist"

// isMissing reports whether the database is a file that does not exist.
func isMissing(d config.Database) bool {
	if d.Kind != config.SQLite {
		return false
	}
	_, err := os.Stat(d.Path)
	return errors.Is(err, fs.ErrNotExist)
}

func openSQLite(ctx context.Context, c *config.Config, create bool) (database, error) {
	db := &sqlite{c: c}
	mode := "ro"
	switch info, err := os.Stat(c.Database.Path); {
	case errors.Is(err, fs.ErrNotExist) && create:
		mode = "rwc"
	case errors.Is(err, fs.ErrNotExist):
		return db, nil
	case err != nil:
		return nil, cannotOpen(c, err)
	case info.IsDir():
		return nil, cannotOpen(c, errors.New("it is a directory, not a file"))
	}
	look, err := sqlitestore.OpenDB("file:" + (&url.URL{Path: c.Database.Path}).EscapedPath() + "?mode=" + mode + "&_pragma=busy_timeout(10000)")
	if err != nil {
		return nil, cannotOpen(c, err)
	}
	db.look = look
	if err := db.Ping(ctx); err != nil {
		return nil, errors.Join(cannotOpen(c, err), look.Close())
	}
	return db, nil
}

// sqliteScript returns the script of sqlitestore as one transaction.
func sqliteScript(from, shards int) (string, error) {
	script, err := sqlitestore.ScriptFrom(from, shards)
	return "BEGIN IMMEDIATE;\n" + script + "COMMIT;\n", err
}

// emptySQLite returns the version information of an empty database.
func emptySQLite(ctx context.Context) (sqlitestore.Version, error) {
	empty, err := sql.Open("sqlite", ":memory:")
	if err != nil {
		return sqlitestore.Version{}, err
	}
	v, err := sqlitestore.Status(ctx, empty)
	return v, errors.Join(err, empty.Close())
}

func cannotOpen(c *config.Config, err error) error {
	return &failure{
		code: exitConnect, err: fmt.Errorf("cannot open the database %s: %w", c.Database, err),
		next: "check the path, that this user may write the file and its directory, and that it is an SQLite database",
	}
}

// Ping also reads the header of the file. Opening a database does not do that.
func (s *sqlite) Ping(ctx context.Context) error {
	_, err := sqlitestore.Status(ctx, s.look)
	return err
}

func (s *sqlite) Status(ctx context.Context) (status, error) {
	read := emptySQLite
	if s.look != nil {
		read = func(ctx context.Context) (sqlitestore.Version, error) { return sqlitestore.Status(ctx, s.look) }
	}
	v, err := read(ctx)
	if err != nil {
		return status{}, err
	}
	st := status{Shards: v.Shards, Version: v.Have, Known: v.Known, CompatibleFrom: v.CompatibleFrom, Missing: v.Pending}
	if err := v.Usable(); errors.Is(err, sqlitestore.ErrNewer) {
		return st, err
	}
	return st, nil
}

func (s *sqlite) Relays(ctx context.Context) ([]admin.RelayStatus, error) {
	if s.look == nil {
		return nil, sqlitestore.ErrNoTables
	}
	return sqlitestore.Members(ctx, s.look)
}

// Migrate tries to get the lock until the timeout is over. While it waits, other writers do
// not have to wait for it.
func (s *sqlite) Migrate(ctx context.Context, o migrating) ([]string, error) {
	before, err := s.Status(ctx)
	if err != nil {
		return nil, err
	}
	db, err := sql.Open("sqlite", sqlitestore.DSN(s.c.Database.Path))
	if err != nil {
		return nil, cannotOpen(s.c, err)
	}
	applied := before.Missing
	for end := time.Now().Add(o.timeout); ; {
		if o.inboxOnly {
			applied, err = appliedInbox(sqlitestore.MigrateInbox(ctx, db))
		} else {
			err = sqlitestore.Migrate(ctx, db, sqlitestore.Options{Shards: o.shards})
		}
		if err == nil && o.largePayloads {
			err = sqlitestore.AllowLargePayloads(ctx, db)
		}
		if !sqlitestore.IsBusy(err) || time.Now().After(end) {
			break
		}
	}
	if err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return applied, db.Close()
}

func (s *sqlite) Store(ctx context.Context, _ *slog.Logger) (relay.Store, error) {
	store, err := sqlitestore.Open(ctx, s.c.Database.Path, sqlitestore.Options{})
	if err != nil {
		return nil, cannotOpen(s.c, err)
	}
	s.store = store
	return store, nil
}

func (s *sqlite) Admin(_ context.Context, write bool) (admin.Store, error) {
	if s.look == nil {
		return nil, sqlitestore.ErrNoTables
	}
	if !write {
		return sqlitestore.NewAdmin(s.look), nil
	}
	db, err := sqlitestore.OpenDB(sqlitestore.DSN(s.c.Database.Path) + "&mode=rw")
	if err != nil {
		return nil, cannotOpen(s.c, err)
	}
	s.write = db
	return sqlitestore.NewAdmin(db), nil
}

func (s *sqlite) Close() error {
	var errs []error
	if s.store != nil {
		errs = append(errs, s.store.Close())
	}
	if s.write != nil {
		errs = append(errs, s.write.Close())
	}
	if s.look != nil {
		errs = append(errs, s.look.Close())
	}
	return errors.Join(errs...)
}
