//go:build unix

package contract

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	saysSilent = "of a handler has stopped answering"
	// commitsAnswer matches the server's CommandComplete for the COMMIT after a mark.
	commitsAnswer = "MARK.*C\x00\x00\x00\x0bCOMMIT"
	// claimTimeout is how long a connection may be silent before the handler.
	claimTimeout = 10 * time.Second
)

// mark puts MARK into the traffic of the handler's connection, and of no other.
var mark = execute("SELECT upper('mark')")

// announceRecords puts RECORDED into the traffic of a connection that writes an inbox record.
const announceRecords = `CREATE FUNCTION announce() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE WARNING 'RECORDED'; RETURN NULL; END$$;
	CREATE TRIGGER announce AFTER INSERT ON postrider.inbox FOR EACH ROW EXECUTE FUNCTION announce()`

// expectRecovery stalls the connection of one message. Its handler must have only one attempt.
func expectRecovery(db *database, w *worker, proxy *stallingProxy, handler, key, pattern string, steps ...step) {
	db.t.Helper()
	proxy.stallAt(pattern)
	m := message(handler, key, steps...)
	db.enqueue(m)
	w.await("the proxy stalls", proxy.hasStalled)
	w.open(key)
	db.awaitCommitted(m)
}

func TestDeadConnectionInATransaction(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) { testDeadConnections(t, v, description{}) })
}

func TestDeadConnectionsUnderDatabaseSQL(t *testing.T) {
	each(t, inGoWithSQL, func(t *testing.T, v variant) { testDeadConnections(t, v, description{SQL: true}) })
}

func TestDeadConnectionsUnderPsycopg2(t *testing.T) {
	withPsycopg2 := withTransaction.except("it has another driver", golang, node, asyncio, django).
		except("all kinds share that code", untyped, batch)
	each(t, withPsycopg2, func(t *testing.T, v variant) { testDeadConnections(t, v, description{Psycopg2: true}) })
}

func TestDeadIdleConnectionsUnderDatabaseSQL(t *testing.T) {
	each(t, inGoWithSQL, func(t *testing.T, v variant) { testDeadIdleConnections(t, v, v.postgres(t), description{SQL: true}) })
}

var inGoWithSQL = withTransaction.except("it has no *sql.Tx", node, threads, asyncio, django, untyped, batch)

// Before the handler, the silence spends no attempt. Later, the handler's timeout ends it. The cases wait side by side.
func testDeadConnections(t *testing.T, v variant, d description) {
	db := v.postgres(t)
	db.execute(announceRecords)
	proxy := newStallingProxy(t, db.url)
	cases := []struct {
		name, pattern string
		steps         []step
	}{
		{"statement", "MARK", []step{insert, mark}},
		{"commit", "MARK.*(?i:commit)", []step{insert, mark}},
		{"answer", commitsAnswer, []step{insert, mark}},
		{"rollback", "MARK.*(?i:rollback)", []step{insert, mark, snoozeUntil("rollback")}},
	}
	d.DatabaseURL, d.Pool, d.Handlers = proxy.url, 16, []handler{{Name: "record", MaxAttempts: 1}}
	for _, c := range cases {
		d.Handlers = append(d.Handlers, handler{Name: c.name, TimeoutMS: 2500})
	}
	w := v.start(db, d)
	w.awaitReady()
	var msgs []outbox.Message
	stall := func(pattern string, m outbox.Message) {
		proxy.stallAt(pattern)
		db.enqueue(m)
		w.await("the proxy stalls", proxy.hasStalled)
		msgs = append(msgs, m)
	}
	stall("RECORDED", message("record", "record", insert))
	for _, c := range cases {
		stall(c.pattern, message(c.name, c.name, c.steps...))
	}
	w.open("rollback")
	db.awaitCommitted(msgs...)
	w.awaitLog(saysSilent, "record")
}

// The failover drops the packets of a call in each slot: in a statement, in a commit, and in the handler's own code.
func TestFailoverFreesBusySlots(t *testing.T) {
	each(t, withOwnRelayPool, func(t *testing.T, v variant) { testFailover(t, v, description{}) })
}

func TestFailoverFreesBusySlotsUnderDatabaseSQL(t *testing.T) {
	testsize.Matrix(t)
	each(t, inGoWithSQL, func(t *testing.T, v variant) { testFailover(t, v, description{SQL: true}) })
}

