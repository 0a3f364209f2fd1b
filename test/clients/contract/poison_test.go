//go:build unix

package contract

import (
	"testing"

	"github.com/postrider/postrider/outbox"
)

// The hung message is running at every crash, so it is as much a suspect as the poison message.
func TestMessageThatKillsTheProcessFailsAlone(t *testing.T) {
	in(t, djangoAtFullSize(everyLanguage), func(t *testing.T, lang language) {
		db := postgres(t)
		hung := message("reports", "hung", hangUntil("end"), insert)
		db.enqueue(hung)
		w := startWorker(db, lang, description{LeaseMS: 2000, Handlers: []handler{
			{Name: "reports", MaxAttempts: 2},
			{Name: "billing", MaxAttempts: 2},
			{Name: "mail", MaxAttempts: 2},
		}})
		w.awaitEvents(1, "started reports")

		poison := message("billing", "poison", insert, killProcess)
		healthy := []outbox.Message{message("billing", "during", insert), message("mail", "during", insert)}
		db.enqueue(poison)
		db.enqueue(healthy...)
		eventually(t, "the poison message fails", func() error {
			w.restartIfExited()
			return db.hasState(poison, "failed")
		})
		db.expectError(poison, "crashed")

		healthy = append(healthy, message("billing", "after", insert), message("mail", "after", insert))
		db.enqueue(healthy[2:]...)
		db.awaitCommitted(healthy...)

		w.open("end")
		db.awaitCommitted(hung)
		db.expectEffects(0, poison)
	})
}
