//go:build unix

package contract

import (
	"slices"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	batchKeys      = 4
	smallBatchSize = 8
)

func TestBatches(t *testing.T) {
	inTyped(t, everyLanguage, func(t *testing.T, lang language) {
		db := postgres(t)
		w := startWorker(db, lang, description{Handlers: []handler{
			{Name: "ordered", Kind: batch, BatchSize: smallBatchSize, Concurrency: 3},
			{Name: "quiet", Kind: batch, BatchSize: 1000},
			{Name: "poisoned", Kind: batch, Concurrency: 2, MaxAttempts: 3},
			{Name: "snoozed", Kind: batch, MaxAttempts: 1},
			{Name: "hung", Kind: batch, Concurrency: 4, TimeoutMS: 1000, MaxAttempts: 2},
			{Name: "halfway", Kind: batch},
		}})
		w.awaitReady()
		w.part(db, "each message commits once, in key order", testBatchesCommitOnceInOrder)
		w.part(db, "a quiet message does not wait", testQuietMessageDoesNotWait)
		w.part(db, "only a poison message spends attempts", testPoisonMessageIsIsolated)
		w.part(db, "a snooze delays only its key", testSnoozeDelaysOnlyItsKey)
		w.part(db, "a hung batch is abandoned", testHungBatchIsAbandoned)
		if lang != golang { // it logs such a commit
			w.part(db, "a batch that commits halfway fails", testBatchThatCommitsHalfwayFails)
		}
	})
}

// between returns messages 0 and 2 of the culprit's key around it. The culprit must have the number 1.
func between(culprit outbox.Message) []outbox.Message {
	return []outbox.Message{
		numbered(culprit.Topic, culprit.Key, 0, insert),
		culprit,
		numbered(culprit.Topic, culprit.Key, 2, insert),
	}
}

// amid puts messages into the middle of others.
func amid(others, msgs []outbox.Message) []outbox.Message {
	middle := len(others) / 2
	return slices.Concat(others[:middle], msgs, others[middle:])
}

func testBatchesCommitOnceInOrder(t *testing.T, db *database, w *worker) {
	distinct := sequences("ordered", batchKeys, 10*scale(), insert)
	// One id comes twice in a row, and another again at the end.
	msgs := slices.Concat(distinct[:1], distinct, distinct[1:2])
	db.enqueue(msgs...)
	db.awaitSent("ordered", len(msgs))
	db.expectTotal("ordered", len(distinct))
	db.expectEffectsInOrder()
	largest := 0
	for _, r := range w.receipts("ordered") {
		largest = max(largest, r.Among)
	}
	if largest < 2 || largest > smallBatchSize {
		t.Errorf("the largest batch has %d messages, want 2 to %d", largest, smallBatchSize)
	}

	db.replay("ordered")
	db.expectTotal("ordered", len(distinct))
	if got := len(w.receipts("ordered")); got != len(distinct) {
		t.Errorf("the handler got %d messages, want %d", got, len(distinct))
	}
	w.expectEvents(0, "empty batch")
}

// No other message arrives, so a batch that waited to be full would never run.
func testQuietMessageDoesNotWait(_ *testing.T, db *database, _ *worker) {
	quiet := message("quiet", "a", insert)
	db.enqueue(quiet)
	db.awaitCommitted(quiet)
}

// A failed statement aborts the transaction of the whole batch, and an error does not.
func testPoisonMessageIsIsolated(t *testing.T, db *database, w *worker) {
	healthy := sequences("poisoned", batchKeys, 4*scale(), insert)
	declined := numbered("poisoned", "declined", 1, insert, fail("card declined"))
	aborting := numbered("poisoned", "aborting", 1, insert, execute("SELECT 1 / 0"))
	db.enqueue(amid(healthy, slices.Concat(between(declined), between(aborting)))...)
	db.awaitState("failed", declined, aborting)
	db.awaitSent("poisoned", len(healthy)+4)

	db.expectTotal("poisoned", len(healthy)+4)
	db.expectError(declined, "card declined")
	db.expectError(aborting, "division by zero")
	w.expectFirstAttempts("poisoned", declined.ID.String(), aborting.ID.String())
	for _, key := range []string{declined.Key, aborting.Key} {
		db.expectNumbers("poisoned", key, "0 2")
		w.expectBatched("poisoned", key, 1)
		var alone []int
		for _, r := range w.receiptsOf("poisoned", key, 1) {
			if r.Among == 1 {
				alone = append(alone, r.Attempt)
			}
		}
		if want := []int{1, 2, 3}; !slices.Equal(alone, want) {
			t.Errorf("the message %s ran alone in the attempts %v, want %v", key, alone, want)
		}
	}
}

func testSnoozeDelaysOnlyItsKey(_ *testing.T, db *database, w *worker) {
	healthy := sequences("snoozed", batchKeys, 4*scale(), insert)
	db.enqueue(amid(healthy, between(numbered("snoozed", "early", 1, insert, snoozeUntil("due"))))...)
	db.awaitSent("snoozed", len(healthy)+1)
	seen := len(w.receiptsOf("snoozed", "early", 1))
	w.await("the message snoozes twice more", func() error {
		got := len(w.receiptsOf("snoozed", "early", 1))
		return programs.Unless(got >= seen+2, "it came %d times", got)
	})
	db.expectNumbers("snoozed", "early", "0")

	w.open("due")
	db.awaitSent("snoozed", len(healthy)+3)
	db.expectNumbers("snoozed", "early", "0 1 2")
	db.expectTotal("snoozed", len(healthy)+3)
	w.expectBatched("snoozed", "early", 1)
	w.expectFirstAttempts("snoozed")
}

