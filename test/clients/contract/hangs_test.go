//go:build unix

package contract

import (
	"net/http"
	"testing"
	"time"
)

// busySessions counts the sessions that are still in a transaction with an effect.
const busySessions = `SELECT count(*) FROM pg_locks
	WHERE database = (SELECT oid FROM pg_database WHERE datname = current_database())
	AND relation = 'effects'::regclass AND mode = 'RowExclusiveLock'`

// With a pool of two, handlers have one connection. So the next message needs both the slot and the
// connection of the one that timed out.
var oneSlot = description{Pool: 2, Handlers: []handler{{Name: "billing", TimeoutMS: 1000, MaxAttempts: 2}}}

func TestTimeoutFreesTheSlotAndTheConnection(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, oneSlot)
		w.part(db, "a hung handler is abandoned", testHungHandlerIsAbandoned)
		w.part(db, "a slow statement is cancelled", testSlowStatementIsCancelled)
	})
}

func testHungHandlerIsAbandoned(_ *testing.T, db *database, w *worker) {
	hung := message("billing", "hung", insert, hangUntil("end"), insert)
	db.enqueue(hung)
	db.awaitState("failed", hung)
	db.await(0, busySessions)

	next := message("billing", "after hung", insert)
	db.enqueue(next)
	db.awaitCommitted(next)

	w.open("end")
	w.awaitEvents(len(w.events.linesWith("started billing hung")), "ended billing hung")
	w.command("query")
	db.await(0, busySessions)
	db.expectEffects(0, hung)
}

func testSlowStatementIsCancelled(_ *testing.T, db *database, _ *worker) {
	slow := message("billing", "slow", insert, execute("SELECT pg_sleep(3600)"))
	db.enqueue(slow)
	db.awaitState("failed", slow)
	db.await(0, busySessions)

	next := message("billing", "after slow", insert)
	db.enqueue(next)
	db.awaitCommitted(next)
	db.expectEffects(0, slow)
}

func TestTooManyAbandonedCallsPauseOnlyTheirHandler(t *testing.T) {
	const bound = 4 // times the concurrency
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		running := message("mail", "running", waitFor("mail"), insert)
		db.enqueue(running)
		w := v.start(db, description{DrainMS: 120_000, Handlers: []handler{
			{Name: "billing", TimeoutMS: 250, MaxAttempts: 100},
			{Name: "mail"},
		}})
		w.awaitEvents(1, "started mail")
		hung := message("billing", "hung", hangUntil("billing"), insert)
		db.enqueue(hung)
		w.awaitLog("have not returned")
		w.expectEvents(bound, "started billing")

		w.open("mail")
		db.awaitCommitted(running)
		if v.lang == django { // a dedicated command exits, so that its supervisor replaces the threads
			if code := w.exitCode(); code <= 0 {
				t.Errorf("postrider_work exits with code %d, want a failure", code)
			}
			w.awaitNoChildren()
			return
		}
		w.awaitNotReady()
		next := message("mail", "next", insert)
		db.enqueue(next)
		db.awaitCommitted(next)
		w.expectEvents(bound, "started billing")

		w.open("billing")
		db.awaitCommitted(hung)
		w.awaitReady()
	})
}

// With a transaction, the second message waits for the only connection. That is no reason for an alarm either.
func TestLongHandlerWithinItsTimeoutStaysReady(t *testing.T) {
	const lease = 2 * time.Second
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Pool: 2, LeaseMS: int(lease.Milliseconds()), Handlers: []handler{
			{Name: "billing", Concurrency: 2, BatchSize: 1, TimeoutMS: 600_000, MaxAttempts: 1},
		}})
		w.awaitReady()
		long := messages(2, "billing", insert, waitFor("end"))
		db.enqueue(long...)
		w.awaitEvents(1, "started billing")

		probes := time.NewTicker(lease / 8)
		defer probes.Stop()
		for began := time.Now(); time.Since(began) < 5*lease/2; <-probes.C {
			check(t, w.hasReadiness(http.StatusOK))
		}
		w.open("end")
		db.awaitCommitted(long...)
		w.expectEvents(len(long), "started billing")
	})
}

// This follows the advice of status for a frozen consumer.
func TestRestartEndsAHungCall(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		d := description{LeaseMS: 2000, Handlers: []handler{{Name: "billing"}}}
		hung := message("billing", "hung", insert, hangUntil("end"))
		db.enqueue(hung)
		old := v.start(db, d)
		db.await(1, busySessions)

		old.kill()
		restarted := v.start(db, d)
		restarted.awaitEvents(1, "started billing hung")
		restarted.open("end")
		db.awaitCommitted(hung)
	})
}
