package poll_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// heldSettle holds the answer to a settle of parked messages back, once armed.
type heldSettle struct {
	*pgxpool.Pool
	armed              bool // set before it is used
	committed, release chan struct{}
}

func (h *heldSettle) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	results := h.Pool.SendBatch(ctx, batch)
	if !h.armed || !strings.Contains(batch.QueuedQueries[0].SQL, "SET pos") {
		return results
	}
	return heldResults{results, h}
}

type heldResults struct {
	pgx.BatchResults
	held *heldSettle
}

func (r heldResults) Close() error {
	err := r.BatchResults.Close()
	close(r.held.committed)
	<-r.held.release
	return err
}

// heldLease is a lease whose settles can be held back, once they have committed.
type heldLease struct {
	t     *testing.T
	db    *heldSettle
	lease storage.Lease
}

// newHeldLease enqueues the payloads with one key.
func newHeldLease(t *testing.T, payloads ...string) *heldLease {
	t.Helper()
	w := newWorld(t)
	db := &heldSettle{Pool: w.pool, committed: make(chan struct{}), release: make(chan struct{})}
	store, err := poll.New(poll.Config{Pool: db})
	if err != nil {
		t.Fatal(err)
	}
	lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "reader", TTL: time.Minute, Topics: []string{"**"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, payload := range payloads {
		w.enqueue(w.pool, "k", payload)
	}
	return &heldLease{t, db, lease}
}

func (h *heldLease) receive(max int) []storage.Delivery {
	h.t.Helper()
	ctx, cancel := context.WithTimeout(h.t.Context(), maxWait)
	defer cancel()
	got, err := h.lease.Receive(ctx, max)
	if err != nil {
		h.t.Fatal(err)
	}
	return got
}

func (h *heldLease) settle(outcomes ...storage.Outcome) {
	h.t.Helper()
	if err := h.lease.Settle(h.t.Context(), outcomes); err != nil {
		h.t.Fatal(err)
	}
}

// receiveDuringSettle returns what is handed out after the outcomes have committed and before
// Settle has returned.
func (h *heldLease) receiveDuringSettle(outcomes ...storage.Outcome) []storage.Delivery {
	h.t.Helper()
	h.db.armed = true
	settled := make(chan error, 1)
	go func() { settled <- h.lease.Settle(h.t.Context(), outcomes) }()
	<-h.db.committed
	ctx, cancel := context.WithTimeout(h.t.Context(), 1500*time.Millisecond) // longer than parked messages go unasked for
	early, _ := h.lease.Receive(ctx, 10)
	cancel()
	close(h.db.release)
	if err := <-settled; err != nil {
		h.t.Fatal(err)
	}
	h.db.armed = false
	return early
}

// A parked message that was handed out is given back as blocked, and is due
// again at once, as is the one behind it. Until the settle has returned the
// lease takes the first for handed out: it must not hand out the second.
func TestWhatWasGivenBackIsNotOvertaken(t *testing.T) {
	t.Parallel()
	h := newHeldLease(t, "1", "2", "3")
	all := h.receive(3)
	if len(all) != 3 {
		t.Fatalf("%d messages", len(all))
	}
	h.settle(storage.Outcome{Delivery: all[0], State: outbox.StateRetrying, Attempts: 1, RetryAfter: time.Millisecond},
		storage.Outcome{Delivery: all[1], State: outbox.StateBlocked},
		storage.Outcome{Delivery: all[2], State: outbox.StateBlocked})
	h.settle(storage.Outcome{Delivery: h.receive(1)[0], State: outbox.StateSent, Attempts: 2})
	early := h.receiveDuringSettle(storage.Outcome{Delivery: h.receive(1)[0], State: outbox.StateBlocked})
	order := ""
	for _, d := range append(early, h.receive(10)...) {
		order += string(d.Message.Payload)
	}
	if order != "23" {
		t.Errorf("handed out in the order %q, want 23", order)
	}
}

// A message stays in hand while its attempt is recorded, after which it is due in
// the database. It must not be handed out a second time: when both are sent, the key
// counts one message less in its way than there is, and a later one passes.
func TestWhatIsKeptIsNotHandedOutAgain(t *testing.T) {
	t.Parallel()
	h := newHeldLease(t, "1", "2")
	all := h.receive(2)
	early := h.receiveDuringSettle(storage.Outcome{Delivery: all[0], State: outbox.StateRetrying, Attempts: 1, Kept: true},
		storage.Outcome{Delivery: all[1], State: outbox.StateBlocked})
	if len(early) > 0 {
		t.Errorf("%q was handed out though it is in hand", early[0].Message.Payload)
	}
}

// Missing numbers get a row of their own. If they appear while that row is written,
// the row has to go too: the next lease would send their messages again.
func TestAGapThatEndsWhileItIsWrittenLeavesNoRow(t *testing.T) {
	t.Parallel()
	h := newHeldLease(t)
	late, err := h.db.Begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const each = 60 // so many gaps get a row at once
	enqueue := `SELECT postrider.enqueue('t', '')`
	for range each {
		for _, db := range []interface {
			Exec(context.Context, string, ...any) (pgconn.CommandTag, error)
		}{late, h.db} {
			if _, err := db.Exec(t.Context(), enqueue); err != nil {
				t.Fatal(err)
			}
		}
	}
	sent := func(got []storage.Delivery) (outcomes []storage.Outcome) {
		for _, d := range got {
			outcomes = append(outcomes, storage.Outcome{Delivery: d, State: outbox.StateSent})
		}
		return outcomes
	}
	committed := make(chan error, 1)
	go func() {
		<-h.db.committed
		committed <- late.Commit(t.Context())
	}()
	receive := func(all []storage.Delivery) []storage.Delivery {
		for len(all) < each {
			all = append(all, h.receive(each)...)
		}
		return all
	}
	early := h.receiveDuringSettle(sent(receive(nil))...)
	if err := <-committed; err != nil {
		t.Fatal(err)
	}
	h.settle(sent(receive(early))...)
	var pending int
	if err := h.db.QueryRow(t.Context(), `SELECT count(*) FROM postrider.messages WHERE state <> 'sent'`).Scan(&pending); err != nil {
		t.Fatal(err)
	}
	if pending > 0 {
		t.Errorf("%d of %d messages that were sent count as pending", pending, 2*each)
	}
}
