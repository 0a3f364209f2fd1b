package poll_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtest"
)

// lookups counts the reads of the message table, and the missing numbers that they look up in its index.
type lookups struct {
	rewriting
	reads, numbers atomic.Int64
	beforePass     func() // runs once, before the next statement of a pass
}

func (l *lookups) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if !strings.Contains(sql, "WHERE seq BETWEEN $4 AND $5") {
		return l.rewriting.Query(ctx, sql, args...)
	}
	l.reads.Add(1)
	if numbers, ok := args[len(args)-1].([]int64); ok {
		l.numbers.Add(int64(len(numbers)))
	}
	if f := l.beforePass; f != nil && strings.Contains(sql, "expires, xid FROM") {
		l.beforePass = nil
		f()
	}
	return l.rewriting.Query(ctx, sql, args...)
}

// countedWorld has a server of its own, because transactions of other tests would cause searches.
type countedWorld struct {
	*world
	counted *lookups
	lease   storage.Lease
}

func newCountedWorld(t *testing.T) *countedWorld {
	w := newWorldAt(t, pgtest.Server(t, "max_prepared_transactions=1", "autovacuum=off").URL("postgres"))
	return &countedWorld{world: w, counted: &lookups{rewriting: rewriting{Pool: w.pool}}}
}

// takeOver replaces the lease without a last settle, as after a crash.
func (w *countedWorld) takeOver() {
	w.tb.Helper()
	store, err := poll.New(poll.Config{Pool: w.counted, InlineGaps: w.inline})
	if err == nil {
		w.lease, err = store.Acquire(w.tb.Context(), storage.Claim{Route: "route", Owner: "reader", TTL: time.Hour, Topics: []string{"**"}})
	}
	if err != nil {
		w.tb.Fatal(err)
	}
}

func (w *countedWorld) open(sql string, args ...any) pgx.Tx {
	w.tb.Helper()
	tx := w.begin()
	w.tb.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	w.execIn(tx, sql, args...)
	return tx
}

func (w *countedWorld) execIn(tx pgx.Tx, sql string, args ...any) {
	w.tb.Helper()
	if _, err := tx.Exec(w.tb.Context(), sql, args...); err != nil {
		w.tb.Fatal(err)
	}
}

// deliver receives and settles so many messages, and returns their payloads.
func (w *countedWorld) deliver(n int) string {
	w.tb.Helper()
	got, err := w.receive(w.lease, n, maxWait)
	if err != nil || len(got) != n {
		w.tb.Fatalf("received %d messages, want %d: %v", len(got), n, err)
	}
	var payloads []string
	for _, d := range got {
		payloads = append(payloads, string(d.Message.Payload))
	}
	return strings.Join(payloads, " ")
}

// move lets two producers enqueue and then update the same row. The first commits last, so the
// trigger moves its n messages, and their old numbers stay missing.
func (w *countedWorld) move(n int) {
	w.tb.Helper()
	const update = `UPDATE hot SET n = n + 1 WHERE key = 'k1'`
	first := w.open(`SELECT postrider.enqueue('t', '', 'k1') FROM generate_series(1, $1::int)`, n)
	w.exec(`SELECT postrider.enqueue('t', '', 'k1'); ` + update)
	w.deliver(1)
	w.execIn(first, update)
	w.commit(first)
	w.deliver(n)
}

// age makes the open transactions long ones. A longer pause only helps.
func (w *countedWorld) age() {
	w.move(1)
	time.Sleep(1100 * time.Millisecond)
	w.move(1)
}

// cost returns the lookups of missing numbers and the reads for each message.
func (w *countedWorld) cost() (numbers, reads float64) {
	const rounds = 10
	w.counted.numbers.Store(0)
	w.counted.reads.Store(0)
	for range rounds {
		w.move(1)
	}
	return float64(w.counted.numbers.Load()) / (2 * rounds), float64(w.counted.reads.Load()) / (2 * rounds)
}

func TestGapsBesideALongTransactionAreNotSearchedAgain(t *testing.T) {
	t.Parallel()
	w := newCountedWorld(t)
	w.takeOver()
	check := func(when string) {
		t.Helper()
		numbers, reads := w.cost()
		t.Logf("%s: %.1f lookups of missing numbers and %.2f reads for each message", when, numbers, reads)
		if numbers > 5 || reads > 2 {
			t.Errorf("%s: want at most 5 lookups and 2 reads", when)
		}
	}
	check("without a long transaction")

	long := w.open(`SELECT postrider.enqueue('t', 'import')`)
	w.age()
	for range 10 {
		w.move(40)
	}
	check("after 400 moves")

	prepared := w.open(`SAVEPOINT part; SELECT postrider.enqueue('t', 'prepared'); RELEASE part; PREPARE TRANSACTION 'second'`)
	_ = prepared.Rollback(t.Context()) // only returns the connection
	w.age()
	for range 12 {
		w.move(300)
	}
	check("after 4000 moves, beside two long transactions")

	w.takeOver()
	w.age()
	check("after a takeover")
	w.wantAtMost(5, `SELECT count(*) FROM postrider.gap`) // some 70 reads have found gaps

	w.exec(`COMMIT PREPARED 'second'`)
	if got := w.deliver(1); got != "prepared" {
		t.Errorf("received %q", got)
	}
	w.takeOver() // from the rows of merged groups
	w.commit(long)
	if got := w.deliver(1); got != "import" {
		t.Errorf("received %q", got)
	}
	w.lookUntil(w.lease, `SELECT isempty(unsettled) AND NOT EXISTS (SELECT FROM postrider.gap) FROM postrider.cursor`)
}

// A transaction has numbers in two groups, and a pass looks for only the second.
func TestAPassOverSomeGroupsKeepsTheOrder(t *testing.T) {
	t.Parallel()
	w := newCountedWorld(t)
	w.inline = 1
	w.takeOver()
	long := w.open(`SELECT postrider.enqueue('t', '1', 'k'); SELECT postrider.enqueue('t', '2', 'k')`)
	w.look(w.lease)
	short := w.open(`SELECT postrider.enqueue('t', 'short')`)
	w.execIn(long, `SELECT postrider.enqueue('t', '3', 'k')`)
	w.look(w.lease)

	w.counted.beforePass = func() { w.commit(long) }
	w.commit(short)
	if got := w.deliver(4); strings.Replace(got, "short ", "", 1) != "1 2 3" {
		t.Errorf("received %q, want 1, 2 and 3 in order", got)
	}
}
