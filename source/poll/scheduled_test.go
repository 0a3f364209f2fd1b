package poll_test

import (
	"testing"

	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// The rows have no not_before and no copy of the payload.
func TestScheduledRowsOfAnOperatorComeInOrder(t *testing.T) {
	testsize.Slow(t)
	w := newWorld(t)
	const n = 30
	w.exec(`SELECT postrider.enqueue('t', 'payload', key => 'k') FROM generate_series(1, $1::int)`, n)
	lease := w.acquire()
	for range n {
		w.settle(lease, relay.Outcome{Delivery: w.receiveSome(lease, 1)[0], State: outbox.StateSent})
	}
	w.exec(`INSERT INTO postrider.parked (route, shard, seq, state, closes, due_at, key, id, topic, created_at, type, content_type)
		SELECT 'route', 0, seq, 'scheduled', false, now(), key, id, topic, created_at, type, content_type FROM postrider.log_0 ORDER BY seq`)
	for seq := int64(1); seq <= n+1; seq++ {
		if d := w.receiveSome(lease, 1)[0]; d.Seq != seq || d.Place != relay.PlaceNext || string(d.Message.Payload) != "payload" {
			t.Fatalf("got %+v, want number %d", d, seq)
		}
		if seq == 1 {
			w.exec(`SELECT postrider.enqueue('t', 'payload', key => 'k')`)
		}
	}
}
