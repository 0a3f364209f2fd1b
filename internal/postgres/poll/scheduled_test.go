package poll_test

import (
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// The rows have no not_before and no copy of the payload.
func TestScheduledRowsOfAnOperatorComeInOrder(t *testing.T) {
	testsize.Slow(t)
	w := newWorld(t)
	const n = 30
	w.exec(`SELECT postrider.enqueue('t', 'payload', key => 'k') FROM generate_series(1, $1::int)`, n)
	lease := w.acquire()
	for range n {
		w.settle(lease, storage.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateSent})
	}
	w.exec(`INSERT INTO postrider.parked (route, shard, seq, state, closes, due_at, key, id, topic, created_at, type, content_type)
		SELECT 'route', 0, seq, 'scheduled', false, now(), key, id, topic, created_at, type, content_type FROM postrider.log_0 ORDER BY seq`)
	for seq := int64(1); seq <= n+1; seq++ {
		if d := w.receiveSome(lease, 1)[0]; d.Seq != seq || d.Place != storage.PlaceNext || string(d.Message.Payload) != "payload" {
			t.Fatalf("got %+v, want number %d", d, seq)
		}
		if seq == 1 {
			w.exec(`SELECT postrider.enqueue('t', 'payload', key => 'k')`)
		}
	}
}

// A late commit is parked after a higher number, so the next lease renumbers the messages of its key.
func TestTakeoverKeepsThePlaceOfBlockedScheduledMessages(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	lease := w.acquire()
	var parked string
	blockUntil := func(n int) {
		for len(parked) < n {
			d := w.receiveSome(lease, 1)[0]
			o := storage.Outcome{Delivery: d, State: d.State}
			if d.State == outbox.StatePending {
				if o.State = outbox.StateBlocked; parked == "" {
					o.State, o.RetryAfter = outbox.StateRetrying, time.Hour
				}
				parked += string(d.Message.Payload)
			}
			w.settle(lease, o)
		}
	}
	enqueue := func(payload string) {
		w.enqueue(w.pool, "k", payload)
		for !strings.Contains(parked, payload) {
			blockUntil(len(parked) + 1)
		}
	}
	const schedule = `SELECT postrider.enqueue('t', convert_to($1::text, 'UTF8'), key => 'k', not_before => clock_timestamp() + interval '1 s')`
	enqueue("1")
	w.exec(schedule, "S")
	late := w.begin()
	w.enqueue(late, "k", "L")
	enqueue("2")
	w.commit(late)
	w.exec(schedule, "T")
	enqueue("3")
	blockUntil(6)
	enqueue("4")

	w.acquire()
	var got string
	if err := w.pool.QueryRow(t.Context(), `SELECT string_agg(convert_from(l.payload, 'UTF8'), '' ORDER BY arrival)
		FROM postrider.parked JOIN postrider.log_0 AS l USING (seq) WHERE l.payload <> 'L'`).Scan(&got); err != nil {
		t.Fatal(err)
	}
	// On a slow machine a scheduled time may fall into another transaction, which leaves their order open.
	if strings.HasSuffix(parked, "3ST4") && got != "123ST4" || len(got) != 6 || got[5] != '4' {
		t.Errorf("parked in the order %s, and after the takeover %s", parked, got)
	}
}
