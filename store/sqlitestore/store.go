package sqlitestore

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync"

	_ "modernc.org/sqlite" // driver "sqlite"

	"github.com/postrider/postrider/internal/storage/sqlstore"
)

// Options are the settings of a Store. The zero value is ready to use.
type Options struct {
	// Shards is the number of shards of a new store. 0 means DefaultShards. For an existing store,
	// it must be 0 or the number that the store has.
	Shards int
}

func (o Options) check() error {
	if o.Shards < 0 || o.Shards > maxShards {
		return fmt.Errorf("sqlitestore: %d shards: choose 1 to %d, or 0 for %d", o.Shards, maxShards, DefaultShards)
	}
	return nil
}

// Store is an outbox in one SQLite file. It implements relay.Store, and is safe for concurrent use. Any number
// of processes on one machine may have the same file open.
type Store struct {
	*sharedStore

	file     *file
	released sync.Once
	// appDB is the pool for the application.
	appDB *sql.DB
	// durableDB is one connection that gives leases up. Its commits wait for the disk. This also
	// makes everything durable that was settled before.
	durableDB *sql.DB
	// settleDB is one connection that takes leases and settles. It does not wait for the disk. If a
	// power failure undoes its commits, messages are repeated, but none is lost.
	settleDB *sql.DB
	// writeGroup runs the transactions of leases, on both connections.
	writeGroup writeGroup
	// readDB is the pool that reads messages.
	readDB *sql.DB
	// prepared are queries on readDB that leases run all the time.
	prepared preparedStatements
	logWatch logWatch
}

type sharedStore = sqlstore.Store

// SQLite has one writer at a time. So more connections would cost memory and bring nothing.
const (
	appConnections = 32
	// readConnections are for all leases together. One of them watches for commits.
	readConnections = 8
)

// Open opens the database file and migrates it. If there is no file, Open creates one. Close the
// Store when no Lease is in use any more.
//
// No other SQLite library may have the file open in this process (see the package comment). If a
// connection of another library enqueues messages, or records handled ones, it gets an error.
func Open(ctx context.Context, path string, o Options) (*Store, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if path == "" || strings.HasPrefix(path, ":memory:") {
		return nil, errors.New("sqlitestore: a store needs a file: in memory, every connection would have a separate database")
	}
	f, err := openFiles.open(path)
	if err != nil {
		return nil, fmt.Errorf("sqlitestore: open %s: %w", path, err)
	}
	s := &Store{file: f}
	for _, p := range []struct {
		db      **sql.DB
		pragmas []string
	}{
		{&s.appDB, nil},
		{&s.durableDB, nil},
		{&s.settleDB, []string{"synchronous(NORMAL)"}},
		{&s.readDB, []string{"query_only(1)"}},
	} {
		db, err := OpenDB(DSN(path, p.pragmas...))
		if err != nil {
			return nil, errors.Join(fmt.Errorf("sqlitestore: open %s: %w", path, err), s.Close())
		}
		*p.db = db
	}
	s.durableDB.SetMaxOpenConns(1)
	s.settleDB.SetMaxOpenConns(1)
	for db, most := range map[*sql.DB]int{s.appDB: appConnections, s.readDB: readConnections} {
		db.SetMaxOpenConns(most)
		db.SetMaxIdleConns(most)
	}
	if err := s.prepare(ctx, o); err != nil {
		return nil, errors.Join(fmt.Errorf("sqlitestore: open %s: %w", path, err), s.Close())
	}
	return s, nil
}

func (s *Store) prepare(ctx context.Context, o Options) error {
	if err := Migrate(ctx, s.appDB, o); err != nil {
		return err
	}
	v, err := Status(ctx, s.appDB)
	if err != nil {
		return err
	}
	s.sharedStore = sqlstore.NewStore(engine{store: s, silence: sqlstore.NewSilence()}, v.Shards, s.readDB, s.settleDB)
	s.logWatch.db, s.logWatch.file, s.prepared.db = s.readDB, s.file, s.readDB
	return nil
}

// DSN returns a data source name for modernc.org/sqlite (driver name "sqlite"). It opens path with
// the settings that the package comment lists. You may add more pragmas, each written like
// "cache_size(-8000)".
func DSN(path string, pragmas ...string) string {
	q := url.Values{
		"_txlock": {"immediate"},
		// This comes first, because setting the journal mode can meet a lock.
		"_busy_timeout": {"10000"},
		"_pragma":       append([]string{"journal_mode(WAL)", "synchronous(FULL)", "foreign_keys(1)"}, pragmas...),
	}
	return "file:" + (&url.URL{Path: path}).EscapedPath() + "?" + q.Encode()
}

// DB returns a pool for the application's own tables and transactions. It was opened with OpenDB.
// It belongs to the Store, so do not close it. It has at most 32 connections, which SetMaxOpenConns
// can change. Inside a transaction, run your queries on the transaction rather than on the pool.
func (s *Store) DB() *sql.DB { return s.appDB }

// Close closes the Store's connections, DB included.
func (s *Store) Close() error {
	errs := []error{s.logWatch.close()}
	for _, db := range []*sql.DB{s.readDB, s.settleDB, s.durableDB, s.appDB} {
		if db != nil {
			errs = append(errs, db.Close())
		}
	}
	s.released.Do(func() { errs = append(errs, openFiles.release(s.file)) })
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("sqlitestore: close: %w", err)
	}
	return nil
}

// logTable returns the name of the table with a shard's messages.
func logTable(shard int) string { return fmt.Sprintf("postrider_log_%d", shard) }