func testFailover(t *testing.T, v variant, d description) {
	primary := pgtest.Server(t)
	old := v.use(openPostgres(t, primary.URL("postgres")))
	old.migrate()
	msgs := []outbox.Message{
		message("statement", "a", waitFor("failover"), insert),
		message("commit", "a", insert, waitFor("failover")),
		message("code", "a", insert, hangUntil("never")),
	}
	old.enqueue(msgs...)
	standby := pgtest.Standby(t, primary, nil)
	proxy := newStallingProxy(t, old.url)
	// Only the change of the server can cancel the calls in time: the lease does not run out.
	d.DatabaseURL, d.LeaseMS, d.Pings = proxy.url, 600_000, true
	for _, m := range msgs {
		d.Handlers = append(d.Handlers, handler{Name: m.Topic, MaxAttempts: 1})
	}
	w := v.start(old, d)
	w.awaitEvents(len(msgs), "started")
	old.await(2, "SELECT count(*) FROM pg_locks WHERE relation = 'effects'::regclass")
	db := v.use(openPostgres(t, standby.URL("postgres")))
	var written string
	check(t, old.QueryRow("SELECT pg_logical_emit_message(true, 'flush', '')::text").Scan(&written))
	db.await(true, "SELECT pg_last_wal_replay_lsn() >= '"+written+"'")
	check(t, standby.Promote(t.Context()))

	proxy.failOver(db.url)
	began := time.Now()
	w.open("failover")
	w.awaitEvents(2, "started code")
	w.open("never")
	db.awaitCommitted(msgs...)
	expectWithinAMinute(t, began)
}

func expectWithinAMinute(t *testing.T, began time.Time) {
	t.Helper()
	took := time.Since(began).Round(time.Second)
	t.Logf("the worker recovered after %v", took)
	if took > time.Minute {
		t.Error("that is more than a minute")
	}
}

func TestDeadConnectionAroundACallDoesNotRepeatIt(t *testing.T) {
	each(t, withoutTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		db.execute(announceRecords)
		proxy := newStallingProxy(t, db.url)
		w := v.start(db, description{DatabaseURL: proxy.url, Handlers: []handler{{Name: "mail", MaxAttempts: 1}}})
		w.awaitReady()
		expectRecovery(db, w, proxy, "mail", "check", "RECORDED", insert)
		expectRecovery(db, w, proxy, "mail", "record", "RECORDED.{0,250}SELECT 1\x00Z", insert) // no ROLLBACK follows
	})
}

func TestTimeoutEndsAStatementOnADeadConnectionOfDjango(t *testing.T) {
	each(t, withoutTransaction.except("the worker does not know the call's connections", golang, node, threads, asyncio), func(t *testing.T, v variant) {
		db := v.postgres(t)
		proxy := newStallingProxy(t, db.url)
		w := v.start(db, description{DatabaseURL: proxy.url, Handlers: []handler{{Name: "mail", TimeoutMS: 2500}}})
		w.awaitReady()
		expectRecovery(db, w, proxy, "mail", "statement", "MARK", mark, insert)
		if len(w.log.linesWith(saysSilent)) == 0 {
			t.Error("the log does not name the cause")
		}
	})
}

var withOwnRelayPool = withTransaction.except("its relay's pool lacks pgstore.Watchful", variant{golang, untyped})

func TestDeadIdleConnectionsAreReplacedTogether(t *testing.T) {
	each(t, withOwnRelayPool, func(t *testing.T, v variant) { testDeadIdleConnections(t, v, v.postgres(t), description{}) })
}

func TestDeadIdleConnectionsOnMariaDB(t *testing.T) {
	testsize.Matrix(t)
	each(t, withTransaction.except("Go does not find them on MySQL", golang), func(t *testing.T, v variant) {
		testDeadIdleConnections(t, v, v.mysql(t, mysqltest.Server(t, mysqltest.MariaDB).Database(t)), description{})
	})
}

// The silence meets the pool's ping, or BEGIN.
func testDeadIdleConnections(t *testing.T, v variant, db *database, d description) {
	proxy := newStallingProxy(t, db.url)
	var handlers []handler
	for _, name := range []string{"a", "b", "c", "d", "e", "f", "g"} { // one by one, they would take over a minute
		handlers = append(handlers, handler{Name: name, MaxAttempts: 1})
		db.enqueue(message(name, "first", waitFor("end"), insert))
	}
	d.DatabaseURL, d.Pings, d.Pool, d.Handlers = proxy.url, true, 12, handlers
	w := v.start(db, d)
	w.awaitEvents(len(handlers), "started")
	w.open("end")
	for _, h := range handlers {
		awaitFirstResult(db, w, v, h.Name)
	}

	proxy.stallAll()
	began := time.Now()
	db.enqueue(message("a", "next", insert))
	db.await(len(handlers)+1, "SELECT count(*) FROM effects")
	expectWithinAMinute(t, began)
	// Without a pool, each of Django's threads has a connection.
	hasPool := v.lang != django || db.prefix == "postrider."
	if found := len(w.log.linesWith(saysSilent)); found > 1 && hasPool {
		t.Errorf("%d dead connections were found one by one", found)
	}
}

