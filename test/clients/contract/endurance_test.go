//go:build unix

package contract

import (
	"fmt"
	"net"
	"net/url"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/pgbouncer"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestHealthyHandlersOutlastFaultsBehindPgBouncer(t *testing.T) {
	each(t, everyVariant, func(t *testing.T, v variant) {
		server := pgtest.Server(t, "synchronous_commit=on")
		db := v.use(openPostgres(t, server.URL("postgres")))
		db.migrate()
		pooler := pgbouncer.New(t, db.url, "default_pool_size=20", "server_login_retry=1")
		d := description{DatabaseURL: pooler.URL(), Pooler: true, Pool: 10, DrainMS: 20_000, Handlers: []handler{
			{Name: "hangs", TimeoutMS: 1000},
			{Name: "slow", BatchSize: 1}, // so that a call ends within the drain
			{Name: "fails", MaxAttempts: 3},
		}}
		e := newEndurance(db, v, d, 7)
		e.pooler = pooler
		e.trouble = func(key string) []outbox.Message {
			return []outbox.Message{
				message("hangs", key, v.kind.doomedInsert(), hangUntil("end"), fail("too late")),
				message("slow", key, sleep(3*time.Second), insert),
				message("fails", key, v.kind.doomedInsert(), fail("card declined")),
			}
		}
		e.run(time.Duration(testsize.Pick(0, 5))*time.Minute, func() {
			check(t, server.Kill())
			time.Sleep(outage())
			check(t, server.Restart(t.Context()))
		})
		check(t, db.has(0, "SELECT count(*) FROM effects WHERE handler IN ('hangs', 'fails')"))
	})
}

func TestHandlersOutlastKillsOnMariaDB(t *testing.T) {
	inEachLanguage(t, everyVariant.except("test/faults/kills does this", golang), func(t *testing.T, v variant) {
		server := mysqltest.Server(t, mysqltest.MariaDB)
		db := v.mysql(t, server.Database(t))
		newEndurance(db, v, description{}, 2).run(time.Duration(testsize.Pick(0, 2))*time.Minute, func() {
			server.Kill()
			time.Sleep(outage())
			check(t, server.Start(t.Context()))
		})
	})
}

// outage is how long the database stays down. At full size it outlasts the lease.
func outage() time.Duration { return time.Duration(testsize.Pick(1, 20)) * time.Second }

const (
	enduranceKeys = 4
	burstPerKey   = 2
	// enduranceRound is the time from one kill to the next at full size.
	enduranceRound = 10 * time.Second
)

// endurance kills workers and their children in turn, while they handle messages. The healthy
// handlers share a topic, unless they are tasks. Each gets the numbers 0, 1, 2, … for each key.
type endurance struct {
	t       *testing.T
	db      *database
	lang    language
	topics  []string // of the healthy handlers
	workers []*worker
	pooler  *pgbouncer.Bouncer                // or nil
	healthy int                               // handlers
	perKey  int                               // messages so far
	trouble func(key string) []outbox.Message // for the other handlers, in each burst
}

func newEndurance(db *database, v variant, d description, healthy int) *endurance {
	d.LeaseMS, d.Wait = testsize.Pick(2000, 5000), true
	var topics []string
	for i := range healthy {
		h := handler{Name: fmt.Sprint("healthy", i), Topic: "orders", Concurrency: 2}
		if v.kind == task {
			h.Topic = h.Name
		}
		d.Handlers, topics = append(d.Handlers, h), append(topics, h.Topic)
	}
	var workers []*worker
	for range testsize.Pick(1, 2) {
		workers = append(workers, v.start(db, d))
	}
	return &endurance{t: db.t, db: db, lang: v.lang, topics: slices.Compact(topics), workers: workers, healthy: healthy}
}

