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

// It waits for several leases. The language does not matter, because the child decides what runs.
func TestLongCallsInUpgradesAndRollbacks(t *testing.T) {
	testsize.Matrix(t)
	t.Parallel()
	runVariants(t, []variant{{node, inTransaction}, {node, call}}, func(t *testing.T, v variant) {
		t.Run("upgrade", func(t *testing.T) { testMixedReleases(t, v, programs.LatestRelease, thisCheckout) })
		t.Run("rollback", func(t *testing.T) { testMixedReleases(t, v, thisCheckout, programs.LatestRelease) })
	})
}

func testMixedReleases(t *testing.T, v variant, from, to string) {
	t.Parallel()
	t.Run("released tables", func(t *testing.T) { deployOtherRelease(v.use(upgradedTables(t)), v, from, to) })
	t.Run("postgres", func(t *testing.T) { deployOtherRelease(v.postgres(t), v, from, to) })
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		deployOtherRelease(v.mysql(t, mysqltest.Server(t, f).Database(t)), v, from, to)
	})
}

// upgradedTables returns the database that the latest release has written, with its routes, after `migrate up`.
func upgradedTables(t *testing.T) *database {
	url := pgtest.Database(t)
	restore := openPostgres(t, url) // the dump changes its session's settings
	restore.execute(string(must(os.ReadFile("../../compat/testdata/" + programs.LatestRelease + "/postgres.sql"))))
	db := openPostgres(t, url)
	db.operate("migrate", "up")
	db.execute(createEffects)
	return db
}

func deployOtherRelease(db *database, v variant, from, to string) {
	d := shortLeaseWorker()
	d.Handlers[0].Name = "exports"
	d.Release = from
	old := v.start(db, d)
	calls := startOnEachShard(db, old, "exports", "long", waitFor("end"), insert)
	enqueueFollowers(db, calls...)
	d.Release = to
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