// awaitFirstResult waits until a handler's connection is idle again. MySQL has no view of the messages.
func awaitFirstResult(db *database, w *worker, v variant, handler string) {
	if v.lang == golang { // its worker serves no metrics
		db.awaitSent(handler, 1)
		return
	}
	w.await("the first result", func() error {
		_, metrics := w.get("/metrics")
		sent := fmt.Sprintf(`postrider_outcomes_total{route=%q,state="sent"} 1`, handler)
		return programs.Unless(strings.Contains(metrics, sent), "/metrics lacks %s", sent)
	})
}

// The second transaction begins in the round trip whose answer is lost, so its session is left behind too.
func TestDeadConnectionBetweenTwoTransactions(t *testing.T) {
	chains := withTransaction.except("it sends COMMIT alone", golang, threads, asyncio, django).
		except("all kinds share that code", untyped, batch)
	each(t, chains, func(t *testing.T, v variant) {
		db := v.postgres(t)
		proxy := newStallingProxy(t, db.url)
		proxy.stallAt(commitsAnswer)
		msgs := messages(8, "billing", insert, mark)
		db.enqueue(msgs...)
		v.start(db, description{DatabaseURL: proxy.url, Pool: 2, Handlers: []handler{
			{Name: "billing", Concurrency: 4, TimeoutMS: 2500},
		}})
		db.awaitCommitted(msgs...)
		check(t, proxy.hasStalled())
	})
}

func TestSlowCallKeepsItsConnection(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		slow := claimTimeout + 2*time.Second
		db.execute(fmt.Sprintf(`CREATE TABLE slow_commit (n int);
			CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN PERFORM pg_sleep(%v); RETURN NULL; END$$;
			CREATE CONSTRAINT TRIGGER linger AFTER INSERT ON slow_commit INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION linger()`, slow.Seconds()))
		w := v.start(db, description{Handlers: []handler{{Name: "statement"}, {Name: "commit"}, {Name: "code"}, {Name: "stream"}}})
		statement := message("statement", "a", insert, execute(fmt.Sprintf("SELECT pg_sleep(%v)", slow.Seconds())))
		slowCommit := message("commit", "a", insert, execute("INSERT INTO slow_commit VALUES (1)"))
		code := message("code", "a", insert, sleep(slow))
		stream := message("stream", "a", insert, streamUntil("uploaded"))
		db.enqueue(stream)
		w.awaitEvents(1, "started stream")
		db.enqueue(statement, slowCommit, code)
		db.awaitCommitted(statement, slowCommit, code)
		w.open("uploaded")
		db.awaitCommitted(stream)
		w.expectEvents(4, "started")
	})
}

func TestWaitForAFreeConnectionIsNoSilence(t *testing.T) {
	each(t, withOwnRelayPool, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Pool: 2, Handlers: []handler{{Name: "billing", MaxAttempts: 1}}})
		w.awaitReady()
		w.command("hold")
		m := message("billing", "waiting", insert)
		db.enqueue(m)
		time.Sleep(claimTimeout + 2*time.Second)
		w.command("release")
		db.awaitCommitted(m)
		if lines := w.log.linesWith(saysSilent); len(lines) > 0 {
			t.Errorf("a healthy connection was dropped: %s", lines)
		}
	})
}

// A migration or VACUUM FULL can hold the inbox for longer than a connection may be silent.
func TestWaitForTheInboxTableSpendsNoAttempt(t *testing.T) {
	each(t, inBatches, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Handlers: []handler{{Name: "billing", MaxAttempts: 1}}})
		w.awaitReady()
		migration := must(db.Begin())
		defer migration.Rollback() //nolint:errcheck // it has ended, unless the test fails
		must(migration.Exec("LOCK postrider.inbox"))
		m := message("billing", "waiting", insert)
		db.enqueue(m)
		time.Sleep(claimTimeout + 2*time.Second)
		db.await(true, `SELECT count(*) <= 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'`)
		check(t, migration.Rollback())
		db.awaitCommitted(m)
	})
}

// A cancel request would make a commit visible that no standby has.
func TestStopLeavesACommitWaitingForItsStandby(t *testing.T) {
	cancelsTasks := withTransaction.except("its stop cancels no tasks", golang, node, threads, django).
		except("the stop is the same for each kind", untyped, batch)
	each(t, cancelsTasks, func(t *testing.T, v variant) {
		server := pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local")
		db := v.use(openPostgres(t, server.URL("postgres")))
		db.migrate()
		waiting := message("billing", "waiting", insert, execute("SET LOCAL synchronous_commit = on"))
		db.enqueue(waiting)
		w := v.start(db, description{DrainMS: 100, LingerMS: 1000, Handlers: []handler{{Name: "billing"}}})
		const awaitsStandby = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'"
		db.await(1, awaitsStandby)
		w.terminate()
		w.exitCode()
		check(t, db.has(1, awaitsStandby))
		db.expectEffects(0, waiting)
	})
}
