//go:build unix

package contract

import (
	"maps"
	"os"
	"slices"
	"strings"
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

// The releases keep a left call in different ways: in columns, and in the text of its error.
func TestResultsOfLeftCallsInUpgradesAndRollbacks(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	v := variant{node, call} // no transaction keeps a second call from starting
	for name, releases := range map[string][2]string{"upgrade": {programs.LatestRelease, thisCheckout}, "rollback": {thisCheckout, programs.LatestRelease}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			t.Run("postgres", func(t *testing.T) { endLeftCallsBesideOtherRelease(v.postgres(t), v, releases[0], releases[1]) })
			mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
				endLeftCallsBesideOtherRelease(v.mysql(t, mysqltest.Server(t, f).Database(t)), v, releases[0], releases[1])
			})
		})
	}
}

func endLeftCallsBesideOtherRelease(db *database, v variant, from, to string) {
	d := shortLeaseWorker()
	d.Release = from
	old := v.start(db, d)
	succeeds := startCall(db, old, "mail", "succeeds", waitFor("end"), insert)
	fails := startCall(db, old, "mail", "fails", waitFor("end"), failUntil("repaired"), insert)
	erased := map[string]outbox.Message{ // by the program that erases it
		binary(): startCall(db, old, "mail", "erased-now", outlast("end"), insert),
		programs.Released(db.t, programs.LatestRelease): startCall(db, old, "mail", "erased-released", outlast("end"), insert),
	}
	calls := slices.AppendSeq([]outbox.Message{succeeds, fails}, maps.Values(erased))
	enqueueFollowers(db, calls...)
	d.Release = to
	successor := v.replace(db, old, d)
	successor.open("end")
	successor.open("repaired")

	env := programs.Environment(db.t, "POSTRIDER_DB="+db.url)
	for program, m := range erased {
		if _, out, _ := programs.Run(db.t, env, program, "retry", succeeds.ID.String(), "--yes"); !strings.Contains(out, "its call may still be running") {
			db.t.Errorf("retry does not say that the call is running:\n%s", out)
		}
		if code, out, problem := programs.Run(db.t, env, program, "erase", m.ID.String(), "--yes"); code != 0 {
			db.t.Fatalf("erase: %s%s", out, problem)
		}
		old.awaitEvents(1, "cancelled "+m.Key)
	}
	time.Sleep(handoverLease + wrongStartTime) // a row that nobody renews would be due
	successor.expectEvents(0, "started mail")

	old.open("end")
	old.exitCode()
	awaitKeysInOrder(db, calls...)
	db.await(0, "SELECT count(*) FROM @parked WHERE state <> 'discarded'")
	for _, m := range slices.AppendSeq([]outbox.Message{succeeds}, maps.Values(erased)) {
		expectOneStart(m, old, successor)
	}
	if attempts := slices.Concat(old.attemptsAlone("mail", fails.Key, 0), successor.attemptsAlone("mail", fails.Key, 0)); !slices.Equal(attempts, []int{1, 2}) {
		db.t.Errorf("the call that fails had the attempts %v, want 1 and 2", attempts)
	}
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
