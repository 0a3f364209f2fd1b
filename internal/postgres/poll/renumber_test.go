package poll_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/postgres"
	"github.com/postrider/postrider/internal/postgres/poll"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// A log's sequence is set back, and a transaction enqueues past the position before
// anybody looks. The lease hands out none of its messages before it has found that
// some have old numbers. What mends it brings all of them in order, and quickly,
// though the server's statistics are of an empty table.
func TestASequenceThatWentBackBetweenTwoLooks(t *testing.T) {
	testsize.Slow(t)
	t.Run("polls", func(t *testing.T) { wentBackBetween(t, newWorld(t), nil) })
	t.Run("a stream", func(t *testing.T) {
		w := newWorldAt(t, pgtest.Server(t).URL("postgres"))
		wentBackBetween(t, w, startStream(t, w))
	})
}

func wentBackBetween(t *testing.T, w *world, stream postgres.Stream) {
	const sent = 5000
	insert := func(n int) string {
		return fmt.Sprintf(`INSERT INTO postrider.log_0 (id, topic, key, payload)
			SELECT gen_random_uuid(), 't', 'k', convert_to(n::text, 'UTF8') FROM generate_series(1, %d) AS n`, n)
	}
	w.exec(`ALTER TABLE postrider.log_0 SET (autovacuum_enabled = false)`)
	w.exec(`ANALYZE postrider.log_0`)
	store, err := poll.New(poll.Config{Pool: w.pool, Stream: stream})
	if err != nil {
		t.Fatal(err)
	}
	acquire := func() storage.Lease {
		lease, err := store.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "reader", TTL: time.Minute, Topics: []string{"**"}})
		if err != nil {
			t.Fatal(err)
		}
		return lease
	}
	lease := acquire()
	w.exec(insert(sent))
	if _, err := w.receive(lease, sent, maxWait); err != nil {
		t.Fatal(err)
	}
	more := sent + 100 // so that the new tail is above what was read
	for streamed := stream == nil; !streamed; more++ {
		w.exec(insert(1))
		got, err := w.receive(lease, 1, maxWait)
		if err != nil {
			t.Fatal(err)
		}
		streamed = got[0].Streamed
	}
	w.look(lease)

	tx := w.begin()
	for _, sql := range []string{`DELETE FROM postrider.log_0`, `SELECT setval('postrider.log_0_seq', 10)`, insert(more)} {
		if _, err := tx.Exec(t.Context(), sql); err != nil {
			t.Fatal(err)
		}
	}
	w.commit(tx)
	got, err := w.receive(lease, 1, maxWait)
	if len(got) > 0 || err == nil || !strings.Contains(err.Error(), "were used twice") {
		t.Fatalf("the lease received %d messages and %v", len(got), err)
	}
	if err := lease.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	begun := time.Now()
	if stream == nil {
		w.runRepairs()
	} else if _, err := w.tryAcquire(); err == nil || !strings.Contains(err.Error(), "has repaired") {
		t.Fatalf("the relay's own repair: %v", err)
	}
	took := time.Since(begun)
	t.Logf("mended in %v", took)
	if took > 15*time.Second { // 0.1 s, or a time that grows with the square
		t.Errorf("mending %d messages took %v, while nobody could enqueue", more, took)
	}
	all, err := w.receive(w.acquire(), more, maxWait)
	if err != nil {
		t.Fatal(err)
	}
	for i, d := range all {
		if want := fmt.Sprint(i + 1); string(d.Message.Payload) != want {
			t.Fatalf("message %s comes as the %dth", d.Message.Payload, i+1)
		}
	}
}
