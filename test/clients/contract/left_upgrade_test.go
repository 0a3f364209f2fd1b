//go:build unix

package contract

import (
	"os"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

// beforeRowLeases is 0.6.0, the last release whose tables lack the migration for calls that are left behind.
const beforeRowLeases = "27ac0fd6"

// releasedTables returns the database that a release has written, with its routes. One of them is mail.
func releasedTables(t *testing.T, release string) *database {
	url := pgtest.Database(t)
	restore := openPostgres(t, url) // the dump changes its session's settings
	restore.execute(string(must(os.ReadFile("../../compat/testdata/" + release + "/postgres.sql"))))
	db := openPostgres(t, url)
	db.execute(createEffects)
	return db
}

func TestLeftCallsBeforeAndDuringMigrateUp(t *testing.T) {
	runVariants(t, chooseOnPostgres(t), func(t *testing.T, v variant) {
		db := v.use(releasedTables(t, beforeRowLeases))
		d := patientWorker(handler{Name: "exports", Concurrency: 8})
		old := v.start(db, d)
		before := startCall(db, old, "exports", "before", waitFor("before"), insert)
		after := startCall(db, old, "exports", "after", waitFor("after"), insert)
		failed := startCall(db, old, "exports", "failed", waitFor("before"), reject("no such address"))
		discarded := startCall(db, old, "exports", "discarded", waitFor("never"), insert)
		erased := startCall(db, old, "exports", "erased", waitFor("never"), insert)
		calls := []outbox.Message{before, after, failed, discarded, erased}
		enqueueFollowers(db, calls...)
		successor := v.replace(db, old, d)

		db.operate("discard", discarded.ID.String(), "--route", db.route("exports"), "--yes")
		db.operate("erase", erased.ID.String(), "--yes")
		old.open("before")
		awaitKeysInOrder(db, before)
		awaitNumber(db, 1, failed, discarded, erased)

		db.operate("migrate", "up")
		old.open("after")
		awaitKeysInOrder(db, after)
		old.expectCleanExit()
		db.expectEffects(1, failed, discarded, erased)
		for _, m := range calls {
			expectOneStart(m, old, successor)
		}
	})
}

// Building the releases takes minutes. The language does not matter, because only the child differs.
func TestLongCallsInUpgradesAndRollbacks(t *testing.T) {
	testsize.Soak(t)
	t.Parallel()
	runVariants(t, []variant{{node, inTransaction}, {node, call}}, func(t *testing.T, v variant) {
		for _, release := range []string{"a1081b10", beforeRowLeases, programs.LatestRelease} {
			released := programs.Released(t, release)
			t.Run(release+"/upgrade", func(t *testing.T) { testMixedReleases(t, v, release, released, binary()) })
			t.Run(release+"/rollback", func(t *testing.T) { testMixedReleases(t, v, release, binary(), released) })
		}
	})
}

func testMixedReleases(t *testing.T, v variant, release, from, to string) {
	t.Parallel()
	t.Run("released tables", func(t *testing.T) { deployOtherChild(v.use(releasedTables(t, release)), v, from, to) })
	t.Run("postgres", func(t *testing.T) { deployOtherChild(v.postgres(t), v, from, to) })
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		deployOtherChild(v.mysql(t, mysqltest.Server(t, f).Database(t)), v, from, to)
	})
}

// deployOtherChild allows a call to start again once it has ended, because 0.5.0 cancels calls in a handover.
func deployOtherChild(db *database, v variant, from, to string) {
	d := shortLeaseWorker()
	d.Handlers[0].Name = "exports"
	d.Child = from
	old := v.start(db, d)
	calls := startOnEachShard(db, old, "exports", "long", waitFor("end"), insert)
	enqueueFollowers(db, calls...)
	d.Child = to
	successor := v.start(db, d)
	db.await(2, "SELECT count(*) FROM @member WHERE concat(routes) LIKE '%exports%'")
	watchForOverlap(calls, old, successor)
	old.terminate()
	watchForOverlap(calls, old, successor)

	old.open("end")
	old.exitCode()
	successor.open("end")
	awaitKeysInOrder(db, calls...)
	db.await(0, "SELECT count(*) FROM @parked WHERE route = 'exports'")
}

// watchForOverlap checks for two leases that the successor starts no key that the old worker is still running.
func watchForOverlap(calls []outbox.Message, old, successor *worker) {
	old.t.Helper()
	for began := time.Now(); time.Since(began) < 2*handoverLease; {
		for _, m := range calls {
			started := len(successor.events.linesWith("started exports "+m.Key)) > 0
			time.Sleep(50 * time.Millisecond)
			if started && len(old.events.linesWith("ended exports "+m.Key)) == 0 {
				old.t.Fatalf("both workers are running the key %s", m.Key)
			}
		}
	}
}
