//go:build unix

package contract

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/storage/stored"
	"github.com/postrider/postrider/outbox"
)

// patientWorker has a drain that no scenario outlasts.
func patientWorker(handlers ...handler) description {
	return description{DrainMS: int(time.Hour.Milliseconds()), Pool: 16, Handlers: handlers}
}

// keyOnShard returns a key with the prefix. Tasks get a random shard anyway.
func keyOnShard(prefix string, shard int) string {
	for try := 0; ; try++ {
		if key := fmt.Sprintf("%s-%d", prefix, try); stored.Shard(key, shards) == shard {
			return key
		}
	}
}

// startCall returns when the worker runs the key's message number 0. So no batch has two such messages.
func startCall(db *database, w *worker, handler, key string, steps ...step) outbox.Message {
	db.t.Helper()
	m := numbered(handler, key, 0, steps...)
	db.enqueue(m)
	w.awaitEvents(1, "started "+handler+" "+key)
	return m
}

func startOnEachShard(db *database, w *worker, handler, prefix string, steps ...step) (calls []outbox.Message) {
	db.t.Helper()
	for shard := range shards {
		calls = append(calls, startCall(db, w, handler, keyOnShard(prefix, shard), steps...))
	}
	return calls
}

// enqueueFollowers adds the message number 1 to the key of each call.
func enqueueFollowers(db *database, calls ...outbox.Message) {
	db.t.Helper()
	var followers []outbox.Message
	for _, m := range calls {
		followers = append(followers, numbered(m.Topic, m.Key, 1, insert))
	}
	db.enqueue(followers...)
}

// awaitNumber waits for the effect of the message number n of each call's key.
func awaitNumber(db *database, n int, calls ...outbox.Message) {
	db.t.Helper()
	for _, m := range calls {
		db.await(1, fmt.Sprintf("SELECT count(DISTINCT n) FROM effects WHERE handler = '%s' AND k = '%s' AND n = %d", m.Topic, m.Key, n))
	}
}

// awaitKeysInOrder checks that each call and then its follower have one effect.
func awaitKeysInOrder(db *database, calls ...outbox.Message) {
	db.t.Helper()
	awaitNumber(db, 0, calls...)
	awaitNumber(db, 1, calls...)
	for _, m := range calls {
		db.expectNumbers(m.Topic, m.Key, "0 1")
	}
}

// serveEachShard sends a short message on each shard, and waits for the effects. The prefix must be new.
func serveEachShard(db *database, handler, prefix string) {
	db.t.Helper()
	var short []outbox.Message
	for shard := range shards {
		short = append(short, numbered(handler, keyOnShard(prefix, shard), 0, insert))
	}
	db.enqueue(short...)
	awaitNumber(db, 0, short...)
}

// shardsOfSuccessors returns a query for the number of leases that others have taken from the only worker.
func shardsOfSuccessors(db *database, only *worker) string {
	db.t.Helper()
	db.await(shards*len(only.description.Handlers), db.heldShards())
	var owner string
	query := fmt.Sprintf("SELECT owner FROM %scursor WHERE route = '%s'", db.prefix, db.route(only.description.Handlers[0].Name))
	check(db.t, db.QueryRow(query).Scan(&owner))
	return fmt.Sprintf("%s AND owner <> '%s'", db.heldShards(), owner)
}

// replace starts a successor, and stops the only worker. It returns when the successor holds all shards, so
// the running calls are left behind.
func (v variant) replace(db *database, old *worker, d description) (successor *worker) {
	db.t.Helper()
	taken := shardsOfSuccessors(db, old)
	successor = v.start(db, d)
	old.terminate()
	db.await(shards*len(d.Handlers), taken)
	return successor
}

func (w *worker) expectCleanExit() {
	w.t.Helper()
	if code := w.exitCode(); code != 0 {
		w.t.Errorf("exit code %d", code)
	}
}
