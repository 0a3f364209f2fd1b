// Package conformance holds test suites for implementations of Postrider's interfaces. It is for
// Postrider's stores, and for authors of an inbox or a broker. Applications do not need it: they test with package
// outboxtest.
//
// Import it only from tests. Fill in a harness, and call each suite that applies:
//
//   - For an outbox store, fill in [Harness] and start with [Store], which includes [Source], [Enqueue]
//     and [Schedules]. [Sharing], [Retention], [Admin] and [AdminHistory] test its other methods.
//   - For an inbox, fill in [InboxHarness] and call [Inbox].
//   - For a broker, fill in [BrokerHarness] and call [Publisher] and [Consumer]. [DeadLetters]
//     tests its dead-letter queue.
package conformance

import (
	"context"
	"flag"
	"strconv"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// Harness is one new, empty store, with everything that the suites need to write to it. Tx is
// the transaction type of applications that use the store.
type Harness[Tx any] struct {
	// Store is the store under test.
	Store storage.Store
	// Second opens the same data again, as another process would. It is nil if the data exists
	// only in this process. Then the tests use Store for both.
	Second func(t testing.TB) storage.Store
	// Inserter writes to the store. If it is also an outbox.KeyLocker, the suites test that,
	// too.
	Inserter outbox.Inserter[Tx]
	// Begin, Commit and Rollback control the application's own transactions.
	Begin    func(ctx context.Context) (Tx, error)
	Commit   func(ctx context.Context, tx Tx) error
	Rollback func(ctx context.Context, tx Tx) error
	// Savepoint sets a savepoint, and RollbackTo goes back to it. Both are nil if the store has
	// no savepoints.
	Savepoint  func(ctx context.Context, tx Tx, name string) error
	RollbackTo func(ctx context.Context, tx Tx, name string) error
	// ConcurrentWriters means that several transactions may enqueue messages at the same time
	// and commit in any order.
	ConcurrentWriters bool
	// SetPaused pauses or resumes a route, as an operator does. Sharing needs it.
	SetPaused func(ctx context.Context, route string, paused bool) error
	// Admin gives operators access to the same data. The suite Admin needs it.
	Admin admin.Store
	// Operate performs an operator's action in its own transaction, as admin.Changer describes. The
	// default is Admin.Change.
	Operate func(ctx context.Context, op admin.Operation) (changed []int64, err error)
	// Now returns the time of the store's clock.
	Now func(ctx context.Context) (time.Time, error)
}

// Factory creates a new, empty store with the given number of shards. It registers its own cleanup
// with t. Several tests may call it at the same time.
type Factory[Tx any] func(t testing.TB, shards int) Harness[Tx]

// Store tests implementations of storage.Store: transactions that enqueue, shards, leases, fencing,
// routes, and the state after a lease was taken over. It includes Enqueue and Schedules. It also
// includes Source, since every Lease must pass that.
func Store[Tx any](t *testing.T, factory Factory[Tx]) {
	for _, group := range []struct {
		name  string
		tests []storeTest[Tx]
	}{
		{"shards", shardTests[Tx]()},
		{"lease", leaseTests[Tx]()},
		{"routes", routeTests[Tx]()},
		{"reload", reloadTests[Tx]()},
		{"deaths", deathTests[Tx]()},
		{"calls", callTests[Tx]()},
		{"facts", factTests[Tx]()},
		{"model", modelTests[Tx]()},
	} {
		t.Run(group.name, func(t *testing.T) { runStoreTests(t, factory, group.tests) })
	}
	Enqueue(t, factory)
	t.Run("schedules", func(t *testing.T) { Schedules(t, factory) })
	t.Run("source", func(t *testing.T) { Source(t, factory) })
}

// Enqueue tests everything that depends on the application's own transaction: commits,
// rollbacks and long transactions. It works with any driver. Store includes it.
func Enqueue[Tx any](t *testing.T, factory Factory[Tx]) {
	t.Run("enqueue", func(t *testing.T) { runStoreTests(t, factory, enqueueTests[Tx]()) })
	t.Run("late commits", func(t *testing.T) { runStoreTests(t, factory, lateTests[Tx]()) })
}

// storeTest is one test on a new store.
type storeTest[Tx any] struct {
	name   string
	shards int  // 0 means one shard
	alone  bool // the test must not run in parallel with others
	run    func(r *storeRig[Tx])
}

// propertiesMu guards the flag -rapid.checks, which all tests of the process share.
var propertiesMu sync.Mutex

// properties runs a property as often as the test size says, or as often as -rapid.checks says.
func properties(t *testing.T, short, full int, property func(*rapid.T)) {
	t.Helper()
	propertiesMu.Lock()
	defer propertiesMu.Unlock()
	given := false
	flag.Visit(func(f *flag.Flag) { given = given || f.Name == "rapid.checks" })
	if checks := flag.Lookup("rapid.checks"); !given {
		before := checks.Value.String()
		defer func() { _ = checks.Value.Set(before) }()
		_ = checks.Value.Set(strconv.Itoa(testsize.Pick(short/2, full)))
	}
	rapid.Check(t, property)
}

func runStoreTests[Tx any](t *testing.T, factory Factory[Tx], tests []storeTest[Tx]) {
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			if !test.alone {
				t.Parallel() // they mostly wait
			}
			r := newStoreRig(t, factory, max(test.shards, 1))
			test.run(r)
		})
	}
}
