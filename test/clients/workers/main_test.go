//go:build unix

// Package workers tests `postrider worker`, the handlers that Node.js and Python run with it, and the
// packages that bundle the binary.
package workers

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtemplate"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/mysqlstore"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/store/sqlitestore"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func slow(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// database is a migrated outbox.
type database struct {
	*sql.DB
	t        *testing.T
	url      string
	prefix   string // of Postrider's tables
	inserter outbox.Inserter[*sql.Tx]
}

func postgres(t *testing.T) *database {
	url := pgtemplate.Migrated(t, pgstore.Options{})
	db := must(sql.Open("pgx", url))
	t.Cleanup(func() { _ = db.Close() })
	return &database{db, t, url, "postrider.", pgstore.SQL{}}
}

func postgresAt(t *testing.T, url string) *database {
	return migrated(&database{must(sql.Open("pgx", url)), t, url, "postrider.", pgstore.SQL{}})
}

func mariaDB(t *testing.T) *database { return mariaDBAt(t, mysqltest.Database(t, mysqltest.MariaDB)) }

func mariaDBAt(t *testing.T, login *mysql.Config) *database {
	return migrated(&database{mysqltest.Open(t, login), t, mysqltest.URL(login), "postrider_", mysqlstore.SQL{}})
}

func sqlite(t *testing.T) *database {
	path := filepath.Join(t.TempDir(), "shop.db")
	db := must(sqlitestore.OpenDB("file:" + path + "?_pragma=busy_timeout(60000)&_txlock=immediate"))
	return migrated(&database{db, t, "sqlite:" + path, "postrider_", sqlitestore.SQL{}})
}

func onEachDatabase(t *testing.T, test func(*testing.T, *database)) {
	slow(t)
	for name, open := range map[string]func(*testing.T) *database{"PostgreSQL": postgres, "MariaDB": mariaDB, "SQLite": sqlite} {
		t.Run(name, func(t *testing.T) { test(t, open(t)) })
	}
}

func migrated(d *database) *database {
	d.t.Cleanup(func() { _ = d.Close() })
	d.command("migrate", "up")
	return d
}

// command runs postrider on the database, and returns its output.
func (d *database) command(args ...string) string {
	d.t.Helper()
	code, stdout, stderr := programs.Run(d.t, programs.Environment(d.t, "POSTRIDER_DB="+d.url), programs.Postrider, args...)
	if code != 0 {
		d.t.Fatalf("postrider %v: exit code %d\n%s%s", args, code, stdout, stderr)
	}
	return stdout
}

func order(key, payload string) outbox.Message {
	return outbox.Message{Topic: "orders", Key: key, Payload: []byte(payload)}
}

func (d *database) enqueue(msgs ...outbox.Message) {
	d.t.Helper()
	tx := must(d.Begin())
	check(d.t, outbox.NewWriter(d.inserter).Enqueue(d.t.Context(), tx, msgs...))
	check(d.t, tx.Commit())
}

// await waits until a query returns the wanted value. In the query, @ is the prefix of Postrider's tables.
func (d *database) await(want any, query string) {
	d.t.Helper()
	programs.Eventually(d.t, query, nil, func() error {
		var got string
		err := d.QueryRow(strings.ReplaceAll(query, "@", d.prefix)).Scan(&got)
		return programs.Unless(got == fmt.Sprint(want), "got %q (%v), want %v", got, err, want)
	})
}

// idOne returns the literal of the UUID 1.
func (d *database) idOne() string {
	const literal = "'00000000000000000000000000000001'"
	if d.prefix == "postrider." {
		return literal
	}
	return "x" + literal
}
