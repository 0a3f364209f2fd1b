//go:build unix

package contract

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

const interruptedLease = 2 * time.Second

// No handler has a timeout, so only the interruption shows that a batch hangs.
func TestMessagesOfAnInterruptedBatchGoAlone(t *testing.T) {
	each(t, inBatches, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{LeaseMS: int(interruptedLease.Milliseconds()), Handlers: []handler{
			{Name: "stopped", Concurrency: 2},
			{Name: "killed", Concurrency: 2},
		}})
		w.part(db, "after a stop", func(t *testing.T, db *database, w *worker) {
			testInterruptedBatch(t, db, w, "stopped", (*worker).terminate)
		})
		if !testsize.Wide() { // no package takes part in a crash, and the relay's tests cover it
			return
		}
		w.part(db, "after a crash", func(t *testing.T, db *database, w *worker) {
			testInterruptedBatch(t, db, w, "killed", (*worker).kill)
		})
	})
}

func testInterruptedBatch(t *testing.T, db *database, w *worker, name string, interrupt func(*worker)) {
	w.awaitReady()
	healthy := messages(32, name, insert)
	hung := message(name, "hung", hangUntil(name), insert)
	all := amid(healthy, []outbox.Message{hung})
	db.enqueue(all...)
	w.awaitEvents(1, "started "+name+" hung")
	w.expectBatched(name, "hung", 0)
	time.Sleep(3 * interruptedLease / 2) // makes it a long batch

	if testsize.Full() { // the warning takes a minute
		w.awaitLog("for a long time", name)
	}
	interrupt(w)
	w.exitCode()
	w.awaitNoChildren()
	for line := range strings.Lines(w.log.String()) {
		isAbsent := func(m outbox.Message) bool { return !strings.Contains(line, m.ID.String()) }
		if named := slices.DeleteFunc(slices.Clone(all), isAbsent); len(named) == 1 {
			t.Errorf("the log blames the message %s for its batch: %s", named[0].Key, line)
		}
	}

	w.start()
	db.awaitCommitted(healthy...)
	w.open(name)
	db.awaitCommitted(hung)
}
