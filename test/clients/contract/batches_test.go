//go:build unix

package contract

import (
	"syscall"
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

func TestBatches(t *testing.T) {
	eachAndUnsampled(t, inBatches, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := testMessages(db, v,
			handler{Name: "hung", Concurrency: 4, TimeoutMS: 1000, MaxAttempts: 2},
			handler{Name: "halfway"})
		w.part(db, "a hung batch is abandoned", testHungBatchIsAbandoned)
		w.part(db, "a batch that commits halfway fails", testBatchThatCommitsHalfwayFails)
	})
}

// The inbox has all messages of the batch, so none may be blocked or tried again, and then count as done. One that was
// handled before must not fail, or an operator would repeat its work.
func testBatchThatCommitsHalfwayFails(t *testing.T, db *database, w *worker) {
	done := numbered("halfway", "a", 9, insert)
	db.enqueue(done)
	db.awaitCommitted(done)
	culprit := numbered("halfway", "a", 1, insert, execute("SELECT 1; COMMIT"), fail("card declined")) // Node refuses a plain COMMIT
	db.enqueue(append([]outbox.Message{done}, between(culprit)...)...)
	db.awaitState("failed", culprit)
	db.expectError(culprit, "a retry will skip it")
	w.expectBatched("halfway", "a", 1)
	for _, failed := range db.list("--route", db.route("halfway"), "--state", "failed") {
		if failed.ID == done.ID {
			t.Errorf("a message that was handled before has failed: %s", failed.Error)
		}
	}
}

// Each split of the batch takes a timeout, so it is small.
func testHungBatchIsAbandoned(_ *testing.T, db *database, w *worker) {
	hung := numbered("hung", "a", 1, insert, hangUntil("end"), insert)
	db.enqueue(between(hung)...)
	db.awaitState("failed", hung)
	db.releaseKeys(hung)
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
	each(t, inBatches, func(t *testing.T, v variant) {
		db := v.postgres(t)
		healthy := sequences("stats", batchKeys, 2*scale(), insert)
		poison := numbered("stats", "poison", 1, insert, killProcess)
		db.enqueue(amid(healthy, between(poison))...)
		w := v.start(db, description{LeaseMS: 2000, Handlers: []handler{{Name: "stats", MaxAttempts: 2}}})
		restartUntilFailed(db, w, poison)
		db.expectError(poison, "crashed")
		w.expectBatched("stats", "poison", 1)

		db.releaseKeys(poison)
		db.awaitSent("stats", len(healthy)+2)
		db.expectTotal("stats", len(healthy)+2)
		db.expectNumbers("stats", "poison", "0 2")
		db.execute("DELETE FROM effects WHERE k = 'poison'") // its numbers have a gap
		db.expectEffectsInOrder()
	})
}

func TestFrozenTransactionDelaysOnlyItsKeys(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		t.Run("killed", func(t *testing.T) { testFrozenTransaction(t, v, syscall.SIGKILL) })
		if testsize.Wide() {
			t.Run("thawed", func(t *testing.T) { testFrozenTransaction(t, v, syscall.SIGCONT) })
		}
	})
}

// The child freezes too, as in a paused virtual machine, so nothing but the transaction keeps the keys.
// A frozen batch has the inbox records of two keys. Only its first message has an advisory lock,
// so the second worker finds the other key held in another way.
func testFrozenTransaction(t *testing.T, v variant, endFreeze syscall.Signal) {
	db := v.postgres(t)
	d := description{LeaseMS: 2000, Handlers: []handler{{Name: "stats", MaxAttempts: 2}}}
	var neighbour string
	check(t, db.QueryRow(`SELECT 'frozen' || n FROM generate_series(1, 100) AS n
		WHERE postrider.shard_of('frozen' || n) = postrider.shard_of('frozen') LIMIT 1`).Scan(&neighbour))
	held := []outbox.Message{
		numbered("stats", neighbour, 0, insert),
		numbered("stats", "frozen", 0, insert),
		numbered("stats", "frozen", 1, insert, waitFor("end")),
	}
	db.enqueue(held...)
	frozen := v.start(db, d)
	frozen.awaitEvents(len(held), "started stats frozen")
	frozen.signalAll(syscall.SIGSTOP)
	frozen.expectBatched("stats", neighbour, 0)

	others := sequences("stats", 2*batchKeys, 2*scale(), insert)
	db.enqueue(amid(others, []outbox.Message{numbered("stats", "frozen", 2, insert)})...)
	second := v.start(db, d)
	second.open("end")
	db.await(len(others), "SELECT count(*) FROM @messages WHERE state = 'sent' AND key NOT LIKE 'frozen%'")
	second.awaitLog("holds its inbox record")
	second.expectEvents(0, "started stats frozen")

	frozen.open("end")
	frozen.signalAll(endFreeze)
	db.awaitSent("stats", len(held)+len(others)+1)
	db.expectTotal("stats", len(held)+len(others)+1)
	db.expectEffectsInOrder()
	second.expectFirstAttempts("stats")
}
