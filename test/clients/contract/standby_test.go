//go:build unix

package contract

import (
	"testing"

	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// Ending the session would make a commit visible that no standby has.
func TestAbandonedCommitKeepsWaitingForItsStandby(t *testing.T) {
	blocking := withTransaction.except("its driver cancels the commit itself", golang, asyncio)
	each(t, blocking, func(t *testing.T, v variant) {
		server := pgtest.Server(t, "synchronous_standby_names=away", "synchronous_commit=local")
		db := v.use(openPostgres(t, server.URL("postgres")))
		db.migrate()
		waiting := message("billing", "waiting", insert, execute("SET LOCAL synchronous_commit = on; COMMIT"))
		db.enqueue(waiting)
		w := v.start(db, description{Pool: 2, Handlers: []handler{{Name: "billing", TimeoutMS: 1000, MaxAttempts: 100}}})
		w.await("the next attempt", func() error {
			return db.has(true, `SELECT EXISTS (SELECT FROM effects) OR EXISTS (SELECT FROM @messages WHERE error LIKE '%holds its inbox record%')`)
		})
		db.expectEffects(0, waiting)

		var holder storefindings.Transaction
		check(t, db.QueryRow(`SELECT pid, virtualtransaction FROM pg_locks JOIN pg_stat_activity USING (pid)
			WHERE wait_event = 'SyncRep'`).Scan(&holder.PID, &holder.VirtualID))
		if v.lang == node { // Python prints no statement
			db.expectError(waiting, holder.EndSQL())
		}
	})
}
