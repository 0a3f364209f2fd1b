//go:build unix

package contract

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestGiveUpAfterCrashes(t *testing.T) {
	each(t, withGiveUp, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{LeaseMS: 2000, SQL: true, Handlers: []handler{
			{Name: "billing", GiveUp: true, MaxAttempts: 1},
			{Name: "mail", GiveUp: true, MaxAttempts: 1},
			{Name: "reports", GiveUp: true, MaxAttempts: 1},
		}})
		w.part(db, "a kill inside the function rolls it back", testKillInsideTheGiveUpFunction)
		w.part(db, "a last attempt that kills the process is given up", testCrashIsGivenUp)
		if !runsSample() { // each crash takes a lease and a start
			w.part(db, "a function that always kills the process fails", testGiveUpFunctionThatCrashesFails)
		}
	})
}

func testKillInsideTheGiveUpFunction(t *testing.T, db *database, w *worker) {
	steps := []step{insert, hangUntil("restarted")}
	if !db.kind.hasTransaction() { // nothing would undo the insert
		slices.Reverse(steps)
	}
	m := givenUpWith(db.doomed("billing", "a", fail("card declined")), steps...)
	db.enqueue(m)
	enqueueFollowers(db, m)
	w.awaitEvents(1, "started "+giveUpOf("billing"))
	if db.kind.hasTransaction() {
		db.await(1, busySessions)
	}
	w.kill()
	w.awaitNoChildren()
	w.open("restarted")
	w.start()
	db.awaitStory("billing", m.Key, "gave up 0, 1")
	db.awaitState("sent", m)
	for _, r := range w.receipts(giveUpOf("billing")) {
		if !r.Failure.matches(failure{outbox.StateFailed, "card declined"}) {
			t.Errorf("the give-up function got %+v, want the handler's error", r)
		}
	}
}

func testCrashIsGivenUp(_ *testing.T, db *database, w *worker) {
	poison := db.doomed("mail", "poison", killProcess)
	db.enqueue(poison)
	enqueueFollowers(db, poison)
	restartUntil(db, w, poison, "sent")
	db.awaitStory("mail", poison.Key, "gave up 0, 1")
	expectGiveUpCall(poison, 0, 2, failure{outbox.StateFailed, "crash"}, w)
}

func testGiveUpFunctionThatCrashesFails(t *testing.T, db *database, w *worker) {
	poison := givenUpWith(db.doomed("reports", "poison", fail("card declined")), db.kind.doomedInsert(), killProcess)
	db.enqueue(poison)
	restartUntilFailed(db, w, poison)
	got := db.awaitStanding("reports", poison, outbox.StateFailed)
	if _, second, _ := strings.Cut(got.Error, bothErrors); !strings.Contains(second, "crashed") { // the first was only in memory
		t.Errorf("the error is %q, want the function's crash in it", got.Error)
	}
	db.awaitStory("reports", poison.Key, "")
}

// leftGiveUpHandlers are for TestLeftCallHasItsResultRecorded, in which their calls fail after a handover.
var leftGiveUpHandlers = []handler{{Name: "billing", GiveUp: true, MaxAttempts: 1}, {Name: "refunds", GiveUp: true}}

// startLastAttempts starts calls that fail when the gate "end" opens.
func startLastAttempts(db *database, w *worker) []doomedMessage {
	doomed := []doomedMessage{
		{db.doomed("billing", "declined", waitFor("end"), fail("card declined")), 1, "card declined"},
		{db.doomed("refunds", "rejected", waitFor("end"), reject("no such card")), 1, "no such card"},
	}
	for _, m := range doomed {
		m.start(db, w)
	}
	return doomed
}
