// Package mysqltest gives tests databases on real MySQL and MariaDB servers. A test that uses it
// does not run in the first tier.
package mysqltest

import (
	"context"
	"database/sql"
	"net/url"
	"os"
	"slices"
	"sync"
	"testing"

	"github.com/go-sql-driver/mysql"

	"github.com/postrider/postrider/internal/servers/mysqlserver"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// Flavor is a kind and version of server.
type Flavor = mysqlserver.Flavor

// The servers that are tested.
const (
	MariaDB = mysqlserver.MariaDB
	MySQL8  = mysqlserver.MySQL8
	MySQL9  = mysqlserver.MySQL9
)

// EnvFlavor is the environment variable that makes Each, Either and One use only one Flavor.
const EnvFlavor = "POSTRIDER_TEST_MYSQL"

var flavors = []Flavor{MariaDB, MySQL8, MySQL9, mysqlserver.MySQL80}

// Each runs test on MariaDB and MySQL8, and in the whole matrix also on MySQL9 and MySQL 8.0.
func Each(t *testing.T, test func(t *testing.T, f Flavor)) {
	t.Helper()
	run(t, testsize.Sample(flavors, MariaDB, MySQL8), test)
}

// Either is like Each, but outside the whole matrix the test's name selects one of the two. It is for tests whose
// siblings use the same code on the other server.
func Either(t *testing.T, test func(t *testing.T, f Flavor)) {
	t.Helper()
	run(t, testsize.Sample(flavors, testsize.OneOf(t.Name(), MariaDB, MySQL8)...), test)
}

// One is like Each, but uses only MariaDB outside the whole matrix. It is for expensive tests of code that
// does not depend on the kind of server.
func One(t *testing.T, test func(t *testing.T, f Flavor)) {
	t.Helper()
	run(t, testsize.Sample(flavors, MariaDB), test)
}

func run(t *testing.T, on []Flavor, test func(*testing.T, Flavor)) {
	t.Helper()
	testsize.Slow(t)
	if only := os.Getenv(EnvFlavor); only != "" {
		on = []Flavor{Flavor(only)}
	}
	for _, f := range on {
		t.Run(string(f), func(t *testing.T) { test(t, f) })
	}
}

// smallFlags are the flags of every test's server.
var smallFlags = []string{"--performance-schema=OFF", "--innodb-use-native-aio=OFF", "--max-connections=1000", "--max-allowed-packet=64M"}

// fastFlags give up durability for speed.
var fastFlags = []string{"--innodb-flush-log-at-trx-commit=0", "--innodb-flush-method=nosync", "--innodb-doublewrite=OFF", "--skip-log-bin",
	"--innodb-file-per-table=OFF", "--innodb-stats-persistent=OFF", "--loose-debug-no-sync", "--loose-innodb-log-writer-threads=OFF"}

// shared has a function for each Flavor, which starts its shared server once.
var shared sync.Map

// Database returns root's login to an empty database. The tests of a process share its server, so
// do not change global settings. The server is not durable, and has no binary log.
func Database(t testing.TB, f Flavor) *mysql.Config {
	t.Helper()
	testsize.Slow(t)
	start, _ := shared.LoadOrStore(f, sync.OnceValues(func() (*mysqlserver.Server, error) {
		return mysqlserver.New(context.Background(), f, slices.Concat(smallFlags, fastFlags)...)
	}))
	s, err := start.(func() (*mysqlserver.Server, error))()
	if err != nil {
		t.Fatal(err)
	}
	return (&OwnServer{s}).Database(t)
}

// OwnServer is a server that one test may stop, kill and configure.
type OwnServer struct{ *mysqlserver.Server }

// Server starts a durable server that ends with the test. The flags override its settings.
func Server(t testing.TB, f Flavor, flags ...string) *OwnServer {
	t.Helper()
	testsize.Slow(t)
	s, err := mysqlserver.New(t.Context(), f, slices.Concat(smallFlags, flags)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return &OwnServer{s}
}

// Database returns root's login to a new, empty database.
func (s *OwnServer) Database(t testing.TB) *mysql.Config {
	t.Helper()
	cfg, err := s.CreateDatabase(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

// Open returns a pool that is closed when the test ends.
func Open(t testing.TB, cfg *mysql.Config) *sql.DB {
	t.Helper()
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// URL returns the user, password, address and database of cfg as a URL for --db.
func URL(cfg *mysql.Config) string {
	u := url.URL{Scheme: "mysql", User: url.User(cfg.User), Host: cfg.Addr, Path: "/" + cfg.DBName}
	if cfg.Passwd != "" {
		u.User = url.UserPassword(cfg.User, cfg.Passwd)
	}
	return u.String()
}
