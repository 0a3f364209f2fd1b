// Package outboxtest lets an application's tests check what it enqueues, and run its handlers,
// without a relay or a broker. It works on PostgreSQL, MySQL, MariaDB and SQLite.
//
// Start with [RequireEnqueued] to test a producer, and with [NewWorker] to test handlers:
//
//	// Before the commit:
//	outboxtest.RequireEnqueued(t, tx, outbox.Message{Topic: "orders", Type: "order.created"})
//
//	// After it, give each message to a consumer's handler:
//	outboxtest.Drain(t, db, handler)
//
//	// Or run the application's routes, each with the messages of its topics:
//	outboxtest.Deliver(t, db, routes...)
//
//	// Or run the handlers of typed topics. A Worker also has a clock and retries:
//	outboxtest.NewWorker(t, pool, handlers...).Deliver()
//
// Its functions fail the test with t.Fatalf, so call them from the test's own goroutine.
package outboxtest

import (
	"testing"
	"time"

	"github.com/postrider/postrider/inbox"
	"github.com/postrider/postrider/outbox"
)

// Schema provides this package's functions for tables in another PostgreSQL schema:
//
//	outboxtest.Schema("events").Drain(t, db, handle)
//
// The zero value means pgstore.DefaultSchema. The other stores ignore it.
type Schema string

// RequireEnqueued fails the test unless the open transaction has enqueued exactly the wanted
// messages, in any order. If want is empty, it requires that nothing was enqueued. tx is a pgx.Tx,
// or an outbox.SQLTx that has QueryContext.
//
// Only the fields that a wanted message sets are compared, and only the headers that it names.
// Payloads are equal if they have the same bytes or the same JSON value. CreatedAt and Replay are
// ignored.
//
// MySQL, MariaDB and SQLite do not expose which transaction wrote a row. There, committed messages
// count too, until Drain has consumed them.
func RequireEnqueued(t testing.TB, tx any, want ...outbox.Message) {
	t.Helper()
	Schema("").RequireEnqueued(t, tx, want...)
}

// Drain runs the committed messages through handle, one by one, and returns them. The messages of a key
// keep their order. It also processes the messages that handle enqueues, and fires due timers. It skips
// messages that have expired or are not due yet. An error from handle fails the test. handle may be
// nil. Drain ignores topics; to test the handlers of routes, use Deliver.
//
// db is a pgx pool or connection, or a value with the method QueryContext of *sql.DB.
//
// Drain processes each message ID once. It records the IDs in the inbox, under the consumer name
// "outboxtest". It deletes nothing, and does not affect relays. Tests that drain concurrently need a
// database each.
func Drain(t testing.TB, db any, handle inbox.Handler) []outbox.Message {
	t.Helper()
	return Schema("").Drain(t, db, handle)
}

// RequireEnqueued is like the function [RequireEnqueued], for this schema.
func (s Schema) RequireEnqueued(t testing.TB, tx any, want ...outbox.Message) {
	t.Helper()
	got, err := s.enqueued(t.Context(), tx)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	if text := difference(got, want); text != "" {
		t.Fatalf("outboxtest: the enqueued messages are not the wanted ones:%s", text)
	}
}

// mostRounds ends a Drain whose handler answers every message with a new one.
const mostRounds = 100

// Drain is like the function [Drain], for this schema.
func (s Schema) Drain(t testing.TB, db any, handle inbox.Handler) (drained []outbox.Message) {
	t.Helper()
	from, err := s.open(t.Context(), db)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	for range mostRounds {
		new(timerClock).fire(t, from)
		taken := reader{consumer: drainConsumer, handle: handle}.takeCommitted(t, from)
		if len(taken) == 0 {
			return drained
		}
		drained = append(drained, taken...)
	}
	t.Fatalf("outboxtest: new messages still come after %d rounds: does the handler answer its own messages?", mostRounds)
	return nil
}

// reader takes each message once.
type reader struct {
	consumer string                  // its name in the inbox
	wants    func(topic string) bool // nil: all topics
	handle   inbox.Handler           // may be nil
}

// takeCommitted takes the messages that are committed now.
func (r reader) takeCommitted(t testing.TB, from store) (taken []outbox.Message) {
	t.Helper()
	messages, err := from.committed(t.Context(), r.consumer)
	if err != nil {
		t.Fatalf("outboxtest: %v", err)
	}
	for _, m := range messages {
		if m.NotBefore.After(time.Now()) || (r.wants != nil && !r.wants(m.Topic)) {
			continue
		}
		first, err := from.take(t.Context(), r.consumer, m.ID)
		if err != nil {
			t.Fatalf("outboxtest: record message %s: %v", m.ID, err)
		}
		if expired := !m.Expires.IsZero() && !m.Expires.After(time.Now()); expired || !first {
			continue
		}
		if r.handle != nil {
			if err := r.handle(t.Context(), m); err != nil {
				t.Fatalf("outboxtest: the handler failed: %v\nmessage: %s", err, describe(m))
			}
		}
		taken = append(taken, m)
	}
	return taken
}
