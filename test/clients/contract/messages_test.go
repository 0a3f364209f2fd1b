//go:build unix

package contract

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

const (
	batchKeys      = 4
	smallBatchSize = 8
)

func TestSingleMessages(t *testing.T) {
	eachAndUnsampled(t, everyVariant.except("TestBatches has the same parts", batch), func(t *testing.T, v variant) {
		testMessages(v.postgres(t), v)
	})
}

// testMessages runs the parts that hold for every kind, and returns their worker. That also has the other handlers.
func testMessages(db *database, v variant, others ...handler) *worker {
	w := v.start(db, description{CallerTrace: callerTrace, Handlers: append([]handler{
		{Name: "ordered", BatchSize: smallBatchSize, Concurrency: 3},
		{Name: "quiet", BatchSize: 1000},
		{Name: "poisoned", Concurrency: 2, MaxAttempts: 3},
		{Name: "snoozed", MaxAttempts: 1},
		{Name: "failing", MaxAttempts: 3},
		{Name: "traced"},
	}, others...)})
	w.awaitReady()
	w.part(db, "each message takes effect once, in key order", testEachMessageOnceInOrder)
	w.part(db, "a quiet message does not wait", testQuietMessageDoesNotWait)
	w.part(db, "only a poison message spends attempts", testPoisonMessageIsIsolated)
	w.part(db, "a snooze delays only its key", testSnoozeDelaysOnlyItsKey)
	w.part(db, "a handler sees its attempts", testAttempts)
	w.part(db, "a handler gets the message's trace and the caller's context", testTraceAndContext)
	if v.lang != golang { // it has no child
		w.part(db, "one child and one port serve all handlers", testOneChildAndOnePort)
	}
	return w
}

// between returns messages 0 and 2 of the culprit's key around it. The culprit must have the number 1.
func between(culprit outbox.Message) []outbox.Message {
	return []outbox.Message{
		numbered(culprit.Topic, culprit.Key, 0, insert),
		culprit,
		numbered(culprit.Topic, culprit.Key, 2, insert),
	}
}

// amid puts messages into the middle of others.
func amid(others, msgs []outbox.Message) []outbox.Message {
	middle := len(others) / 2
	return slices.Concat(others[:middle], msgs, others[middle:])
}

func testEachMessageOnceInOrder(t *testing.T, db *database, w *worker) {
	distinct := sequences("ordered", batchKeys, 10*scale(), insert)
	// One id comes twice in a row, and another again at the end.
	msgs := slices.Concat(distinct[:1], distinct, distinct[1:2])
	if db.kind == task { // it has no key, so two copies of an id could both run before either is recorded
		db.enqueue(distinct...)
		db.awaitSent("ordered", len(distinct))
		db.enqueue(distinct[:2]...)
	} else {
		db.enqueue(msgs...)
	}
	db.awaitSent("ordered", len(msgs))
	db.expectTotal("ordered", len(distinct))
	db.expectEffectsInOrder()
	largest := 0
	for _, r := range w.receipts("ordered") {
		largest = max(largest, r.Among)
	}
	if db.kind == batch && (largest < 2 || largest > smallBatchSize) {
		t.Errorf("the largest batch has %d messages, want 2 to %d", largest, smallBatchSize)
	}

	db.replay("ordered")
	db.expectTotal("ordered", len(distinct))
	if got := len(w.receipts("ordered")); got != len(distinct) {
		t.Errorf("the handler got %d messages, want %d", got, len(distinct))
	}
	w.expectEvents(0, "empty batch")
}

// No other message arrives, so a batch that waited to be full would never run.
func testQuietMessageDoesNotWait(_ *testing.T, db *database, _ *worker) {
	quiet := message("quiet", "a", insert)
	db.enqueue(quiet)
	db.awaitCommitted(quiet)
}

// A failed statement aborts the transaction of the whole batch, and an error does not.
func testPoisonMessageIsIsolated(t *testing.T, db *database, w *worker) {
	healthy := sequences("poisoned", batchKeys, 4*scale(), insert)
	declined := numbered("poisoned", "declined", 1, db.kind.doomedInsert(), fail("card declined"))
	aborting := numbered("poisoned", "aborting", 1, db.kind.doomedInsert(), execute("SELECT 1 / 0"))
	db.enqueue(amid(healthy, slices.Concat(between(declined), between(aborting)))...)
	db.awaitState("failed", declined, aborting)
	db.releaseKeys(declined, aborting)
	db.awaitSent("poisoned", len(healthy)+4)

	db.expectTotal("poisoned", len(healthy)+4)
	db.expectError(declined, "card declined")
	db.expectError(aborting, "division by zero")
	w.expectFirstAttempts("poisoned", declined.ID.String(), aborting.ID.String())
	for _, key := range []string{declined.Key, aborting.Key} {
		db.expectNumbers("poisoned", key, "0 2")
		w.expectBatched("poisoned", key, 1)
		alone := w.attemptsAlone("poisoned", key, 1)
		if want := []int{1, 2, 3}; !slices.Equal(alone, want) {
			t.Errorf("the message %s ran alone in the attempts %v, want %v", key, alone, want)
		}
	}
}

func testSnoozeDelaysOnlyItsKey(_ *testing.T, db *database, w *worker) {
	healthy := sequences("snoozed", batchKeys, 4*scale(), insert)
	early := numbered("snoozed", "early", 1, snoozeUntil("due"), insert)
	if db.kind.hasTransaction() {
		early = numbered("snoozed", "early", 1, insert, snoozeUntil("due"))
	}
	db.enqueue(amid(healthy, between(early))...)
	passing := []string{"0"}
	if db.kind == task { // it has no key to wait for
		passing = append(passing, "2")
	}
	db.awaitSent("snoozed", len(healthy)+len(passing))
	seen := len(w.receiptsOf("snoozed", "early", 1))
	w.await("the message snoozes twice more", func() error {
		got := len(w.receiptsOf("snoozed", "early", 1))
		return programs.Unless(got >= seen+2, "it came %d times", got)
	})
	db.expectNumbers("snoozed", "early", strings.Join(passing, " "))

	w.open("due")
	db.awaitSent("snoozed", len(healthy)+3)
	db.expectNumbers("snoozed", "early", "0 1 2")
	db.expectTotal("snoozed", len(healthy)+3)
	w.expectBatched("snoozed", "early", 1)
	w.expectFirstAttempts("snoozed")
}

func testAttempts(t *testing.T, db *database, w *worker) {
	const name = "failing"
	m := numbered(name, "a", 7, fail("card declined"))
	m.Headers = map[string]string{"tenant": "acme"}
	db.enqueue(m)
	db.awaitState("failed", m)
	db.expectError(m, "card declined")

	var enqueued time.Time
	check(t, db.QueryRow(fmt.Sprintf("SELECT created_at FROM %smessages WHERE id = $1", db.prefix), m.ID).Scan(&enqueued))
	var want []receipt
	for attempt := 1; attempt <= 3; attempt++ {
		r := receipt{Handler: name, ID: m.ID.String(), Key: "a", N: 7, Among: 1, Attempt: attempt, EnqueuedMS: enqueued.UnixMilli()}
		if db.kind != task {
			r.Topic, r.Tenant, r.LastAttempt = name, "acme", attempt == 3
		}
		want = append(want, r)
	}
	if diff := cmp.Diff(want, w.receipts(name)); diff != "" {
		t.Errorf("what the handler sees (-want +got):\n%s", diff)
	}
}
