// Package reshard runs postrider reshard while applications write, interrupts it, and uses the outbox afterwards.
package reshard

import (
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/sqlwait"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m, programs.Postrider)) }

// These roles log in. Each but the superuser has one role of the roles script.
const (
	superuser   = "postgres"
	owner       = "deploy"
	application = "shop"
	relay       = "relay"
	operator    = "oncall"
)

const (
	// Each write adds its messages to the table written, in the same transaction.
	tablesSQL = `CREATE TABLE written (n bigint PRIMARY KEY, topic text, key text);
		CREATE TABLE products (id text PRIMARY KEY, n bigint);
		CREATE TABLE invoices (id bigint PRIMARY KEY, key text, payload text, status text DEFAULT 'pending')`

	loginsSQL = `CREATE ROLE deploy LOGIN PASSWORD '%[1]s' IN ROLE postrider_owner;
		CREATE ROLE shop LOGIN PASSWORD '%[1]s' IN ROLE postrider_writer;
		CREATE ROLE relay LOGIN REPLICATION PASSWORD '%[1]s' IN ROLE postrider_relay;
		CREATE ROLE oncall LOGIN PASSWORD '%[1]s' IN ROLE postrider_operator;
		GRANT CREATE ON SCHEMA public TO shop;
		GRANT INSERT ON written, invoices TO shop;
		ALTER TABLE products OWNER TO shop;
		CREATE PUBLICATION postrider FOR TABLE postrider.log_0, postrider.log_1, postrider.log_2, postrider.log_3 WITH (publish = 'insert');
		ALTER PUBLICATION postrider OWNER TO postrider_owner;
		SET LOCAL ROLE shop;
		SELECT postrider.capture('products', 'orders', '{n}')`

	routesYAML = `routes:
- {name: orders, topics: [orders, probes], on_failure: hold, to: '%[1]s/orders#%[2]s'}
- {name: archive, topics: [orders], on_failure: hold, to: '%[1]s/archive#%[2]s'}
- {name: invoices, topics: [invoices], to: '%[1]s/invoices#%[2]s'}
`
)

// routesOf has the routes of each topic.
var routesOf = map[string][]string{"orders": {"orders", "archive"}, "invoices": {"invoices"}}

// shop is an outbox with a captured and an adopted table. It has a server of its own, because roles belong to the
// server, and a new replication slot waits for all of its transactions.
type shop struct {
	t        *testing.T
	server   *pgserver.Server
	database string
	password string
	pool     *pgxpool.Pool // of the superuser
	config   string        // the flag
	receiver *receiver
	numbers  *atomic.Int64 // the last one that a message has got
}

// newShop returns a shop with 4 shards.
func newShop(t *testing.T) *shop {
	testsize.Slow(t)
	s := &shop{t: t, server: pgtest.Server(t, "fsync=off"), database: "postgres", password: uuid.NewString(), numbers: new(atomic.Int64)}
	s.pool = s.connect(s.url(superuser))
	s.listen()
	s.run(superuser, "migrate up --shards 4")
	s.exec(tablesSQL)
	s.run(superuser, "adopt --table invoices --map topic=invoices,pending=pending,sent=sent,failed=failed --move --yes")
	s.exec(s.run(superuser, "migrate print --roles"))
	s.exec(fmt.Sprintf(loginsSQL, s.password))
	return s
}

// listen gives the routes a new receiver.
func (s *shop) listen() {
	s.receiver = newReceiver(s.t)
	path := filepath.Join(s.t.TempDir(), "postrider.yaml")
	s.must(os.WriteFile(path, fmt.Appendf(nil, routesYAML, s.receiver.url, "signed=false&timeout=2m&allow=127.0.0.1"), 0o600))
	s.config = "--config=" + path
}

// in returns the same shop for a subtest.
func (s *shop) in(t *testing.T) *shop {
	same := *s
	same.t = t
	return &same
}

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) url(role string) string {
	u, err := url.Parse(s.server.URL(s.database))
	s.must(err)
	if role != superuser {
		u.User = url.UserPassword(role, s.password)
	}
	return u.String()
}