// The inbox has all messages of the batch, so none may count as done when it is split.
func testBatchThatCommitsHalfwayFails(_ *testing.T, db *database, w *worker) {
	culprit := numbered("halfway", "a", 1, insert, execute("SELECT 1; COMMIT"), fail("card declined")) // Node refuses a plain COMMIT
	db.enqueue(between(culprit)...)
	db.awaitState("failed", culprit)
	db.expectError(culprit, "a retry will skip it")
	w.expectBatched("halfway", "a", 1)
}

// Each split of the batch takes a timeout, so it is small.
func testHungBatchIsAbandoned(_ *testing.T, db *database, w *worker) {
	hung := numbered("hung", "a", 1, insert, hangUntil("end"), insert)
	db.enqueue(between(hung)...)
	db.awaitState("failed", hung)
	db.awaitSent("hung", 2)
	db.await(0, busySessions)
	w.expectBatched("hung", "a", 1)

	w.open("end")
	w.await("the abandoned calls return", func() error {
		running := len(w.events.linesWith("started hung")) - len(w.events.linesWith("ended hung"))
		return programs.Unless(running == 0, "%d are running", running)
	})
	w.command("query")
	db.await(0, busySessions)
	db.expectNumbers("hung", "a", "0 2")
}

// Each crash is a SIGKILL in the middle of a transaction that has effects.
func TestMessageThatKillsItsBatchFailsAlone(t *testing.T) {
	inTyped(t, djangoAtFullSize(everyLanguage), func(t *testing.T, lang language) {
		// Two crashes start the trials, and each attempt is another. On a slow machine, a lease can pass
		// before the message is reached, which resets the count.
		const mostCrashes = 20
		db := postgres(t)
		healthy := sequences("stats", batchKeys, 2*scale(), insert)
		poison := numbered("stats", "poison", 1, insert, killProcess)
		db.enqueue(amid(healthy, between(poison))...)
		w := startWorker(db, lang, description{LeaseMS: 2000, Handlers: []handler{{Name: "stats", Kind: batch, MaxAttempts: 2}}})
		for crashes := 0; ; crashes++ {
			// Each start gets the whole patience.
			eventually(t, "the worker crashes, or the poison message fails", func() error {
				if w.hasExited() {
					return nil
				}
				return db.hasState(poison, "failed")
			})
			if !w.hasExited() {
				t.Logf("%d crashes", crashes)
				break
			}
			if crashes == mostCrashes {
				t.Fatalf("the poison message is not found after %d crashes", crashes)
			}
			w.start()
		}
		db.expectError(poison, "crashed")
		w.expectBatched("stats", "poison", 1)

		db.awaitSent("stats", len(healthy)+2)
		db.expectTotal("stats", len(healthy)+2)
		db.expectNumbers("stats", "poison", "0 2")
		db.execute("DELETE FROM effects WHERE k = 'poison'") // its numbers have a gap
		db.expectEffectsInOrder()
	})
}

func TestFrozenBatchDelaysOnlyItsKeys(t *testing.T) {
	inTyped(t, djangoAtFullSize(everyLanguage), func(t *testing.T, lang language) {
		t.Run("killed", func(t *testing.T) { testFrozenBatch(t, lang, (*worker).kill) })
		if testsize.Full() {
			t.Run("thawed", func(t *testing.T) { testFrozenBatch(t, lang, (*worker).thaw) })
		}
	})
}

// The frozen transaction has the inbox records of two keys. Only its first message has an advisory lock,
// so the second worker finds the other key held in another way.
func testFrozenBatch(t *testing.T, lang language, endFreeze func(*worker)) {
	db := postgres(t)
	d := description{LeaseMS: 2000, Handlers: []handler{{Name: "stats", Kind: batch, MaxAttempts: 2}}}
	var neighbour string
	check(t, db.QueryRow(`SELECT 'frozen' || n FROM generate_series(1, 100) AS n
		WHERE postrider.shard_of('frozen' || n) = postrider.shard_of('frozen') LIMIT 1`).Scan(&neighbour))
	held := []outbox.Message{
		numbered("stats", neighbour, 0, insert),
		numbered("stats", "frozen", 0, insert),
		numbered("stats", "frozen", 1, insert, waitFor("end")),
	}
	db.enqueue(held...)
	frozen := startWorker(db, lang, d)
	frozen.awaitEvents(len(held), "started stats frozen")
	frozen.freeze()
	frozen.expectBatched("stats", neighbour, 0)

	others := sequences("stats", 2*batchKeys, 2*scale(), insert)
	db.enqueue(amid(others, []outbox.Message{numbered("stats", "frozen", 2, insert)})...)
	second := startWorker(db, lang, d)
	second.open("end")
	db.await(len(others), "SELECT count(*) FROM @messages WHERE state = 'sent' AND key NOT LIKE 'frozen%'")
	second.awaitLog("holds its inbox record")
	second.expectEvents(0, "started stats frozen")

	frozen.open("end")
	endFreeze(frozen)
	db.awaitSent("stats", len(held)+len(others)+1)
	db.expectTotal("stats", len(held)+len(others)+1)
	db.expectEffectsInOrder()
	second.expectFirstAttempts("stats")
}
