package sqlstore_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestAnUntriedMessageIsCopiedOnlyIfItExpires(t *testing.T) {
	for copies, expires := range []any{nil, time.Now().Add(time.Hour).UnixMicro()} {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		s := open(t)
		_, err := s.DB().Exec(`INSERT INTO postrider_log_0 (id, topic, key, type, content_type, headers, payload, expires)
			VALUES (randomblob(16), 'orders', 'k', '', '', '{}', x'78', ?)`, expires)
		must(err)
		lease, err := s.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "test", TTL: time.Hour, Topics: []string{"**"}})
		must(err)
		park := func(state outbox.State, want int) {
			t.Helper()
			got, err := lease.Receive(t.Context(), 1)
			must(err)
			must(lease.Settle(t.Context(), []storage.Outcome{{Delivery: got[0], State: state, RetryAfter: time.Millisecond}}))
			var n int
			must(s.DB().QueryRow(`SELECT count(payload) FROM postrider_parked`).Scan(&n))
			if payload := string(got[0].Message.Payload); n != want || payload != "x" {
				t.Errorf("%s with expiry %v: %d copies of %q, want %d", state, expires, n, payload, want)
			}
		}
		park(outbox.StatePending, copies)
		park(outbox.StatePending, copies)
		park(outbox.StateFailed, 1)
	}
}
