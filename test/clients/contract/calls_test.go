//go:build unix

package contract

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// concurrentCalls is more than the pool of either the application or the relay has.
const concurrentCalls = 24

func TestCallsAndAttempts(t *testing.T) {
	inTyped(t, everyLanguage, func(t *testing.T, lang language) {
		failing := []handler{
			{Name: "failing-handle", Kind: inTransaction, MaxAttempts: 3},
			{Name: "failing-call", Kind: call, MaxAttempts: 3},
			{Name: "failing-batch", Kind: batch, MaxAttempts: 3},
		}
		if lang != golang {
			failing = append(failing, handler{Name: "failing-untyped", Kind: untyped, MaxAttempts: 3})
		}
		db := postgres(t)
		w := startWorker(db, lang, description{Pool: 2, Handlers: append([]handler{
			{Name: "mail", Kind: call, Concurrency: concurrentCalls, MaxAttempts: 1},
			{Name: "billing", Kind: inTransaction},
			{Name: "late", Kind: call, Concurrency: 2, TimeoutMS: 500, MaxAttempts: 1},
		}, failing...)})
		w.awaitReady()
		w.part(db, "calls hold no connection, and a replay repeats none", testCallsHoldNoConnection)
		w.part(db, "a key waits for a late call, whose success counts", testLateCall)
		for _, h := range failing {
			w.part(db, "the attempts of "+h.Name, func(t *testing.T, db *database, w *worker) { testAttempts(t, db, w, h.Name) })
		}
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
	w.expectEvents(1, "started late a")

	w.open("late")
	db.awaitState("sent", late, next)
	db.replay("late")
	db.expectNumbers("late", "a", "0")
	w.expectEvents(2, "started late a")
}

func testAttempts(t *testing.T, db *database, w *worker, name string) {
	m := numbered(name, "a", 7, fail("card declined"))
	m.Headers = map[string]string{"tenant": "acme"}
	db.enqueue(m)
	db.awaitState("failed", m)
	db.expectError(m, "card declined")

	var enqueued time.Time
	check(t, db.QueryRow(fmt.Sprintf("SELECT created_at FROM %smessages WHERE id = $1", db.prefix), m.ID).Scan(&enqueued))
	var want []receipt
	for attempt := 1; attempt <= 3; attempt++ {
		want = append(want, receipt{
			Handler: name, ID: m.ID.String(), Topic: name, Key: "a", Tenant: "acme", N: 7, Among: 1,
			Attempt: attempt, LastAttempt: attempt == 3, EnqueuedMS: enqueued.UnixMilli(),
		})
	}
	if diff := cmp.Diff(want, w.receipts(name)); diff != "" {
		t.Errorf("what the handler sees (-want +got):\n%s", diff)
	}
}
