//go:build unix

package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	bothErrors    = "; then its give-up function failed: "
	expiredReason = "the message expired before it was handled"
)

func TestGiveUp(t *testing.T) {
	eachAlsoOnMySQLAndSQLite(t, withGiveUp, func(t *testing.T, v variant, db *database) {
		d := description{Events: []string{paid}, Handlers: []handler{
			{Name: "billing", GiveUp: true, MaxAttempts: 2, Concurrency: 2},
			{Name: "slow", GiveUp: true, MaxAttempts: 1, TimeoutMS: 3000},
			{Name: "broken", GiveUp: true, MaxAttempts: 1, BatchSize: 1}, // its messages stay parked
			{Name: "plain", MaxAttempts: 2},
		}}
		if v.kind != untyped {
			d.Handlers = append(d.Handlers, handler{Name: "broken", Event: paid, MaxAttempts: 1, BatchSize: 1})
		}
		w := v.start(db, d)
		w.awaitReady()
		w.part(db, "a message that would fail is given up, and no other", testFailuresAreGivenUp)
		w.part(db, "an expired message is given up in its turn, unless it is erased", testExpiriesAreGivenUp)
		w.part(db, "a function that snoozes is called again", testGiveUpFunctionSnoozes)
		w.part(db, "a function that fails holds the key until a retry", testGiveUpFunctionFails)
		w.part(db, "a replay runs neither function", testReplayOfGivenUpMessages)
		w.part(db, "an error can have the words of the relay", testErrorsLikeTheRelaysOwn)
		w.part(db, "a timeout is given up", testTimeoutIsGivenUp)
		if !db.isSQLite() { // the handler's transaction would keep the command out
			w.part(db, "a last attempt that is erased is not given up", testErasedCallIsNotGivenUp)
		}
		if v.kind != untyped {
			w.part(db, "an invalid payload and another type are not given up", testOnlyItsOwnEventIsGivenUp)
		}
		if v.kind.hasTransaction() && db.isPostgres() {
			w.part(db, "a handler that commits halfway is not given up", testHalfwayCommitIsNotGivenUp)
		}
	})
}

func testFailuresAreGivenUp(_ *testing.T, db *database, w *worker) {
	doomed := []doomedMessage{
		{db.doomed("billing", "exhausted", fail("card declined")), 2, "card declined"},
		{db.doomed("billing", "permanent", reject("no such card")), 1, "no such card"},
	}
	if db.kind.hasTransaction() && !db.isMySQL() { // MySQL has no deferred constraints
		db.execute("CREATE TABLE cards (id int PRIMARY KEY)")
		db.execute("CREATE TABLE charges (card int REFERENCES cards DEFERRABLE INITIALLY DEFERRED)")
		doomed = append(doomed, doomedMessage{db.doomed("billing", "commit", execute("INSERT INTO charges VALUES (7)")), 2, "foreign key"})
	}
	var msgs []outbox.Message
	for _, m := range doomed {
		msgs = append(msgs, m.Message, numbered(m.Topic, m.Key, 1, insert))
	}
	healthy := sequences("billing", batchKeys, 2, insert)
	db.enqueue(amid(healthy, msgs)...)

	for _, m := range doomed {
		m.awaitGivenUp(db, w)
		w.expectBatched(m.Topic, m.Key, 0)
	}
	for _, m := range healthy[:batchKeys] {
		db.awaitStory("billing", m.Key, "0, 1")
	}
	db.awaitAllSent()
	w.expectEvents(len(doomed), "started "+giveUpOf("billing"))
}

func testExpiriesAreGivenUp(t *testing.T, db *database, w *worker) {
	// On a busy machine a message may expire before it waits, with the same result.
	expiry := time.Now().Add(time.Second)
	expiring := func(key string, n int, at time.Time) outbox.Message {
		m := givenUpWith(numbered("billing", key, n, postpone), insert)
		m.Expires = at
		return m
	}
	untouched, snoozed := expiring("untouched", 0, time.Now().Add(-time.Minute)), expiring("snoozed", 0, expiry)
	behind, erased := expiring("behind", 1, expiry), expiring("erased", 1, expiry)
	erased.Topic = "broken" // a replay of billing waits until nothing is parked
	db.enqueue(untouched, snoozed)
	enqueueFollowers(db, untouched, snoozed)
	for _, m := range []outbox.Message{behind, erased} {
		db.enqueue(numbered(m.Topic, m.Key, 0, snoozeUntil("turn"), insert), m, numbered(m.Topic, m.Key, 2, insert))
	}

	for _, m := range []outbox.Message{untouched, snoozed} {
		db.awaitStory("billing", m.Key, "gave up 0, 1")
		expectGiveUpCall(m, 0, 1, failure{outbox.StateExpired, expiredReason}, w)
	}
	if got := w.receiptsOf("billing", untouched.Key, 0); len(got) > 0 {
		t.Errorf("the handler got an expired message: %+v", got)
	}
	time.Sleep(time.Until(expiry.Add(wrongStartTime)))
	w.expectNotGivenUp(behind)

	db.operate("erase", erased.ID.String(), "--yes")
	w.open("turn")
	db.awaitStory("billing", behind.Key, "0, gave up 1, 2")
	expectGiveUpCall(behind, 1, 1, failure{outbox.StateExpired, expiredReason}, w)
	db.awaitStory(erased.Topic, erased.Key, "0, 2")
	w.expectNotGivenUp(erased)
}

