package sqlstore_test

import (
	"context"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/sqlstore"
	"github.com/postrider/postrider/outbox"
)

// A parked message that was handed out is given back as blocked, and is due again at
// once, as is the one behind it. Until the settle has returned the lease takes the first
// for handed out: it must not hand out the second. Nor may it hand out again what stays
// in hand.
func TestWhatASettleGivesBackIsNotOvertaken(t *testing.T) {
	for name, kept := range map[string]bool{"given back": false, "kept": true} {
		t.Run(name, func(t *testing.T) {
			s := open(t)
			lease, err := s.Acquire(t.Context(), storage.Claim{Route: "route", Owner: "test", TTL: time.Minute, Topics: []string{"**"}})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.DB().Exec(`INSERT INTO postrider_log_0 (id, topic, key, type, content_type, headers, payload)
				SELECT randomblob(16), 'orders', 'k', value, '', '{}', x'' FROM json_each('["1","2","3"]')`); err != nil {
				t.Fatal(err)
			}
			receive := func(n int, first string) []storage.Delivery {
				t.Helper()
				got, err := lease.Receive(t.Context(), n)
				if err != nil || len(got) != n || got[0].Message.Type != first {
					t.Fatalf("received %+v, %v", got, err)
				}
				return got
			}
			all := receive(3, "1")
			settle := func(outcomes ...storage.Outcome) {
				t.Helper()
				if err := lease.Settle(t.Context(), outcomes); err != nil {
					t.Fatal(err)
				}
			}
			settle(storage.Outcome{Delivery: all[0], State: outbox.StateRetrying, Attempts: 1},
				storage.Outcome{Delivery: all[1], State: outbox.StateBlocked},
				storage.Outcome{Delivery: all[2], State: outbox.StateBlocked})
			settle(storage.Outcome{Delivery: receive(1, "1")[0], State: outbox.StateSent, Attempts: 2})
			got := receive(1, "2")
			outcome := storage.Outcome{Delivery: got[0], State: outbox.StateBlocked}
			if kept {
				outcome = storage.Outcome{Delivery: got[0], State: outbox.StateRetrying, Attempts: 1, Kept: true}
			}
			if err := sqlstore.CommitSettle(t.Context(), lease, []storage.Outcome{outcome}); err != nil {
				t.Fatal(err)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			if early, _ := lease.Receive(ctx, 10); len(early) > 0 {
				t.Errorf("%q was handed out", early[0].Message.Type)
			}
		})
	}
}
