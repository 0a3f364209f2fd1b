//go:build unix

package contract

import (
	"fmt"
	"syscall"
	"testing"

	"github.com/postrider/postrider/outbox"
)

func TestHungCallsWithoutATransactionAreReplaced(t *testing.T) {
	const bound = 4 // times the concurrency
	each(t, withoutTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{LeaseMS: 5000, Handlers: []handler{{Name: "mail", TimeoutMS: 250, MaxAttempts: 1}}})
		hang := func(key, gate string) outbox.Message {
			m := message("mail", key, hangUntil(gate))
			db.enqueue(m)
			w.awaitEvents(1, "started mail "+key)
			return m
		}

		late := hang("late", "late")
		other := message("mail", "other") // it does nothing, because connecting can outlast the timeout
		db.enqueue(other)
		db.awaitState("sent", other)
		w.open("late")
		db.awaitState("sent", late)

		var hung []outbox.Message
		for n := range bound {
			hung = append(hung, hang(fmt.Sprint("hung", n), "never"))
		}
		db.await(bound, "SELECT count(*) FROM @messages WHERE state IN ('retrying', 'pending') AND attempts = 1")
		if v.lang == django { // a dedicated command exits, so that its supervisor replaces the threads
			if code := w.exitCode(); code <= 0 {
				t.Errorf("postrider_work exits with code %d, want a failure", code)
			}
		} else {
			w.awaitNotReady()
			w.kill()
		}
		w.awaitNoChildren()

		w.start()
		db.awaitState("failed", hung...)
		w.expectEvents(bound, "started mail hung")
	})
}

// A new child knows nothing of the earlier call, which must not keep the only slot.
func TestHungCallThatOutlastsItsChildIsReplaced(t *testing.T) {
	each(t, withoutTransaction.except("its relay runs in the application's process", golang), func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{LeaseMS: 5000, Handlers: []handler{{Name: "mail", TimeoutMS: 2000}}})
		db.enqueue(message("mail", "hung", hangUntil("never")))
		w.awaitEvents(1, "started mail hung")
		for _, pid := range w.children() {
			check(t, syscall.Kill(pid, syscall.SIGKILL))
		}
		db.await(1, "SELECT count(*) FROM @messages WHERE state = 'retrying'")

		other := message("mail", "other")
		db.enqueue(other)
		db.awaitState("sent", other)
		w.expectEvents(1, "started mail hung")
	})
}
