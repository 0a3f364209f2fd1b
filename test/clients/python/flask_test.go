package python

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/servers/reserve"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
	"github.com/postrider/postrider/test/internal/pyclient"
	"github.com/postrider/postrider/test/internal/pypi"
)

// onEachDatabase runs a module of testdata on PostgreSQL, which also has a PgBouncer, and perhaps on MySQL.
func onEachDatabase(t *testing.T, module string, onMySQL bool) {
	python, dir := pyclient.Python(t), t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata")))
	check := func(t *testing.T, urls string) {
		env := []string{urls, searchPath(python), keepBytecode, fmt.Sprintf("PATIENCE_SECONDS=%.0f", programs.Patience.Seconds())}
		run(t, dir, env, python, "-m", "unittest", module)
	}
	t.Run("postgresql", func(t *testing.T) {
		db := pgtest.Database(t)
		check(t, fmt.Sprintf(`URLS={"admin": %q, "pooled": %q}`, db, pgbouncer.New(t, db, "default_pool_size=8").URL()))
	})
	if !onMySQL {
		return
	}
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		check(t, fmt.Sprintf(`MYSQL={"admin": %q}`, mysqltest.URL(mysqltest.Database(t, f))))
	})
}

func TestAmbientSessions(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	onEachDatabase(t, "test_flask", testsize.Wide())
}

// The package does not take these sessions as a transaction, but must leave them working.
func TestSessionsOfAnOldSQLAlchemy(t *testing.T) {
	testsize.Slow(t)
	for _, version := range []string{"1.3.24", "1.4.54"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			python, dir := pyclient.Python(t), t.TempDir()
			old := must(pypi.Install(t.Context(), "sqlalchemy", []byte("sqlalchemy=="+version)))
			folder := run(t, dir, nil, old, "-c", "import sysconfig; print(sysconfig.get_path('purelib'), end='')")
			env := []string{"DATABASE_URL=" + pgtest.Database(t), "PYTHONPATH=" + folder, searchPath(python), keepBytecode}
			if out := run(t, dir, env, python, must(filepath.Abs("testdata/old_sqlalchemy.py"))); !strings.Contains(out, version+" 3") {
				t.Errorf("want three commits:\n%s", out)
			}
		})
	}
}

func TestTheFirstHandlerCallDoesNotDisturbACommit(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	python := pyclient.Python(t)
	env := []string{"DATABASE_URL=" + pgtest.Database(t), searchPath(python), keepBytecode}
	if out := run(t, t.TempDir(), env, python, must(filepath.Abs("testdata/first_call.py"))); !strings.Contains(out, "billed\ncommitted") {
		t.Errorf("want the handler's call, and then the end of the commit:\n%s", out)
	}
}

func TestTheWorkersOwnPool(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	onEachDatabase(t, "test_own_pool", true)
}

// flaskFaults continues the recipe's application. Three handlers run its function, and could together fill the pool.
// Every fifth message fails once after its flush. While the file "hold" exists, calls keep their connections.
const flaskFaults = `
import time

def faulty(tx, message):
    bill(tx, message)
    db.session.flush()
    if os.path.exists("hold"):
        print("holding", flush=True)
    while os.path.exists("hold"):
        time.sleep(0.02)
    if message.data["id"] % 5 == 0 and message.attempt == 1:
        raise ValueError("a planned failure")

handlers = [orders.handle(name, retry_initial=0.01)(faulty) for name in ("billing", "second", "third")]
`

func TestTheFlaskRecipeUnderGunicorn(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const handlers, places = 3, 12 // the handlers' places in SQLAlchemy's default pool of 15
	backlog := testsize.Pick(200, 1000)
	db := pgtest.Database(t)
	p := newProject(t, db)
	p.env = append(p.env, "POSTRIDER_LEASE=3s", "HOME="+p.dir) // gunicorn's control socket is in HOME
	command := p.follow(t, string(must(os.ReadFile("../../../docs/guide/flask.md"))))[0]
	addPiece(filepath.Join(p.dir, "shop.py"), flaskFaults)
	p.sh(t, fmt.Sprintf(`psql "$DATABASE_URL" -Xc "SELECT count(postrider.enqueue_message('orders', jsonb_build_object('id', n), n::text)) FROM generate_series(1, %d) n"`, backlog))
	pool := must(pgxpool.New(t.Context(), db))
	t.Cleanup(pool.Close)
	count := func(query string) (n int) {
		must(0, pool.QueryRow(t.Context(), query).Scan(&n))
		return n
	}
	awaitInvoices := func(least int) {
		programs.Eventually(t, "invoices are written", nil, func() error {
			n := count("SELECT count(*) FROM invoice")
			return programs.Unless(n >= least, "%d of %d", n, least)
		})
	}
	var address string
	start := func(flags string) *programs.Process {
		address = fmt.Sprintf("127.0.0.1:%d", must(reserve.Ports(1))[0])
		return p.start(t, command+" --bind "+address+flags)
	}
	orders := backlog
	order := func() {
		orders++
		client := http.Client{Timeout: programs.Patience}
		response := must(client.Post(fmt.Sprintf("http://%s/orders/%d", address, orders), "", nil))
		response.Body.Close()
		if response.StatusCode != http.StatusAccepted {
			t.Fatalf("an order got the status %d", response.StatusCode)
		}
	}
	holdFile := filepath.Join(p.dir, "hold")
	hold := func(server *programs.Process, calls int) {
		addPiece(holdFile, "")
		programs.Eventually(t, "calls hold their connections", nil, func() error {
			n := strings.Count(server.Output.String(), "holding")
			return programs.Unless(n >= calls, "%d of %d", n, calls)
		})
	}

	// One process answers while its handlers have all the connections that they can get. Then it is killed.
	addPiece(holdFile, "")
	server := start(" --workers 1")
	hold(server, places-handlers)
	order()
	if n := strings.Count(server.Output.String(), "holding"); n > places {
		t.Errorf("%d calls hold connections", n)
	}
	must(0, os.Remove(holdFile))
	awaitInvoices(backlog / 2)
	worker := regexp.MustCompile(`Booting worker with pid: (\d+)`).FindStringSubmatch(server.Output.String())
	server.End(syscall.SIGKILL)
	must(0, syscall.Kill(must(strconv.Atoi(worker[1])), syscall.SIGKILL))
	server.Kill()

	// SIGTERM lets running calls commit.
	addPiece(holdFile, "")
	server = start("")
	hold(server, handlers*2)
	order()
	before := count("SELECT count(*) FROM invoice")
	server.End(syscall.SIGTERM)
	server.Said("Worker exiting")
	must(0, os.Remove(holdFile))
	if code := server.Code(); code != 0 || count("SELECT count(*) FROM invoice") == before {
		t.Errorf("after SIGTERM, the exit code is %d, or no running call has committed", code)
	}

	server = start("")
	server.Said("Booting worker")
	order()
	awaitInvoices(orders * handlers)
	if code := server.Terminate(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	exact := count(fmt.Sprintf("SELECT count(*) FROM (SELECT FROM invoice GROUP BY order_id HAVING count(*) = %d) AS o", handlers))
	if all := count("SELECT count(*) FROM invoice"); exact != orders || all != orders*handlers {
		t.Errorf("%d of %d orders have one invoice of each handler, and there are %d invoices", exact, orders, all)
	}
}
