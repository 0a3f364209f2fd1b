//go:build unix

package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/outbox"
)

func TestLeftCallHasItsResultRecorded(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, v variant, db *database) {
		d := patientWorker(
			handler{Name: "mail", Concurrency: 8, RetryMS: int(time.Hour.Milliseconds())},
			handler{Name: "once", MaxAttempts: 1},
		)
		if v.kind != task {
			d.Handlers = append(d.Handlers, leftGiveUpHandlers...)
		}
		cases := []struct {
			handler, key string
			result       step
			state        outbox.State
			attempts     int
		}{
			{"once", "exhausted", fail("card declined"), outbox.StateFailed, 1},
			{"mail", "permanent", reject("no such address"), outbox.StateFailed, 1},
			{"mail", "retryable", fail("mailbox full"), outbox.StateRetrying, 1},
			{"mail", "snoozed", postpone, outbox.StateRetrying, 0},
		}
		old := v.start(db, d)
		calls := map[string]outbox.Message{}
		for _, c := range cases {
			calls[c.key] = startCall(db, old, c.handler, c.key, v.kind.doomedInsert(), waitFor("end"), c.result)
			enqueueFollowers(db, calls[c.key])
		}
		var doomed []doomedMessage
		if v.kind != task {
			doomed = startLastAttempts(db, old)
		}
		successor := v.replace(db, old, d)
		old.open("end")
		old.expectCleanExit()
		serveEachShard(db, "mail", "short")

		for _, m := range doomed {
			successor.part(db, m.Key+" is given up", func(_ *testing.T, db *database, successor *worker) {
				m.awaitGivenUp(db, successor, old)
			})
		}
		for _, c := range cases {
			successor.part(db, c.key, func(t *testing.T, db *database, successor *worker) {
				m := calls[c.key]
				if c.state == outbox.StateFailed {
					db.releaseKeys(m)
				}
				if c.state == outbox.StateFailed || v.kind == task {
					awaitNumber(db, 1, m)
					db.expectNumbers(m.Topic, m.Key, "1")
				} else {
					db.expectEffects(0, m)
				}
				got := db.list("--route", db.route(c.handler), m.ID.String())[0].Standing
				if got.State != c.state || got.Attempts != c.attempts || !strings.Contains(got.Error, c.result.Arg) {
					t.Errorf("got %+v, want %+v", got, c)
				}
				if c.state != outbox.StateFailed && time.Until(got.DueAt) < 10*time.Minute {
					t.Errorf("the message is due at %v, want it to wait for about an hour", got.DueAt)
				}
				expectOneStart(m, successor, old)
			})
		}
	}, variant{django, task})
}

func TestKeysGoOnSoonAfterManyLeftCalls(t *testing.T) { onEachDatabase(t, testManyLeftCalls) }

// Unlike MariaDB, MySQL waits at least a second for the inbox record of a running call.
func TestKeysGoOnSoonAfterManyLeftCallsOnMySQL8(t *testing.T) {
	t.Parallel()
	runVariants(t, []variant{{golang, untyped}}, func(t *testing.T, v variant) {
		testManyLeftCalls(t, v, v.mysql(t, mysqltest.Database(t, mysqltest.MySQL8)))
	})
}

// The calls end in groups, so that each group's keys must go on while the other calls are still running.
func testManyLeftCalls(t *testing.T, v variant, db *database) {
	const count, groupSize = 32, 8
	d := patientWorker(handler{Name: "mail", Concurrency: count, BatchSize: 1})
	d.Pool = 2 * count
	d.LeaseMS = int((10 * time.Minute).Milliseconds()) // no key may wait for its end
	var calls []outbox.Message
	for i := range count {
		key := fmt.Sprint("long", i)
		calls = append(calls, numbered("mail", key, 0, waitFor(key), insert))
	}
	db.enqueue(calls...)
	old := v.start(db, d)
	old.awaitEvents(count, "started mail")
	enqueueFollowers(db, calls...)
	successor := v.replace(db, old, d)

	began := time.Now()
	for group := range slices.Chunk(calls, groupSize) {
		for _, m := range group {
			old.open(m.Key)
		}
		awaitKeysInOrder(db, group...)
	}
	if took := time.Since(began); took > *patience { // it takes about 2 s
		t.Errorf("the keys have waited for %v, want at most %v", took, *patience)
	}
	old.expectCleanExit()
	db.awaitAllSent()
	successor.expectEvents(count, "started mail")
}
