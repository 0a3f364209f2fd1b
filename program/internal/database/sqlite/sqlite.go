// Package sqlite is the database.Database for SQLite.
package sqlite

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/google/uuid"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/postrider/postrider/config"
	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/program/internal/advice"
	"github.com/postrider/postrider/program/internal/database"
	"github.com/postrider/postrider/program/internal/doctor"
	"github.com/postrider/postrider/program/internal/prove"
	"github.com/postrider/postrider/program/internal/tail"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// sqlite is a database file. look only reads the file. It is nil if the file does not exist
// and must not be created.
type sqlite struct {
	c     *config.Config
	look  *sql.DB
	write *sql.DB // nil until a command changes something
	store *sqlitestore.Store

	tailed fs.FileInfo // the file that Read has seen last
	origin int64       // counts those files
}

// Missing reports whether the file does not exist.
func Missing(d config.Database) bool {
	_, err := os.Stat(d.Path)
	return errors.Is(err, fs.ErrNotExist)
}

// Open opens the file.
func Open(ctx context.Context, c *config.Config, o database.Opening) (database.Database, error) {
	db := &sqlite{c: c}
	mode := "ro"
	switch info, err := os.Stat(c.Database.Path); {
	case errors.Is(err, fs.ErrNotExist) && o.Create:
		mode = "rwc"
	case errors.Is(err, fs.ErrNotExist):
		return db, nil
	case err != nil:
		return nil, CannotOpen(c, err)
	case info.IsDir():
		return nil, CannotOpen(c, errors.New("it is a directory, not a file"))
	}
	look, err := sqlitestore.OpenDB("file:" + (&url.URL{Path: c.Database.Path}).EscapedPath() + "?mode=" + mode + "&_pragma=busy_timeout(10000)")
	if err != nil {
		return nil, CannotOpen(c, err)
	}
	db.look = look
	if err := db.Ping(ctx); err != nil {
		return nil, errors.Join(CannotOpen(c, err), look.Close())
	}
	return db, nil
}

// Script returns the SQL that creates or updates the tables.
func Script(o pgstore.Options) (string, error) {
	script, err := sqlitestore.ScriptFrom(o.From, o.Shards)
	if o.NoTransaction {
		return script, err
	}
	return "BEGIN IMMEDIATE;\n" + script + "COMMIT;\n", err
}

// Scratch creates the outbox of a run of postrider prove in a new folder beside the file.
func Scratch(ctx context.Context, c *config.Config, run *prove.Config) (err error) {
	ctx, cancel := context.WithTimeout(ctx, prove.ServerTimeout)
	defer cancel()
	if run.Database, err = prove.CreateFile(ctx, filepath.Join(filepath.Dir(c.Database.Path), run.Name)); err != nil {
		return prove.CannotCreate(err, "use a folder that you may write: set TMPDIR, or --db sqlite:FOLDER/any.db")
	}
	return nil
}

