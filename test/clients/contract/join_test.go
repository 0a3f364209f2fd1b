//go:build unix

package contract

import (
	"fmt"
	"slices"
	"testing"
)

func TestJoiningWorkerGetsItsShareDuringLongCalls(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		d := patientWorker(handler{Name: "mail", Concurrency: 2 * shards}, handler{Name: "busy", Concurrency: shards + 1})
		d.DrainMS = 0
		first := v.start(db, d)
		long := slices.Concat(
			startOnEachShard(db, first, "mail", "long", waitFor("end"), insert),
			startOnEachShard(db, first, "busy", "long", waitFor("end"), insert),
		)
		enqueueFollowers(db, long...)
		startCall(db, first, "busy", "medium", waitFor("medium"))
		taken := shardsOfSuccessors(db, first)
		joined := v.start(db, d)
		awaitShare := func(handler string) {
			db.await(shards/2, fmt.Sprintf("%s AND route = '%s'", taken, db.route(handler)))
		}

		joined.part(db, "no shard ever falls idle", func(_ *testing.T, db *database, joined *worker) {
			awaitShare("mail")
			serveEachShard(db, "mail", "short")
			if v.kind != task { // both may be on one shard
				joined.awaitEvents(1, "started mail short")
			}
		})
		joined.part(db, "all slots are taken, and only the long calls' keys wait", func(_ *testing.T, db *database, _ *worker) {
			awaitShare("busy")
			first.open("medium")
			serveEachShard(db, "busy", "short")
		})

		first.open("medium")
		first.open("end")
		awaitKeysInOrder(db, long...)
		db.awaitAllSent()
		for _, m := range long {
			expectOneStart(m, first, joined)
		}
	}, variant{threads, batch})
}
