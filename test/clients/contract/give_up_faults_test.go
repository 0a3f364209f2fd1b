//go:build unix

package contract

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestGiveUpAfterInterruptions(t *testing.T) {
	each(t, withGiveUp, func(t *testing.T, v variant) {
		db := v.postgres(t)
		d := description{LeaseMS: 2000, DrainMS: 2000, SQL: true, Handlers: []handler{
			{Name: "billing", GiveUp: true, MaxAttempts: 1},
			{Name: "mail", GiveUp: true, MaxAttempts: 1},
			{Name: "reports", GiveUp: true, MaxAttempts: 1},
		}}
		w := v.start(db, d)
		w.part(db, "after a pause the function runs again", testPauseInsideTheGiveUpFunction)
		w.part(db, "after a stop the function runs again", testStopInsideTheGiveUpFunction)
		w.part(db, "after a kill the function runs again", testKillInsideTheGiveUpFunction)
		w.part(db, "a last attempt that kills the process is given up", testCrashIsGivenUp)
		if !runsSample() { // each crash takes a lease and a start
			w.part(db, "a function that always kills the process fails", testGiveUpFunctionThatCrashesFails)
		}
		w.part(db, "after a handover the function runs again", func(_ *testing.T, db *database, old *worker) {
			m := startGivingUp(db, old, "handover", waitFor("handover"), insert)
			successor := v.replace(db, old, d)
			old.exitCode()
			successor.open("handover")
			expectGivenUpAgain(db, m, old, successor)
		})
	})
}

// startGivingUp returns when the give-up function takes its steps. The handler fails until the gate with the key's
// name opens, so a second call would charge the card.
func startGivingUp(db *database, w *worker, key string, steps ...step) outbox.Message {
	m := givenUpWith(message("billing", key, failUntil(key), insert), steps...)
	db.enqueue(m)
	enqueueFollowers(db, m)
	w.awaitEvents(1, "started "+giveUpOf("billing")+" "+key)
	return m
}

// expectGivenUpAgain checks that the function has had two calls with the handler's error, and the handler one.
func expectGivenUpAgain(db *database, m outbox.Message, workers ...*worker) {
	db.t.Helper()
	db.awaitStory("billing", m.Key, "gave up 0, 1")
	db.awaitState("sent", m)
	var handled []int
	var givenUp []receipt
	for _, w := range workers {
		handled = append(handled, w.attemptsAlone("billing", m.Key, 0)...)
		givenUp = append(givenUp, w.receiptsOf(giveUpOf("billing"), m.Key, 0)...)
	}
	lacksError := func(r receipt) bool { return !r.Failure.matches(failure{outbox.StateFailed, m.Key}) }
	if len(handled) != 1 || len(givenUp) != 2 || slices.ContainsFunc(givenUp, lacksError) {
		db.t.Errorf("the handler had the attempts %v, and the give-up function got %+v", handled, givenUp)
	}
}

func testPauseInsideTheGiveUpFunction(_ *testing.T, db *database, w *worker) {
	m := startGivingUp(db, w, "pause", waitFor("pause"), insert)
	db.operate("pause", db.route("billing"))
	w.awaitEvents(1, "ended "+giveUpOf("billing")+" pause")
	w.open("pause")
	db.operate("resume", db.route("billing"))
	expectGivenUpAgain(db, m, w)
}

func testStopInsideTheGiveUpFunction(_ *testing.T, db *database, w *worker) {
	m := startGivingUp(db, w, "stop", waitFor("stop"), insert)
	w.terminate()
	w.exitCode()
	w.open("stop")
	w.start()
	expectGivenUpAgain(db, m, w)
}

func testKillInsideTheGiveUpFunction(_ *testing.T, db *database, w *worker) {
	steps := []step{insert, hangUntil("kill")}
	if !db.kind.hasTransaction() { // nothing would undo the insert
		slices.Reverse(steps)
	}
	m := startGivingUp(db, w, "kill", steps...)
	if db.kind.hasTransaction() {
		db.await(1, busySessions)
	}
	w.kill()
	w.awaitNoChildren()
	w.open("kill")
	w.start()
	expectGivenUpAgain(db, m, w)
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
	if first, second, _ := strings.Cut(got.Error, bothErrors); !strings.Contains(first, "card declined") || !strings.Contains(second, "crashed") {
		t.Errorf("the error is %q, want the handler's and the function's crash", got.Error)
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