// Classify says what an error of SQLite means.
func Classify(err error) database.Fault {
	switch {
	case errors.Is(err, sqlitestore.ErrNoTables):
		return database.NoTables
	case errors.Is(err, sqlitestore.ErrNewer):
		return database.TooNew
	}
	return 0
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

// CannotOpen returns the failure for a file that cannot be used.
func CannotOpen(c *config.Config, err error) error {
	return &advice.Failure{
		Code: advice.ExitConnect, Err: fmt.Errorf("cannot open the database %s: %w", c.Database, err),
		Next: "check the path, that this user may write the file and its directory, and that it is an SQLite database",
	}
}

// Ping also reads the header of the file. Opening a database does not do that.
func (s *sqlite) Ping(ctx context.Context) error {
	_, err := sqlitestore.Status(ctx, s.look)
	return err
}

func (s *sqlite) Status(ctx context.Context) (database.Status, error) {
	read := emptySQLite
	if s.look != nil {
		read = func(ctx context.Context) (sqlitestore.Version, error) { return sqlitestore.Status(ctx, s.look) }
	}
	v, err := read(ctx)
	if err != nil {
		return database.Status{}, err
	}
	st := database.Status{Shards: v.Shards, Version: v.Have, Known: v.Known, CompatibleFrom: v.CompatibleFrom, Missing: v.Pending}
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
func (s *sqlite) Migrate(ctx context.Context, o database.Migrating) ([]string, error) {
	before, err := s.Status(ctx)
	if err != nil {
		return nil, err
	}
	db, err := sql.Open("sqlite", sqlitestore.DSN(s.c.Database.Path))
	if err != nil {
		return nil, CannotOpen(s.c, err)
	}
	applied := before.Missing
	for end := time.Now().Add(o.Timeout); ; {
		if o.InboxOnly {
			applied, err = database.AppliedInbox(sqlitestore.MigrateInbox(ctx, db))
		} else {
			err = sqlitestore.Migrate(ctx, db, sqlitestore.Options{Shards: o.Shards})
		}
		if err == nil && o.LargePayloads {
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

func (s *sqlite) Store(ctx context.Context, _ *slog.Logger) (storage.Store, error) {
	store, err := sqlitestore.Open(ctx, s.c.Database.Path, sqlitestore.Options{})
	if err != nil {
		return nil, CannotOpen(s.c, err)
	}
	s.store = store
	return store, nil
}

func (s *sqlite) Admin(_ context.Context, write bool) (database.AdminStore, error) {
	if s.look == nil {
		return nil, sqlitestore.ErrNoTables
	}
	if !write {
		return sqlitestore.NewAdmin(s.look), nil
	}
	db, err := sqlitestore.OpenDB(sqlitestore.DSN(s.c.Database.Path) + "&mode=rw")
	if err != nil {
		return nil, CannotOpen(s.c, err)
	}
	s.write = db
	return sqlitestore.NewAdmin(db), nil
}

func (s *sqlite) Source() (source, why string) {
	if s.c.Source == config.SourcePoll {
		return config.SourcePoll, "set"
	}
	return config.SourcePoll, "auto: streaming works only with PostgreSQL"
}

func (s *sqlite) Collectors(logger *slog.Logger) []prometheus.Collector {
	return []prometheus.Collector{database.StoreCollector(sqlitestore.NewAdmin(s.look).Status, logger)}
}

func (s *sqlite) Examine(_ context.Context, patient *doctor.Patient) error {
	patient.SQLite = s.look
	return nil
}

// A file has no standby, no roles and no stream, and nothing to report.

func (*sqlite) Primary(context.Context) error                        { return nil }
func (*sqlite) Explain(_ context.Context, err error) error           { return err }
func (*sqlite) Report(context.Context, *slog.Logger)                 {}
func (*sqlite) Start(context.Context) (stop func(), err error)       { return func() {}, nil }
func (*sqlite) Inspect(context.Context, int) ([]admin.Damage, error) { return nil, nil }

func (s *sqlite) Close() error {
	var errs []error
	if s.store != nil {
		errs = append(errs, s.store.Close())
	}
	if s.look != nil {
		errs = append(errs, s.look.Close())
	}
	if s.write != nil { // last, because only a connection that may write moves the -wal into the file
		errs = append(errs, s.write.Close())
	}
	return errors.Join(errs...)
}

func (s *sqlite) Enqueue(ctx context.Context, pages database.Pages) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if status.Version == 0 {
		return sqlitestore.ErrNoTables
	}
	if _, err := s.Admin(ctx, true); err != nil { // opens s.write
		return err
	}
	return database.EnqueueSQL(ctx, s.write, sqlitestore.SQL{}, pages)
}

const handledSQL = `SELECT i.id, i.handled_at FROM json_each(?2) AS w
	CROSS JOIN postrider_inbox AS i ON i.consumer = ?1 AND i.id = unhex(w.value, '-')`

func (s *sqlite) Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error) {
	if s.look == nil {
		return nil, sqlitestore.ErrNoTables
	}
	list, err := json.Marshal(ids)
	if err != nil {
		return nil, err
	}
	return database.HandledSQL(ctx, s.look, handledSQL, consumer, string(list))
}

func (s *sqlite) HasConsumer(ctx context.Context, consumer string) (bool, error) {
	if s.look == nil {
		return false, sqlitestore.ErrNoTables
	}
	handled, err := database.HandledSQL(ctx, s.look, `SELECT id, handled_at FROM postrider_inbox WHERE consumer = ? LIMIT 1`, consumer)
	return len(handled) > 0, err
}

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

// Inbox implements database.Database.
func (s *sqlite) Inbox() inbox.Forgetter { return sqlitestore.Inbox{DB: s.store.DB()} }

// ExpireLeases implements database.Database.
func (s *sqlite) ExpireLeases(ctx context.Context, route, owner string) error {
	_, err := s.store.DB().ExecContext(ctx, `UPDATE postrider_cursor SET token = token + 1,
		expires = min(expires, unixepoch() * 1000000) WHERE route = ? AND owner = ?`, route, owner)
	return err
}
