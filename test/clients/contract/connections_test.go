//go:build unix

package contract

import (
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/test/internal/dbgate"
	"github.com/postrider/postrider/test/internal/pgbouncer"
)

func TestHandlersShareThePool(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) { testSharedPool(t, v, false) })
}

func TestSeparateCallsShareThePool(t *testing.T) {
	withConnection := inSeparateCalls.except("it has no transaction", call)
	each(t, withConnection, func(t *testing.T, v variant) { testSharedPool(t, v, true) })
}

// Of four connections, one is the application's, and one is kept for the handler that is not running.
func testSharedPool(t *testing.T, v variant, separate bool) {
	db := v.postgres(t)
	w := v.start(db, description{Pool: 4, Separate: separate, Handlers: []handler{
		{Name: "reports", Concurrency: 8, BatchSize: 1, MaxAttempts: 1},
		{Name: "mail", TimeoutMS: 5000, MaxAttempts: 1},
	}})
	db.await(2, "SELECT count(DISTINCT route) FROM @cursor")
	slow := messages(8, "reports", waitFor("end"), usePool, insert)
	db.enqueue(slow...)
	w.awaitEvents(2, "started reports")

	quick := message("mail", "quick", insert)
	db.enqueue(quick)
	db.awaitCommitted(quick)
	w.command("query")
	w.expectEvents(2, "started reports")

	w.open("end")
	db.awaitCommitted(slow...)
}

// The wait lasts two leases, which is longer than the handler's timeout.
func TestExhaustedPoolIsReportedAndSpendsNoAttempt(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Pool: 2, RelayPool: true, LeaseMS: 2000, Handlers: []handler{
			{Name: "billing", TimeoutMS: 3000, MaxAttempts: 1},
		}})
		w.awaitReady()
		w.command("hold")
		waiting := message("billing", "waiting", insert)
		db.enqueue(waiting)
		w.awaitLog("connection", "billing")
		w.awaitNotReady()
		w.expectEvents(0, "started billing")

		w.command("release")
		db.awaitCommitted(waiting)
		w.awaitReady()
	})
}

// The handlers take every server connection for longer than a lease, so the lease cannot be renewed.
func TestHandlersProgressBehindASmallPooler(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		pooler := pgbouncer.New(t, db.url, "default_pool_size=3")
		w := v.start(db, description{DatabaseURL: pooler.URL(), Pooler: true, LeaseMS: 2000, Handlers: []handler{
			{Name: "billing", Concurrency: 4, BatchSize: 1, MaxAttempts: 1},
		}})
		w.awaitReady()
		slow := messages(4, "billing", insert, sleep(2500*time.Millisecond))
		db.enqueue(slow...)
		db.awaitCommitted(slow...)
		w.awaitLog("pooler")
	})
}

func TestWorkerWaitsForItsDatabaseAndTables(t *testing.T) {
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.use(openPostgres(t, pgtest.Database(t)))
		gate := dbgate.New(t, downServer(t, db.url))
		w := v.start(db, description{DatabaseURL: gate.URL, Wait: true, LeaseMS: 2000, Handlers: []handler{{Name: "billing"}}})
		w.awaitLog("connect")
		w.awaitNotReady()

		gate.LeadTo(t, db.url)
		w.awaitLog("migrate")
		check(t, w.hasReadiness(http.StatusServiceUnavailable))

		db.migrate()
		first := message("billing", "first", insert)
		db.enqueue(first)
		db.awaitCommitted(first)
		w.awaitReady()
	})
}

// An application may never look at the error, as with a task that nobody awaits.
func TestWorkerThatDoesNotWaitRaisesAndLogs(t *testing.T) {
	each(t, withChildProcess, func(t *testing.T, v variant) {
		db := v.use(&database{t: t, url: downServer(t, "postgres://shop@localhost/shop?sslmode=disable")})
		w := v.start(db, description{Handlers: []handler{{Name: "billing"}}})
		if code := w.exitCode(); code <= 0 {
			t.Errorf("exit code %d, want a failure", code)
		}
		w.expectEvents(1, "raised")
		w.awaitLog("postrider")
		w.awaitNoChildren()
	})
}

// downServer returns the URL with a server that hangs up on each client.
func downServer(t *testing.T, url string) string {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			_, _ = io.CopyN(io.Discard, conn, 1)
			_ = conn.Close()
		}
	}()
	return dbgate.At(t, url, listener.Addr().String())
}
