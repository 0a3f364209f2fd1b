//go:build unix

package contract

import (
	"testing"

	"github.com/postrider/postrider/outbox"
)

// The hung message is running at every crash, so it is as much a suspect as the poison message.
func TestMessageThatKillsTheProcessFailsAlone(t *testing.T) {
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		hung := message("reports", "hung", hangUntil("end"), insert)
		db.enqueue(hung)
		w := v.start(db, description{LeaseMS: 2000, Handlers: []handler{
			{Name: "reports", MaxAttempts: 2},
			{Name: "billing", MaxAttempts: 2},
			{Name: "mail", MaxAttempts: 2},
		}})
		w.awaitEvents(1, "started reports")

		poison := message("billing", "poison", v.kind.doomedInsert(), killProcess)
		healthy := []outbox.Message{message("billing", "during", insert), message("mail", "during", insert)}
		db.enqueue(poison)
		db.enqueue(healthy...)
		restartUntilFailed(db, w, poison)
		db.expectError(poison, "crashed")

		healthy = append(healthy, message("billing", "after", insert), message("mail", "after", insert))
		db.enqueue(healthy[2:]...)
		db.awaitDespiteCrashes(healthy...)

		w.open("end")
		db.awaitCommitted(hung)
		db.expectEffects(0, poison)
	})
}

func restartUntilFailed(db *database, w *worker, poison outbox.Message) {
	restartUntil(db, w, poison, "failed")
}

// restartUntil gives each start of the worker the whole patience.
func restartUntil(db *database, w *worker, poison outbox.Message, state string) {
	// Two crashes start the trials, and each attempt is another. On a slow machine, a lease can pass
	// before the message is reached, which resets the count.
	const mostCrashes = 20
	t := db.t
	for crashes := range mostCrashes {
		eventually(t, "the worker crashes, or the poison message is "+state, func() error {
			if w.hasExited() {
				return nil
			}
			return db.hasState(poison, state)
		})
		if !w.hasExited() {
			t.Logf("%d crashes", crashes)
			return
		}
		w.start()
	}
	t.Fatalf("the poison message is not found after %d crashes", mostCrashes)
}
