// Package trigger_test tests the SQL function capture and the triggers that it creates, on the oldest
// and the newest PostgreSQL, with the roles of `postrider migrate print --roles`.
package trigger_test

import (
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/postrider/postrider/internal/postgres/captured"
	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/store/pgstore"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

func TestCapture(t *testing.T) {
	t.Parallel()
	for _, version := range []string{pgserver.Version14, pgserver.Version18} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			server := pgtest.ServerOf(t, version)
			admin := connect(t, server.URL("postgres"))
			admin.exec(loginRoles)
			run := func(name string, test func(*fixture)) {
				t.Run(name, func(t *testing.T) {
					f := connect(t, pgtest.DatabaseOn(t, server))
					f.server, f.version = server, version
					f.install()
					f.useRoles()
					test(f)
				})
			}
			run("messages", testMessages)
			run("refusals", testRefusals)
			run("migrations", testMigrations)
			run("privileges", testPrivileges)
			run("sessions", testSessions)
			run("restore", testRestore)
			run("restore one table", testRestoreOneTable)
			run("replaced partition", testReplacedPartition)
			run("partitions in status", testPartitionsInStatus)
			run("partitions of a loaded database", testPartitionsOfALoadedDatabase)
			run("sequence", testSequence)
			run("reports", testReports)
			run("repair", testRepair)
		})
	}
}

// loginRoles are the application, which owns its tables, a role that only writes to them, one for status and one for relays.
const loginRoles = `CREATE ROLE app LOGIN PASSWORD 'p'; CREATE ROLE clerk LOGIN PASSWORD 'p'; CREATE ROLE watcher LOGIN PASSWORD 'p'; CREATE ROLE runner LOGIN PASSWORD 'p'`

const (
	orders        = `CREATE TABLE orders (id int PRIMARY KEY, status text, note text);`
	captureOrders = `SELECT postrider.capture('orders', topic => 'orders', columns => '{status}');`
	partitioned   = `CREATE TABLE orders (id int PRIMARY KEY, status text, note text) PARTITION BY RANGE (id);
		CREATE TABLE low (note text, status text, id int NOT NULL); ALTER TABLE orders ATTACH PARTITION low FOR VALUES FROM (0) TO (10);
		CREATE TABLE high PARTITION OF orders FOR VALUES FROM (10) TO (20);`
)

