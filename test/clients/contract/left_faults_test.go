//go:build unix

package contract

import (
	"fmt"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/dbgate"
)

// leftCalls is a deploy in which the old worker has left a call on each shard. Each has a follower, and waits for
// the gate "end" of its worker.
type leftCalls struct {
	old, successor *worker
	calls          []outbox.Message
}

func leaveCalls(db *database, v variant, d description, beforeHandover func()) leftCalls {
	old := v.start(db, d)
	calls := startOnEachShard(db, old, "mail", "long", waitFor("end"), insert)
	enqueueFollowers(db, calls...)
	beforeHandover()
	return leftCalls{old: old, successor: v.replace(db, old, d), calls: calls}
}

// shortLeaseWorker is for scenarios that wait for the end of a lease.
func shortLeaseWorker() description {
	d := patientWorker(handler{Name: "mail", Concurrency: 8})
	d.LeaseMS, d.Pings = int(handoverLease.Milliseconds()), true
	return d
}

// signalAll signals the worker and its children.
func (w *worker) signalAll(signal syscall.Signal) {
	for _, pid := range append(w.children(), w.process.Process.Pid) {
		_ = syscall.Kill(pid, signal) // it may have exited
	}
}

func TestKillDuringLeftCallsLosesNothing(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		left := leaveCalls(db, v, shortLeaseWorker(), func() {})
		left.old.signalAll(syscall.SIGKILL)
		left.successor.open("end")
		awaitKeysInOrder(db, left.calls...)
		db.awaitAllSent()
		left.successor.expectFirstAttempts("mail")
	})
}

func TestFreezeDuringLeftCallsLosesNothing(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		left := leaveCalls(db, v, shortLeaseWorker(), func() {})
		left.old.signalAll(syscall.SIGSTOP)
		left.successor.open("end")
		if v.kind.hasTransaction() { // the frozen transactions hold their inbox records
			time.Sleep(handoverLease + wrongStartTime)
		} else {
			awaitKeysInOrder(db, left.calls...)
		}
		serveEachShard(db, "mail", "short")

		left.old.signalAll(syscall.SIGCONT)
		left.old.exitCode() // its gate is closed, so it has cancelled its calls
		awaitKeysInOrder(db, left.calls...)
		db.awaitAllSent()
	})
}

func TestFailoverDuringLeftCallsLosesNothing(t *testing.T) {
	runVariants(t, chooseOnPostgres(t), func(t *testing.T, v variant) {
		t.Run("the standby has the handover", func(t *testing.T) { testFailoverDuringLeftCalls(t, v, false) })
		t.Run("the standby lacks the handover", func(t *testing.T) { testFailoverDuringLeftCalls(t, v, true) })
	})
}

func testFailoverDuringLeftCalls(t *testing.T, v variant, lags bool) {
	primary := pgtest.Server(t)
	standby := pgtest.Standby(t, primary, nil)
	db, promoted := v.use(openPostgres(t, primary.URL("postgres"))), v.use(openPostgres(t, standby.URL("postgres")))
	db.migrate()
	endReplication := sync.OnceFunc(func() {
		var position string
		check(t, db.QueryRow("SELECT pg_current_wal_insert_lsn()::text").Scan(&position))
		promoted.await(true, fmt.Sprintf("SELECT pg_last_wal_replay_lsn() >= '%s'", position))
		check(t, standby.EndReplication(t.Context()))
	})
	gate := dbgate.New(t, db.url)
	d := shortLeaseWorker()
	d.DatabaseURL = gate.URL
	left := leaveCalls(db, v, d, func() {
		if lags {
			endReplication()
		}
	})

	endReplication()
	check(t, standby.Promote(t.Context()))
	gate.LeadTo(t, promoted.url)
	check(t, primary.Kill())
	if !lags {
		left.old.open("end")
	}
	left.old.exitCode() // without its rows, it cancels its calls
	left.successor.open("end")
	serveEachShard(promoted, "mail", "short")
	promoted.awaitAllSent()
	for _, m := range left.calls {
		if !v.kind.hasTransaction() && promoted.effectsOf(m) == 3 { // the failover may have outlasted the call's lease
			promoted.expectNumbers(m.Topic, m.Key, "0 0 1")
		} else {
			promoted.expectNumbers(m.Topic, m.Key, "0 1")
		}
	}
}

// For its child, a stopped process is the same as a blocked event loop, or a call that keeps Python's interpreter lock.
func TestBlockedProcessKeepsTheKeysOfItsCalls(t *testing.T) {
	each(t, withChildProcess.except("the inbox record of its transaction keeps the key anyway", untyped, inTransaction, batch, task), func(t *testing.T, v variant) {
		db := v.postgres(t)
		d := shortLeaseWorker()
		blocked := v.start(db, d)
		calls := startOnEachShard(db, blocked, "mail", "long", waitFor("end"), insert)
		enqueueFollowers(db, calls...)
		taken := shardsOfSuccessors(db, blocked)
		blocked.freeze()
		other := v.start(db, d)
		other.open("end")
		db.await(shards, taken)
		time.Sleep(handoverLease) // after which a row that nobody renews is due
		serveEachShard(db, "mail", "short")
		other.expectEvents(0, "started mail long")

		blocked.open("end")
		blocked.thaw()
		awaitKeysInOrder(db, calls...)
		blocked.awaitReady()
		blocked.awaitLog("blocked or frozen", "interpreter lock")
	})
}
