//go:build unix

package contract

import (
	"testing"
	"time"
)

func TestWaitingCallDoesNotStartAfterErasureOrExpiry(t *testing.T) {
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, description{Pool: 4, RelayPool: true, LeaseMS: 2000, Handlers: []handler{
			{Name: "mail", MaxAttempts: 1}, {Name: "codes", MaxAttempts: 1}, {Name: "billing", MaxAttempts: 1},
		}})
		w.awaitReady()
		release := delayHandlers(db, w)
		erased := message("mail", keyOnShard("erased", 0), insert)
		expired := message("codes", keyOnShard("expired", 1), insert)
		expired.Expires = time.Now().Add(1500 * time.Millisecond)
		patient := message("billing", keyOnShard("patient", 1), insert)
		patient.Expires = time.Now().Add(time.Hour)
		// A batch has these in the same call.
		besideErased := message("mail", keyOnShard("beside", 0), insert)
		besideExpired := message("codes", keyOnShard("beside", 1), insert)
		db.enqueue(erased, expired, patient, besideErased, besideExpired)
		w.awaitLog("waiting for a database connection", "mail") // after a lease

		db.operate("erase", erased.ID.String(), "--yes")
		release()
		db.awaitCommitted(patient, besideErased, besideExpired)
		w.expectEvents(0, "started mail "+erased.Key)
		w.expectEvents(0, "started codes "+expired.Key)
		w.expectEvents(3, "started ")
		if t.Failed() {
			return
		}
		db.awaitState("expired", expired)
		if v.kind.hasTransaction() {
			w.command("hold") // the pool is whole
		}
	})
}

// delayHandlers makes calls wait before their handlers: for a connection, or else for the check of the inbox.
func delayHandlers(db *database, w *worker) (release func()) {
	if db.kind.hasTransaction() {
		w.command("hold")
		return func() { w.command("release") }
	}
	tx := must(db.BeginTx(db.t.Context(), nil))
	must(tx.Exec("LOCK TABLE postrider.inbox"))
	return func() { check(db.t, tx.Rollback()) }
}
