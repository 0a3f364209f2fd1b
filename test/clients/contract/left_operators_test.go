//go:build unix

package contract

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// wrongStartTime is several polls, in which a message that is wrongly due would start.
const wrongStartTime = time.Second

func TestOperatorsReachLeftCalls(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		d := patientWorker(handler{Name: "mail", Concurrency: 8})
		old := v.start(db, d)
		retried := startCall(db, old, "mail", keyOnShard("retry", 0), waitFor("end"), insert)
		discarded := startCall(db, old, "mail", keyOnShard("discard", 0), outlast("discard"), insert)
		erased := startCall(db, old, "mail", keyOnShard("erase", 0), outlast("erase"), insert)
		enqueueFollowers(db, retried, discarded, erased)
		successor := v.replace(db, old, d)

		old.part(db, "retry skips it", func(t *testing.T, db *database, old *worker) {
			env := programs.Environment(t, "POSTRIDER_DB="+db.url)
			_, stdout, stderr := programs.Run(t, env, binary(), "retry", retried.ID.String(), "--yes")
			if !strings.Contains(stdout+stderr, "skipped: its call may still be running") {
				t.Errorf("retry does not say that the call is running:\n%s%s", stdout, stderr)
			}
			time.Sleep(wrongStartTime)
			expectOneStart(retried, old, successor)
		})
		old.part(db, "discard cancels it", func(_ *testing.T, db *database, old *worker) {
			cancelLeftCall(db, old, "discard", discarded)
		})
		old.part(db, "erase cancels it", func(_ *testing.T, db *database, old *worker) {
			cancelLeftCall(db, old, "erase", erased)
		})

		old.open("end")
		awaitKeysInOrder(db, retried)
		old.expectCleanExit()
		for _, m := range []outbox.Message{retried, discarded, erased} {
			expectOneStart(m, old, successor)
		}
	}, variant{asyncio, inTransaction})
}

// cancelLeftCall needs a call that outlasts its cancellation until the gate with the command's name opens.
func cancelLeftCall(db *database, w *worker, command string, m outbox.Message) {
	db.operate(command, m.ID.String(), "--yes")
	w.awaitEvents(1, "cancelled "+m.Key)
	if !db.kind.hasTransaction() { // nothing can undo its effect, so its key waits
		time.Sleep(wrongStartTime)
		w.open(command)
		awaitKeysInOrder(db, m)
		return
	}
	awaitNumber(db, 1, m) // the call is abandoned
	w.open(command)
	w.awaitEvents(1, "ended mail "+m.Key)
	db.expectNumbers(m.Topic, m.Key, "1")
}

func TestResumeDoesNotWaitForALongCall(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		w := v.start(db, patientWorker(handler{Name: "mail", Concurrency: 4}))
		long := startCall(db, w, "mail", "long", waitFor("end"), insert)
		enqueueFollowers(db, long)
		db.await(shards, db.heldShards())
		db.operate("pause", db.route("mail"))
		db.await(1, db.heldShards()) // the worker has noticed, and keeps only the call's shard

		db.operate("resume", db.route("mail"))
		serveEachShard(db, "mail", "short")
		w.open("end")
		awaitKeysInOrder(db, long)
		db.awaitAllSent()
		expectOneStart(long, w)
	})
}
