// Package order checks that a key's messages follow their commits on PostgreSQL, with the built postrider program.
// The folders failover and reshard, and test/compat, check the same in their situations.
package order

import (
	"net/url"
	"os"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/ledger"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// outbox has two shards. Its server is its own, because roles belong to the server, and a new replication slot
// waits for all of its transactions.
type outbox struct {
	t     *testing.T
	admin string // a superuser's URL
}

func eachSource(t *testing.T, test func(o outbox, source string)) {
	testsize.Slow(t)
	t.Parallel()
	for _, source := range []string{"poll", "wal"} {
		t.Run(source, func(t *testing.T) {
			t.Parallel()
			o := outbox{t, pgtest.Server(t, "fsync=off").URL("postgres")}
			o.run("migrate", "up", "--shards", "2")
			test(o, source)
		})
	}
}

func (o outbox) run(args ...string) string {
	o.t.Helper()
	code, stdout, stderr := programs.Run(o.t, programs.Environment(o.t), programs.Postrider, append(args, "--db", o.admin)...)
	if code != 0 {
		o.t.Fatalf("%v: exit code %d\n%s%s", args, code, stdout, stderr)
	}
	return stdout
}

func (o outbox) exec(sql string) {
	o.t.Helper()
	conn, err := pgx.Connect(o.t.Context(), o.admin)
	if err != nil {
		o.t.Fatal(err)
	}
	defer conn.Close(o.t.Context())
	if _, err := conn.Exec(o.t.Context(), sql); err != nil {
		o.t.Fatalf("%.200s: %v", sql, err)
	}
}

// login creates a role with these options, and returns its URL.
func (o outbox) login(name, options string) string {
	o.t.Helper()
	password := uuid.NewString()
	o.exec(`CREATE ROLE ` + name + ` LOGIN PASSWORD '` + password + `' ` + options)
	u, err := url.Parse(o.admin)
	if err != nil {
		o.t.Fatal(err)
	}
	u.User = url.UserPassword(name, password)
	return u.String()
}

// exercise runs the application with its URL, and a relay with these flags. The lease outlasts a busy machine.
func (o outbox) exercise(source, app string, flags ...string) {
	o.t.Helper()
	l := ledger.New(o.t, o.admin, app)
	l.Finish(l.Exercise(source, func(source string) *programs.Process {
		return programs.Start(o.t, programs.Environment(o.t), programs.Postrider,
			append([]string{"relay", "--http", "off", "--lease", "2m", "--to", l.To, "--source", source}, flags...)...)
	}))
}

func TestMessagesFollowTheirCommits(t *testing.T) {
	eachSource(t, func(o outbox, source string) { o.exercise(source, o.admin, "--db", o.admin) })
}

// All producers share a few sessions, so nothing that a commit leaves in its session may affect the next.
func TestMessagesFollowTheirCommitsBehindPgBouncer(t *testing.T) {
	eachSource(t, func(o outbox, source string) {
		b := pgbouncer.New(o.t, o.admin, "default_pool_size=4")
		o.exercise(source, b.URL("default_query_exec_mode=cache_describe"), "--db", b.URL(), "--direct-database", o.admin)
	})
}

// A writer may neither read nor change messages.
func TestMessagesFollowTheirCommitsWithTheRoles(t *testing.T) {
	eachSource(t, func(o outbox, source string) {
		o.exec(o.run("migrate", "print", "--roles", "--shards", "2"))
		o.exec(`CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.log_1 WITH (publish = 'insert')`)
		o.exercise(source, o.login("shop", "IN ROLE postrider_writer"), "--db", o.login("relay", "REPLICATION IN ROLE postrider_relay"))
	})
}
