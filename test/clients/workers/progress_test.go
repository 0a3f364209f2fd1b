//go:build unix

package workers

import (
	"fmt"
	"testing"
	"time"
)

// The test is a parent whose ORM can neither close its connection nor tell why the server has.

func TestChildTerminatesTheSessionOfAnOverdueHandler(t *testing.T) {
	slow(t)
	d := postgres(t)
	d.enqueue(order("a", "1"))
	c := ready(t, d.url, object{"progress": true, "timeout_ms": 10, "route": object{"retry": object{"max_attempts": 1}}})
	call := c.expect("deliver")
	tx := must(d.Begin())
	defer func() { _ = tx.Rollback() }()
	must(tx.Exec("SELECT pg_advisory_xact_lock(hashtextextended($1, 0))", fmt.Sprint("postrider inbox postrider billing ", call.field("id"))))
	c.send(object{"type": "begin", "call": call.Call})
	ended := make(chan error, 1)
	go func() {
		_, err := tx.Exec("SELECT pg_sleep(3600)")
		ended <- err
	}()
	c.expect("cancel")
	if l := c.expect("abandon"); !l.Terminated || <-ended == nil {
		t.Errorf("got %+v, want a terminated session", l)
	}
	c.respond(call, "disconnected")
	d.await(1, "SELECT count(*) FROM @parked WHERE state = 'failed' AND error LIKE '%longer than 10ms%'")
}

func TestCommitDuringATimeoutIsSent(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, d *database) {
		m := order("a", "1")
		m.ID[15] = 1
		d.enqueue(m, order("a", "2"))
		c := ready(t, d.url, object{"timeout_ms": 10, "route": object{"retry": object{"max_attempts": 1}}})
		call := c.expect("deliver")
		must(d.Exec(fmt.Sprintf("INSERT INTO %sinbox (consumer, id) VALUES ('billing', %s)", d.prefix, d.idOne())))
		c.expect("cancel")
		c.respond(call, "error")
		c.respond(c.expect("deliver"), "ok")
		c.stop()
		d.await(0, "SELECT count(*) FROM @parked")
	})
}

func TestDisconnectionAfterTheServersLimitSpendsAnAttempt(t *testing.T) {
	slow(t)
	d := postgres(t)
	must(d.Exec(`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I SET idle_in_transaction_session_timeout = 2000', current_database()); END $$`))
	d.enqueue(order("a", "1"))
	c := ready(t, d.url, object{"route": object{"retry": object{"max_attempts": 1}}})
	call := c.expect("deliver")
	time.Sleep(2 * time.Second)
	c.respond(call, "disconnected")
	d.await(1, "SELECT count(*) FROM @parked WHERE state = 'failed' AND error LIKE '%idle_in_transaction_session_timeout of 2000 ms%'")
}
