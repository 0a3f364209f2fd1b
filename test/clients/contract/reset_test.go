//go:build unix

package contract

import (
	"testing"
	"time"
)

// Drivers report a reset as an error of the socket, which has no SQLSTATE or error number.
func TestResetConnectionSpendsNoAttempt(t *testing.T) {
	each(t, withTransaction, func(t *testing.T, v variant) {
		db := v.postgres(t)
		proxy := newStallingProxy(t, db.url)
		w := v.start(db, description{DatabaseURL: proxy.url, Handlers: []handler{{Name: "billing", MaxAttempts: 1}}})
		w.awaitReady()
		for _, c := range []struct{ name, pattern string }{
			{"statement", "MARK"},
			{"commit", "MARK.*(?i:commit)"},
		} {
			w.part(db, c.name, func(t *testing.T, db *database, w *worker) {
				proxy.stallAt(c.pattern)
				m := message("billing", c.name, insert, mark)
				db.enqueue(m)
				w.await("the proxy stalls", proxy.hasStalled)
				proxy.resetStalled()
				db.awaitCommitted(m)
			})
		}
	})
}

// Nobody else takes the leases. A call with a transaction loses that, so it runs again, but only after it has ended.
func TestCallsOutlastAResetOfAllConnections(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		proxy := newStallingProxy(t, db.url)
		d := patientWorker(handler{Name: "mail", Concurrency: 8})
		d.DatabaseURL, d.Pings = proxy.url, true
		w := v.start(db, d)
		long := startOnEachShard(db, w, "mail", "long", waitFor("end"), insert)
		enqueueFollowers(db, long...)

		proxy.stallAt("unread") // so the reset fails the relay's read of this payload
		db.enqueue(numbered("mail", "read", 0, execute("SELECT 1 AS unread")))
		w.await("the proxy stalls", proxy.hasStalled)
		proxy.stallAll()
		proxy.resetStalled()
		serveEachShard(db, "mail", "short")
		time.Sleep(wrongStartTime)
		for _, m := range long {
			expectOneStart(m, w)
		}

		w.open("end")
		awaitKeysInOrder(db, long...)
		db.awaitAllSent()
	})
}