// fixture is a superuser's session, which can act as other roles.
type fixture struct {
	*testing.T
	server  *pgserver.Server
	version string
	url     string
	conn    *pgx.Conn
	role    string
	notices *strings.Builder
	seen    int64 // the last message that sends has seen
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func connect(t *testing.T, url string) *fixture {
	t.Helper()
	config := must(pgx.ParseConfig(url))(t)
	config.DefaultQueryExecMode = pgx.QueryExecModeDescribeExec
	notices := new(strings.Builder)
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { notices.WriteString(n.Severity + ": " + n.Message + "\n") }
	f := &fixture{T: t, url: url, conn: must(pgx.ConnectConfig(t.Context(), config))(t), role: superuser, notices: notices}
	t.Cleanup(func() { f.conn.Close(t.Context()) })
	return f
}

// install uses one shard, so that all messages have one order.
func (f *fixture) install() {
	f.Helper()
	must(pgstore.Migrate(f.Context(), f.conn, pgstore.Options{Shards: 1}))(f)
}

// useRoles gives each role its least privileges, and becomes the application.
func (f *fixture) useRoles() {
	f.Helper()
	f.exec(must(pgstore.RolesScript(pgstore.Options{Shards: 1}, pgstore.Roles{}))(f))
	f.exec(`GRANT postrider_writer TO app; GRANT postrider_viewer TO watcher; REVOKE ALL ON SCHEMA public FROM PUBLIC;
		GRANT ALL ON SCHEMA public TO app; GRANT USAGE ON SCHEMA public TO clerk; GRANT CREATE ON DATABASE ` + f.conn.Config().Database + ` TO app`)
	f.become("app")
}

const superuser = "DEFAULT"

// become changes the session's role, and returns a function that changes it back.
func (f *fixture) become(role string) (back func()) {
	f.Helper()
	before := f.role
	f.exec("SET SESSION AUTHORIZATION " + role)
	f.role = role
	return func() { f.become(before) }
}

func (f *fixture) execAs(role, sql string) {
	f.Helper()
	back := f.become(role)
	f.exec(sql)
	back()
}

func (f *fixture) urlOf(role string) string {
	u := must(url.Parse(f.url))(f)
	u.User = url.UserPassword(role, "p")
	return u.String()
}

// try runs a test in a transaction that is rolled back.
func (f *fixture) try(name string, test func(*fixture)) {
	f.Run(name, func(t *testing.T) {
		inner := *f
		inner.T = t
		inner.exec("BEGIN")
		defer inner.exec("ROLLBACK")
		test(&inner)
	})
}

func (f *fixture) exec(sql string) {
	f.Helper()
	if _, err := f.conn.Exec(f.Context(), sql); err != nil {
		f.Fatalf("%.300s: %v", sql, err)
	}
}

// query returns the values of one column, separated by " | ".
func (f *fixture) query(sql string) (text string) {
	f.Helper()
	if err := f.conn.QueryRow(f.Context(), "SELECT array_to_string(ARRAY("+sql+"), ' | ')").Scan(&text); err != nil {
		f.Fatalf("%s: %v", sql, err)
	}
	return text
}

func (f *fixture) wants(sql, want string) {
	f.Helper()
	if got := f.query(sql); got != want {
		f.Errorf("%s:\n got %s\nwant %s", sql, got, want)
	}
}

// sends runs a statement, and checks all new messages, each written as type, key and payload.
func (f *fixture) sends(sql string, want ...string) {
	f.Helper()
	f.exec(sql)
	back := f.become(superuser)
	var got []string
	var message string
	rows, _ := f.conn.Query(f.Context(), `SELECT seq, concat_ws(' ', type, key, convert_from(payload, 'UTF8')) FROM postrider.log_0 WHERE seq > $1 ORDER BY seq`, f.seen)
	must(pgx.ForEachRow(rows, []any{&f.seen, &message}, func() error {
		got = append(got, message)
		return nil
	}))(f)
	back()
	if strings.Join(got, "\n") != strings.Join(want, "\n") {
		f.Errorf("%s:\n got %s\nwant %s", sql, strings.Join(got, "\n     "), strings.Join(want, "\n     "))
	}
}

// fails runs a statement in the open transaction. Its error and hint must have the texts.
func (f *fixture) fails(sql string, texts ...string) *pgconn.PgError {
	f.Helper()
	f.exec("SAVEPOINT attempt")
	_, err := f.conn.Exec(f.Context(), sql)
	var failure *pgconn.PgError
	if !errors.As(err, &failure) {
		f.Fatalf("%s: the error is %v", sql, err)
	}
	f.exec("ROLLBACK TO attempt")
	for _, text := range texts {
		if !strings.Contains(failure.Message+" "+failure.Hint, text) {
			f.Errorf("%s: the error lacks %q: %s. %s", sql, text, failure.Message, failure.Hint)
		}
	}
	return failure
}

// tables returns the captured tables as a role sees them that has no privilege on their schema.
func (f *fixture) tables() []*captured.Table {
	f.Helper()
	back := f.become("watcher")
	all := must(captured.All(f.Context(), f.conn, "postrider"))(f)
	back()
	return all
}

// healthy checks that one table is captured, without a fault or a gap.
func (f *fixture) healthy() *captured.Table {
	f.Helper()
	all := f.tables()
	if len(all) != 1 {
		f.Fatalf("%d tables are captured", len(all))
	}
	if all[0].Fault.Why != "" || all[0].Gap != "" {
		f.Fatalf("%s%s", all[0].Fault, all[0].Gap)
	}
	return all[0]
}

// generated lists all that capture creates.
const generated = `SELECT proname FROM pg_proc WHERE proname ~ '^postrider_capture_' UNION ALL SELECT relname FROM pg_class WHERE relname ~ '^postrider_capture_'
	UNION ALL SELECT tgname FROM pg_trigger WHERE tgname ~ '^postrider_capture_'`