// run lasts for the duration, but at least for one kill of each kind and a crash of the database.
func (e *endurance) run(duration time.Duration, crashDatabase func()) {
	random := testsize.Rand(testsize.Seed(e.t), "victims")
	began, crashed := time.Now(), false
	for round := 0; !crashed || time.Since(began) < duration; round++ {
		end := time.Now().Add(min(enduranceRound, duration))
		if !crashed && round > 0 && time.Since(began) >= duration/2 {
			crashed = true
			e.burst()
			crashDatabase()
			e.db.await(1, "SELECT 1") // replaces the test's own broken connection
		}
		e.queryAsTheApplication()
		e.burst()
		victim := e.workers[random.IntN(len(e.workers))]
		if round%2 == 0 && e.lang != golang {
			e.killChild(victim)
		} else {
			victim.kill()
		}
		e.await("the healthy handlers catch up", e.hasAllEffects)
		e.await("the round ends", func() error { return programs.Unless(time.Now().After(end), "not yet") })
	}
	e.queryAsTheApplication()
	e.await("the healthy routes settle", func() error {
		return e.db.has(0, "SELECT count(*) FROM @parked WHERE route LIKE '%healthy%'")
	})
	e.stop()
	check(e.t, e.hasAllEffects())
	if !e.db.kind.hasTransaction() { // a crash can repeat a call
		e.db.execute(`DELETE FROM effects WHERE position NOT IN (
			SELECT earliest FROM (SELECT min(position) AS earliest FROM effects GROUP BY handler, k, n) AS e)`)
	}
	e.db.expectEffectsInOrder()
}

// await waits for a condition, and meanwhile restarts the workers that exit.
func (e *endurance) await(what string, condition func() error) {
	e.t.Helper()
	eventually(e.t, what, func() error {
		e.restartPoolerIfExited()
		for _, w := range e.workers {
			w.restartIfExited()
		}
		return condition()
	})
}

// PgBouncer 1.18.0 can exit with "bad client state" if a client is killed during its cancel request.
func (e *endurance) restartPoolerIfExited() {
	if e.pooler == nil {
		return
	}
	conn, err := net.Dial("tcp", must(url.Parse(e.pooler.URL())).Host)
	if err == nil {
		_ = conn.Close()
		return
	}
	e.t.Log("restarting PgBouncer:", err)
	e.pooler.Stop()
	e.pooler.Start()
}

// burst enqueues more messages, and returns while the workers are handling them.
func (e *endurance) burst() {
	first := e.perKey
	var msgs []outbox.Message
	if e.trouble != nil {
		msgs = e.trouble(strconv.Itoa(first))
	}
	for ; e.perKey < first+burstPerKey; e.perKey++ {
		for key := range enduranceKeys {
			for _, topic := range e.topics {
				msgs = append(msgs, numbered(topic, strconv.Itoa(key), e.perKey, insert, sleep(50*time.Millisecond)))
			}
		}
	}
	e.db.enqueue(msgs...)
	e.await("the burst begins", func() error {
		return e.db.has(1, fmt.Sprintf("SELECT 1 FROM effects WHERE handler LIKE 'healthy%%' AND n = %d", first))
	})
}

func (e *endurance) hasAllEffects() error {
	return e.db.has(e.healthy*enduranceKeys*e.perKey, `SELECT count(*) FROM (
		SELECT DISTINCT handler, k, n FROM effects WHERE handler LIKE 'healthy%') AS e`)
}

func (e *endurance) killChild(w *worker) {
	e.await("kill a child", func() error {
		children := w.children()
		if len(children) == 0 {
			return fmt.Errorf("process %d has none", w.process.Process.Pid)
		}
		return syscall.Kill(children[0], syscall.SIGKILL)
	})
}

// queryAsTheApplication repeats a query that fails, because a pool keeps broken connections after a crash.
func (e *endurance) queryAsTheApplication() {
	for _, w := range e.workers {
		done := len(w.events.linesWith("done query"))
		var asked *exec.Cmd
		var failures int
		e.await("the application's query", func() error {
			if len(w.events.linesWith("done query")) > done {
				return nil
			}
			failed := len(w.events.linesWith("failed query"))
			if asked != w.process || failed > failures {
				asked, failures = w.process, failed
				_, _ = fmt.Fprintln(w.stdin, "query") // if it has exited, its successor is asked
			}
			return fmt.Errorf("no result after %d failures", failed)
		})
	}
}

func (e *endurance) stop() {
	for _, w := range e.workers {
		w.open("end")
		e.await("the worker listens for signals", func() error {
			status, body := w.get("/readyz")
			return programs.Unless(status != 0, "%s", body)
		})
	}
	for _, w := range e.workers {
		w.terminate()
	}
	for _, w := range e.workers {
		code := w.exitCode()
		exitedForHungCalls := e.lang == django && len(w.log.linesWith("have not returned")) > 0
		if code != 0 && !exitedForHungCalls {
			e.t.Errorf("exit code %d after SIGTERM", code)
		}
		w.awaitNoChildren()
	}
}