func testGiveUpFunctionSnoozes(t *testing.T, db *database, w *worker) {
	m := givenUpWith(message("billing", "patient", fail("card declined")), snoozeUntil("due"), insert)
	db.enqueue(m)
	enqueueFollowers(db, m)
	w.awaitEvents(3, "ended "+giveUpOf("billing")+" patient")
	db.awaitStory("billing", m.Key, "")
	w.open("due")
	db.awaitStory("billing", m.Key, "gave up 0, 1")

	if got := w.attemptsAlone("billing", m.Key, 0); !slices.Equal(got, []int{1, 2}) {
		t.Errorf("the handler ran alone in the attempts %v, want 1 and 2", got)
	}
	calls := w.receiptsOf(giveUpOf("billing"), m.Key, 0)
	if first := calls[0]; first.Attempt != 3 || !first.Failure.matches(failure{outbox.StateFailed, "card declined"}) || len(slices.Compact(calls)) != 1 {
		t.Errorf("the give-up function got %+v, want the attempt 3 and the handler's error each time", calls)
	}
}

func testGiveUpFunctionFails(t *testing.T, db *database, w *worker) {
	m := givenUpWith(message("billing", "twice", failUntil("card declined"), insert), db.kind.doomedInsert(), fail("no such order"))
	next := numbered("billing", m.Key, 1, insert)
	db.enqueue(m, next)
	got := db.awaitStanding("billing", m, outbox.StateFailed)
	first, second, _ := strings.Cut(got.Error, bothErrors)
	if !strings.Contains(first, "card declined") || !strings.Contains(second, "no such order") || !got.Holds {
		t.Errorf("got %+v, want both errors, and that it holds its key", got)
	}
	db.awaitStanding("billing", next, outbox.StateBlocked)
	db.awaitStory("billing", m.Key, "")

	w.open("card declined")
	db.operate("retry", m.ID.String(), "--yes")
	db.awaitStory("billing", m.Key, "0, 1")
	expectGiveUpCall(m, 0, 3, failure{outbox.StateFailed, "card declined"}, w)
}

// It replays the messages of the parts before it.
func testReplayOfGivenUpMessages(t *testing.T, db *database, w *worker) {
	count := func() (calls, effects int) {
		check(t, db.QueryRow("SELECT count(*) FROM effects").Scan(&effects))
		return len(w.events.linesWith("started ")), effects
	}
	db.await(0, "SELECT count(*) FROM @parked WHERE route = 'billing'")
	calls, effects := count()
	db.replay("billing")
	if callsAfter, effectsAfter := count(); callsAfter != calls || effectsAfter != effects {
		t.Errorf("the replay has caused %d calls and %d effects", callsAfter-calls, effectsAfter-effects)
	}
}

func testTimeoutIsGivenUp(_ *testing.T, db *database, w *worker) {
	m := doomedMessage{db.doomed("slow", "a", waitFor("never")), 1, "took longer than 3s"}
	m.start(db, w)
	m.awaitGivenUp(db, w)
}

func testErasedCallIsNotGivenUp(_ *testing.T, db *database, w *worker) {
	m := doomedMessage{Message: db.doomed("broken", "running", outlast("erased"), reject("no such card"))}
	m.start(db, w)
	db.operate("erase", m.ID.String(), "--yes")
	w.awaitEvents(1, "cancelled "+m.Key)
	w.open("erased")
	w.awaitEvents(1, "ended broken "+m.Key)
	db.awaitStory("broken", m.Key, "1")
	w.expectNotGivenUp(m.Message)
}

func testOnlyItsOwnEventIsGivenUp(_ *testing.T, db *database, w *worker) {
	invalid, other := message("broken", "invalid"), db.doomed("broken", "other", fail("card declined"))
	invalid.Payload, other.Type = []byte("{"), paid
	db.enqueue(invalid, other)
	expectPlainFailure(db, w, invalid, "")
	expectPlainFailure(db, w, other, "card declined")
}

func testHalfwayCommitIsNotGivenUp(_ *testing.T, db *database, w *worker) {
	m := db.doomed("broken", "halfway", execute("SELECT 1; COMMIT"), fail("card declined")) // Node refuses a plain COMMIT
	db.enqueue(m)
	expectPlainFailure(db, w, m, "a retry will skip it")
	db.awaitStory("broken", m.Key, "0")
	if _, out, _ := programs.Run(db.t, programs.Environment(db.t, "POSTRIDER_DB="+db.url), binary(), "retry", m.ID.String(), "--yes"); !strings.Contains(out, "complete the work by hand") {
		db.t.Errorf("retry does not refuse the message:\n%s", out)
	}
}

// With these words, a relay says that a message is sent, is to be given up, or cannot be retried.
func testErrorsLikeTheRelaysOwn(t *testing.T, db *database, w *worker) {
	texts := []string{
		"its shard was released during its call, which then succeeded",
		`its give-up function is next, after the error "declined"`,
		"a retry will skip it",
	}
	for i, text := range texts {
		m := message("plain", fmt.Sprint("words-", i), failUntil(text), insert)
		db.enqueue(m)
		if got := db.awaitStanding("plain", m, outbox.StateFailed); got.Attempts != 2 || !strings.HasSuffix(got.Error, text) {
			t.Errorf("after the error %q, the message is %+v", text, got)
		}
		w.open(text)
		db.operate("retry", m.ID.String(), "--yes")
		db.awaitStory("plain", m.Key, "0")
	}
}

// expectPlainFailure waits until a message has failed with only its handler's error.
func expectPlainFailure(db *database, w *worker, m outbox.Message, part string) {
	db.t.Helper()
	got := db.awaitStanding(m.Topic, m, outbox.StateFailed)
	if !strings.Contains(got.Error, part) || strings.Contains(got.Error, bothErrors) {
		db.t.Errorf("the error of %s is %q, want one error with %q in it", m.Key, got.Error, part)
	}
	w.expectNotGivenUp(m)
}