func (s *shop) connect(url string) *pgxpool.Pool {
	pool, err := pgxpool.New(s.t.Context(), url)
	s.must(err)
	s.t.Cleanup(pool.Close)
	return pool
}

func (s *shop) exec(statement string, args ...any) {
	s.t.Helper()
	if _, err := s.pool.Exec(s.t.Context(), statement, args...); err != nil {
		s.t.Fatalf("%.200s: %v", statement, err)
	}
}

// column returns the only column of a query.
func column[T any](s *shop, query string, args ...any) []T {
	s.t.Helper()
	rows, _ := s.pool.Query(s.t.Context(), query, args...) // CollectRows returns the error
	all, err := pgx.CollectRows(rows, pgx.RowTo[T])
	s.must(err)
	return all
}

func (s *shop) awaitSome(what, query string) {
	s.t.Helper()
	sqlwait.Some(s.t, programs.Patience, s.url(superuser), what, query)
}

func (s *shop) awaitNone(what, query string) {
	s.t.Helper()
	sqlwait.None(s.t, programs.Patience, s.url(superuser), what, query)
}

func (s *shop) arguments(role, command string) []string {
	return append(strings.Fields(command), "--db", s.url(role))
}

// run returns the output of a command, which must succeed.
func (s *shop) run(role, command string) string {
	s.t.Helper()
	code, stdout, stderr := programs.Run(s.t, programs.Environment(s.t), programs.Postrider, s.arguments(role, command)...)
	if code != 0 {
		s.t.Fatalf("%s: exit code %d\n%s%s", command, code, stdout, stderr)
	}
	return stdout
}

func (s *shop) start(role, command string) *programs.Process {
	return programs.Start(s.t, programs.Environment(s.t), programs.Postrider, s.arguments(role, command)...)
}

// startToEnd starts a command that may end by itself.
func (s *shop) startToEnd(role, command string) *programs.Process {
	p := s.start(role, command)
	p.End(0) // sends no signal
	return p
}

// expectEnd waits for a command's end, and checks its exit code and output.
func (s *shop) expectEnd(p *programs.Process, code int, text string) {
	s.t.Helper()
	if got := p.Code(); got != code || !strings.Contains(p.Output.String(), text) {
		s.t.Fatalf("exit code %d, want %d and %q", got, code, text)
	}
}

// startRelay starts a relay whose lease outlasts a busy machine, unless the flags set another.
func (s *shop) startRelay(flags string) *programs.Process {
	if !strings.Contains(flags, "--lease") {
		flags += " --lease 2m"
	}
	p := s.start(relay, "relay --http off "+s.config+" "+flags)
	p.AwaitStart()
	return p
}

func (s *shop) shards() int {
	return column[int](s, `SELECT value::int FROM postrider.meta WHERE name = 'shards'`)[0]
}

// storedSQL returns a query for the rows of all message tables, with their shard and the number in their payload.
func (s *shop) storedSQL() string {
	var parts []string
	for shard := range s.shards() {
		parts = append(parts, fmt.Sprintf(`SELECT %d AS shard, (convert_from(payload, 'UTF8')::json->>'n')::bigint AS n, * FROM postrider.log_%[1]d`, shard))
	}
	return "(" + strings.Join(parts, " UNION ALL ") + ")"
}

// expectStored checks that each written message is stored once, in its key's shard, or else waits as a timer.
func (s *shop) expectStored() {
	s.t.Helper()
	wrong := column[string](s, `SELECT format('message %s of key %L is in the shards %s', n, w.key, array_agg(shard))
		FROM written AS w LEFT JOIN `+s.storedSQL()+` AS m USING (n) WHERE w.key NOT IN (SELECT key FROM postrider.timer)
		GROUP BY n, w.key HAVING count(shard) <> 1 OR w.key <> '' AND min(shard) <> postrider.shard_of(w.key) LIMIT 5`)
	if len(wrong) > 0 {
		s.t.Fatal(strings.Join(wrong, "\n"))
	}
}
