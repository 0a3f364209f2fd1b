package deployment

import (
	"path/filepath"
	"testing"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
)

// Store is a kind of database.
type Store string

// The stores. Outside the whole matrix, MariaDB stands for MySQL.
const (
	Postgres Store = "postgres"
	SQLite   Store = "sqlite"
	MySQL    Store = "mysql"
)

// Stores are all of them.
var Stores = []Store{Postgres, SQLite, MySQL}

const shards = 2

// Each runs a test on each store, with tables. It is for tests in which the store matters.
func Each(t *testing.T, test func(*Deployment)) { on(t, Stores, Store.migrated, test) }

// One is like Each, but uses one store outside the whole matrix. A test always gets the same.
func One(t *testing.T, test func(*Deployment)) { OneOf(t, Stores, test) }

// OneOf is like One, but outside the whole matrix the store is one of these.
func OneOf(t *testing.T, sample []Store, test func(*Deployment)) {
	on(t, testsize.Sample(Stores, testsize.OneOf(t.Name(), sample...)...), Store.migrated, test)
}

// WithoutTables runs a test on an empty database of each of the stores.
func WithoutTables(t *testing.T, stores []Store, test func(*Deployment)) {
	on(t, stores, Store.empty, test)
}

func on(t *testing.T, stores []Store, create func(Store, *testing.T, mysqltest.Flavor) string, test func(*Deployment)) {
	testsize.Slow(t)
	t.Parallel()
	for _, s := range stores {
		run := func(t *testing.T, f mysqltest.Flavor) { test(New(t, create(s, t, f))) }
		if s == MySQL {
			mysqltest.One(t, run)
		} else {
			t.Run(string(s), func(t *testing.T) { t.Parallel(); run(t, "") })
		}
	}
}

// empty returns the URL of a database without tables.
func (s Store) empty(t *testing.T, f mysqltest.Flavor) string {
	switch s {
	case Postgres:
		return pgtest.Database(t)
	case SQLite:
		return "sqlite:" + filepath.Join(t.TempDir(), "outbox.db")
	}
	return mysqltest.URL(mysqltest.Database(t, f))
}

// migrated returns the URL of a database with tables, at a fraction of the cost of `migrate up`.
func (s Store) migrated(t *testing.T, f mysqltest.Flavor) string {
	switch s {
	case Postgres:
		return pgtemplate.Migrated(t, pgstore.Options{Shards: shards})
	case SQLite:
		return MigratedSQLite(t, sqlitestore.Options{Shards: shards})
	}
	login := mysqltest.Database(t, f)
	if err := mysqlstore.Migrate(t.Context(), mysqltest.Open(t, login), mysqlstore.Options{Shards: shards}); err != nil {
		t.Fatal(err)
	}
	return mysqltest.URL(login)
}

// MigratedSQLite returns the URL of a new SQLite file with tables.
func MigratedSQLite(t testing.TB, o sqlitestore.Options) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "outbox.db")
	store, err := sqlitestore.Open(t.Context(), path, o)
	if err == nil {
		err = store.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return "sqlite:" + path
}
