package frozen

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/servers/pgserver"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/programs"
)

// lease is that of all relays. Two of them outlast pgtx.Patience, which limits a transaction that
// knows no lease. At full size, one does.
var lease = time.Duration(testsize.Pick(3, 10)) * time.Second

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// with returns a URL with one more parameter.
func with(t testing.TB, address, name, value string) string {
	u := must(url.Parse(address))(t)
	q := u.Query()
	q.Set(name, value)
	u.RawQuery = q.Encode()
	return u.String()
}

// newServer starts a server with two more roles. Relays cannot end the sessions of operator.
func newServer(t *testing.T) *pgserver.Server {
	s := pgtest.Server(t, "max_connections=300", "max_wal_senders=40", "max_replication_slots=40", "fsync=off")
	conn := must(pgx.Connect(t.Context(), s.URL("postgres")))(t)
	defer conn.Close(t.Context())
	must(conn.Exec(t.Context(), `CREATE ROLE operator LOGIN SUPERUSER PASSWORD 'test'; CREATE ROLE viewer LOGIN PASSWORD 'test'`))(t)
	return s
}

// rig is a database, and a receiver of webhooks. It refuses the payload "refuse" for good.
type rig struct {
	*testing.T
	url      string
	conn     *pgx.Conn
	env      []string
	to       string
	received sync.Map // payloads
	probes   int
}

func newRig(t *testing.T, s *pgserver.Server) *rig {
	r := &rig{T: t, url: pgtest.DatabaseOn(t, s), env: programs.Environment(t)}
	r.conn = must(pgx.Connect(t.Context(), r.url))(t)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		if r.received.Store(string(body), true); string(body) == "refuse" {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
		}
	}))
	t.Cleanup(func() { receiver.Close(); _ = r.conn.PgConn().Conn().Close() })
	r.to = receiver.URL + "#allow=127.0.0.1&secret_file=" + r.file("key", "whsec_"+strings.Repeat("test", 8))
	return r
}

func (r *rig) file(name, text string) string {
	path := filepath.Join(r.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.Fatal(err)
	}
	return path
}

// as returns the database's URL for a role of newServer.
func (r *rig) as(role string) string {
	u := must(url.Parse(r.url))(r)
	u.User = url.UserPassword(role, "test")
	return u.String()
}

func (r *rig) exec(sql string) {
	r.Helper()
	must(r.conn.Exec(r.Context(), sql))(r)
}

func (r *rig) holds(condition string) (yes bool) {
	r.Helper()
	if err := r.conn.QueryRow(r.Context(), "SELECT "+condition).Scan(&yes); err != nil {
		r.Fatal(err)
	}
	return yes
}

func (r *rig) await(condition string) {
	r.Helper()
	programs.Eventually(r, condition, nil, func() error { return programs.Unless(r.holds(condition), "it does not hold") })
}

func (r *rig) run(words string) {
	r.Helper()
	if code, stdout, stderr := programs.Run(r, r.env, programs.Postrider, append(strings.Fields(words), "--db", r.url)...); code != 0 {
		r.Fatalf("%s: exit code %d\n%s%s", words, code, stdout, stderr)
	}
}

// command starts one, which may end by itself.
func (r *rig) command(db, words string) *programs.Process {
	p := programs.Start(r, r.env, programs.Postrider, append(strings.Fields(words), "--db", db)...)
	p.End(0)
	return p
}

// relay starts one for the route main, under the new name renamed.
func (r *rig) relay(db string, flags ...string) *programs.Process {
	settings := r.file("settings.yaml", fmt.Sprintf(`routes: [{name: renamed, continue: main, topics: ["**"], on_failure: hold, to: %q}]
schedules: [{topic: cleanup, cron: "0 0 1 1 *"}]`, r.to))
	return programs.Start(r, r.env, programs.Postrider, append([]string{"relay", "--config", settings, "--db", db, "--http", "off", "--lease", lease.String()}, flags...)...)
}

// addRoute adds a route that no relay serves.
func (r *rig) addRoute(name string) {
	r.exec(`INSERT INTO postrider.cursor (route, shard, pos, started, topics_from, token, owner, lease_until, topics) VALUES ('` + name + `', 0, 0, 0, 0, gen_random_uuid(), '', '-infinity', '{**}')`)
}

// traffic enqueues a message that is sent, one that fails, one that waits for that, a gap and a
// scheduled message.
func (r *rig) traffic() {
	r.exec(`SELECT postrider.enqueue('t', 'sent'), postrider.enqueue('t', 'refuse', key => 'k'), postrider.enqueue('t', 'blocked', key => 'k')`)
	r.exec(`BEGIN; SELECT postrider.enqueue('t', 'gap'); ROLLBACK`)
	r.exec(`SELECT postrider.enqueue('t', 'later', not_before => now() + interval '1 hour')`)
}

const trafficIsParked = `count(*) = 3 FROM postrider.parked`

// busy makes the tables, and returns a relay that has worked through the traffic.
func (r *rig) busy() *programs.Process {
	r.run("migrate up --shards 1")
	r.traffic()
	relay := r.relay(r.url, "--source", "poll")
	r.await(trafficIsParked)
	return relay
}

// flows waits until a new message has arrived, and a relay has recorded that.
func (r *rig) flows() {
	r.Helper()
	r.probes++
	payload := fmt.Sprint("probe ", r.probes)
	r.exec(`SELECT postrider.enqueue('t', '` + payload + `')`)
	r.await(`EXISTS (SELECT FROM postrider.cursor WHERE route = 'main' AND pos >= (SELECT last_value FROM postrider.log_0_seq) AND isempty(unsettled))`)
	if _, ok := r.received.Load(payload); !ok {
		r.Fatalf("%s counts as sent, but has not arrived", payload)
	}
}

// frozenLocks are the locks of the application "frozen" in this database.
const frozenLocks = `SELECT FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE application_name = 'frozen' AND datname = current_database() AND granted`

// frozenWriteLocks leaves out those that every reader has.
const frozenWriteLocks = frozenLocks + ` AND locktype <> 'virtualxid' AND mode <> 'AccessShareLock'`

// inTheWaySQL holds until the time $1, and while a frozen session keeps locks that it should lose.
// The server ends an idle one. One that has stopped within a request stays until a relay waits for it.
const inTheWaySQL = `SELECT clock_timestamp() < $1 OR EXISTS (` + frozenWriteLocks + ` AND (state = 'idle in transaction' OR pid IN (
	SELECT unnest(pg_blocking_pids(pid)) FROM pg_stat_activity WHERE application_name <> 'frozen' AND datname = current_database() AND wait_event_type = 'Lock')))`

// noLease is the end of the lease of a client that has none.
var noLease time.Time

// leaseEnd returns when the present lease ends.
func (r *rig) leaseEnd() (end time.Time) {
	r.Helper()
	must(0, r.conn.QueryRow(r.Context(), `SELECT greatest(max(lease_until), now()) FROM postrider.cursor`).Scan(&end))(r)
	return end
}

// withinTwoLeases runs resume, and checks how long the frozen client's lease and locks were in the way.
func (r *rig) withinTwoLeases(leaseEnd time.Time, resume func()) {
	r.Helper()
	conn := must(pgx.Connect(r.Context(), r.url))(r)
	defer conn.Close(r.Context())
	programs.WithinTwoLeases(r, lease, func() (inTheWay bool, err error) {
		err = conn.QueryRow(r.Context(), inTheWaySQL, leaseEnd).Scan(&inTheWay)
		return inTheWay, err
	}, resume)
}
