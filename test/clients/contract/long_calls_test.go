//go:build unix

package contract

import (
	"fmt"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
)

// handoverLease is short, because the scenarios must watch a handover for longer than a lease.
const handoverLease = 4 * time.Second

const liveMembers = "SELECT count(*) FROM @member WHERE expires > now()"

func mailWorker(drain time.Duration) description {
	return description{
		LeaseMS:  int(handoverLease.Milliseconds()),
		DrainMS:  int(drain.Milliseconds()),
		Handlers: []handler{{Name: "mail", Concurrency: 2 * shards, MaxAttempts: 1}},
	}
}

func TestLongCallDelaysOnlyItsKeyInADeploy(t *testing.T) {
	const drain = time.Hour // the key must not wait for its end
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		old := v.start(db, mailWorker(drain))
		long := startLongCalls(db, old, waitFor("end"), insert)
		var next []outbox.Message
		for _, m := range long {
			next = append(next, numbered(m.Topic, m.Key, 1, insert))
		}
		db.enqueue(next...)

		updated := v.start(db, mailWorker(drain))
		db.await(2, liveMembers)
		serveOtherKeys(db, "joined", handoverLease/2)
		updated.part(db, "the new worker is ready, so that the deploy goes on", func(_ *testing.T, _ *database, w *worker) {
			w.awaitReady()
		})
		old.terminate()
		serveOtherKeys(db, "stopping", 3*handoverLease/2)
		updated.awaitEvents(1, "started mail stopping")
		if old.hasExited() {
			t.Fatal("the worker has not waited for its calls")
		}

		old.open("end")
		if code := old.exitCode(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		old.awaitNoChildren()
		db.awaitState("sent", append(long, next...)...)
		for _, m := range long {
			expectOneStart(m, old, updated)
			db.expectNumbers(m.Topic, m.Key, "0 1")
		}
	})
}

func TestWithoutADrainAStopWaitsForLongerThanALease(t *testing.T) {
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		w := v.start(db, mailWorker(0))
		m := startCall(db, w, "mail", "long", waitFor("end"), insert)
		w.terminate()
		time.Sleep(handoverLease)
		w.open("end")
		if code := w.exitCode(); code != 0 {
			t.Errorf("exit code %d", code)
		}
		w.expectEvents(0, "cancelled")
		db.expectNumbers(m.Topic, m.Key, "0")
	})
}

func TestLongCallRunsAgainOnlyALeaseAfterTheDrain(t *testing.T) {
	const drain = handoverLease // Go gives calls half of it
	each(t, everyVariant, func(t *testing.T, v variant) {
		db := v.postgres(t)
		old := v.start(db, mailWorker(drain))
		long := startLongCalls(db, old, outlast("never"))
		updated := v.start(db, mailWorker(drain))
		db.await(2, liveMembers)

		old.part(db, "a worker joins", func(_ *testing.T, db *database, old *worker) {
			serveOtherKeys(db, "joined", 3*handoverLease/2)
			old.expectEvents(0, "cancelled")
			for _, m := range long {
				expectOneStart(m, old, updated)
			}
		})
		updated.part(db, "the drain expires", func(t *testing.T, _ *database, updated *worker) {
			stopped := time.Now()
			old.terminate()
			updated.awaitEvents(1, "started mail long")
			if waited, want := time.Since(stopped), drain/2+handoverLease; waited < want {
				t.Errorf("the call starts again %v after the stop, want at least %v", waited, want)
			}
			updated.awaitEvents(len(long), "started mail long")
			updated.expectFirstAttempts("mail")
		})
		if code := old.exitCode(); (code != 0) != (v.lang == golang) { // only Go returns an error
			t.Errorf("exit code %d", code)
		}
		old.awaitNoChildren()
	})
}

// startLongCalls makes the worker run one call on each shard, so that it has no idle shard to give up.
func startLongCalls(db *database, w *worker, steps ...step) (long []outbox.Message) {
	for shard := range shards {
		m := enqueueOnShard(db, shard, steps)
		w.awaitEvents(1, "started mail "+m.Key)
		long = append(long, m)
	}
	return long
}

// enqueueOnShard tries until a message lands on the shard, because a task gets a random one.
func enqueueOnShard(db *database, shard int, steps []step) outbox.Message {
	for try := 0; ; try++ {
		m := message("mail", fmt.Sprintf("long-%d-%d", shard, try), steps...)
		tx := must(db.Begin())
		check(db.t, db.enqueueIn(tx, m))
		var landed bool
		query := fmt.Sprintf("SELECT EXISTS (SELECT FROM postrider.log_%d WHERE id = $1)", shard)
		check(db.t, tx.QueryRow(query, m.ID).Scan(&landed))
		if landed {
			check(db.t, tx.Commit())
			return m
		}
		check(db.t, tx.Rollback())
	}
}

// serveOtherKeys sends rounds of short messages with new keys, and waits for each round. The last one
// begins after the duration.
func serveOtherKeys(db *database, prefix string, duration time.Duration) {
	db.t.Helper()
	const rounds, keys = 4, 3 * shards
	ticker := time.NewTicker(duration / rounds)
	defer ticker.Stop()
	for round := range rounds {
		<-ticker.C
		var short []outbox.Message
		for key := range keys {
			short = append(short, message("mail", fmt.Sprintf("%s-%d-%d", prefix, round, key), insert))
		}
		db.enqueue(short...)
		db.awaitCommitted(short...)
	}
}

// expectOneStart reports to the first worker's test.
func expectOneStart(m outbox.Message, workers ...*worker) {
	t := workers[0].t
	t.Helper()
	starts := 0
	for _, w := range workers {
		starts += len(w.receiptsOf(m.Topic, m.Key, 0))
	}
	if starts != 1 {
		t.Errorf("the call of the key %s has started %d times", m.Key, starts)
	}
}
