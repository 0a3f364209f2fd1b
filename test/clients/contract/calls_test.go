//go:build unix

package contract

import (
	"testing"
	"time"
)

// concurrentCalls is more than the pool of either the application or the relay has.
const concurrentCalls = 24

func TestCalls(t *testing.T) {
	each(t, withoutTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Pool: 2, Handlers: []handler{
			{Name: "mail", Concurrency: concurrentCalls, MaxAttempts: 1},
			{Name: "billing", Kind: inTransaction},
			{Name: "late", Concurrency: 2, TimeoutMS: 500, MaxAttempts: 1},
		}})
		w.awaitReady()
		w.part(db, "calls hold no connection, and a replay repeats none", testCallsHoldNoConnection)
		w.part(db, "a key waits for a late call, whose success counts", testLateCall)
	})
}

func testCallsHoldNoConnection(_ *testing.T, db *database, w *worker) {
	mails := messages(concurrentCalls, "mail", waitFor("mail"), insert)
	db.enqueue(mails...)
	w.awaitEvents(len(mails), "started mail")
	db.await(0, "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'")
	invoice := message("billing", "a", insert)
	db.enqueue(invoice)
	db.awaitCommitted(invoice)
	w.command("hold")
	w.command("release")

	w.open("mail")
	db.awaitCommitted(mails...)
	db.replay("mail")
	db.awaitCommitted(mails...)
	w.expectEvents(len(mails), "started mail")
}

func testLateCall(_ *testing.T, db *database, w *worker) {
	// A handler with a transaction would be abandoned a second after its timeout.
	const pastAbandonment = 2 * time.Second
	late, next := numbered("late", "a", 0, outlast("late"), insert), numbered("late", "a", 1)
	db.enqueue(late, next)
	w.awaitEvents(1, "cancelled a")
	other := message("late", "other")
	db.enqueue(other)
	db.awaitState("sent", other)
	time.Sleep(pastAbandonment)
	if db.kind != task { // it has no key to wait for
		w.expectEvents(1, "started late a")
	}

	w.open("late")
	db.awaitState("sent", late, next)
	db.replay("late")
	db.expectNumbers("late", "a", "0")
	w.expectEvents(2, "started late a")
}
