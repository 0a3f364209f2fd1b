package sqlitestore_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/store/sqlitestore"
)

// In each state, messages that were never sent would count as sent. The relay repairs that for all
// routes, and says so. It keeps parked messages apart from new ones with the same numbers.
func TestNoRepairLosesAMessage(t *testing.T) {
	const (
		reset    = `DELETE FROM postrider_log_0; DELETE FROM sqlite_sequence`
		sent     = outbox.StateSent
		retrying = outbox.StateRetrying
		blocked  = outbox.StateBlocked
	)
	for _, test := range []struct {
		name, sql   string
		b, c        outbox.State // of the old messages a, b, c and d, the others were sent
		want, other string       // what the route receives, and a route that had sent only a
		stopped     bool         // only a relay that starts can see it
	}{
		{"a reset", reset, sent, sent, "x y z", "x y z", false},
		{"parked messages have the numbers", reset, retrying, retrying, "b c x y z", "x y z", false},
		{"a blocked message has the number", reset + `; UPDATE postrider_parked SET changed_at = 0`, retrying, blocked, "b x y z", "x y z", false},
		{"a position ahead", `UPDATE postrider_cursor SET pos = 500 WHERE route = 'route'`, outbox.StateFailed, sent, "a c d x y z", "a b c d x y z", true},
		{"a position far ahead", `UPDATE postrider_cursor SET pos = 9223372036854775807 WHERE route = 'route'`, retrying, blocked, "b c a d x y z", "a b c d x y z", true},
	} {
		for _, running := range slices.Compact([]bool{false, !test.stopped}) {
			t.Run(fmt.Sprintf("%s/running %t", test.name, running), func(t *testing.T) {
				s := open(t, filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
				check := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				second := claim
				second.Route = "other"
				enqueue(t, s.DB(), "a")
				other, err := s.Acquire(t.Context(), second)
				check(err)
				check(other.Settle(t.Context(), []storage.Outcome{{Delivery: receive(t, other, "a")[0], State: sent}}))
				enqueue(t, s.DB(), "b", "c", "d")
				lease := acquire(t, s)
				old := receive(t, lease, "a", "b", "c", "d")
				check(lease.Settle(t.Context(), []storage.Outcome{{Delivery: old[0], State: sent}, {Delivery: old[1], State: test.b}, {Delivery: old[2], State: test.c}, {Delivery: old[3], State: sent}}))

				exec1(t, s.DB(), test.sql)
				enqueue(t, s.DB(), "x", "y", "z")
				problems := func() []admin.Damage {
					status, err := sqlitestore.NewAdmin(s.DB()).Status(t.Context(), admin.StatusOptions{})
					check(err)
					return status.Log
				}
				if p := problems(); len(p) != 1 || p[0].Route != claim.Route || !strings.Contains(p[0].Text, "was reset") || p[0].Mend != "" {
					t.Errorf("status says %+v", p)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				if running {
					_, err = lease.Receive(ctx, 10)
				} else {
					_, err = s.Acquire(ctx, claim)
				}
				if _, ok := errors.AsType[*storage.ShardError](err); !ok || !strings.Contains(err.Error(), "the relay has repaired this") {
					t.Fatalf("the relay says %v", err)
				}
				if p := problems(); p != nil {
					t.Errorf("afterwards status says %+v", p)
				}
				if err := other.Settle(ctx, nil); !errors.Is(err, storage.ErrFenced) {
					t.Errorf("the other route can write its old position back: %v", err)
				}

				enqueue(t, s.DB(), "last")
				for route, want := range map[string]string{claim.Route: test.want, second.Route: test.other} {
					second.Route = route
					lease, err := s.Acquire(ctx, second)
					check(err)
					var parked, others []string
					for len(parked)+len(others) <= len(strings.Fields(want)) {
						ds, err := lease.Receive(ctx, 1)
						check(err)
						switch d := ds[0]; {
						case d.State == outbox.StateFailed: // it was deleted, and had no copy
						case d.Parked:
							parked = append(parked, d.Message.Type)
						default:
							others = append(others, d.Message.Type)
						}
						check(lease.Settle(ctx, []storage.Outcome{{Delivery: ds[0], State: sent}}))
					}
					if got := strings.Join(append(parked, others...), " "); got != want+" last" {
						t.Errorf("%s has received %s, want %s last", route, got, want)
					}
				}
			})
		}
	}
}

// The rows are still there, so SQLite has used no number twice.
func TestALostSequenceRepeatsNothing(t *testing.T) {
	s := open(t, filepath.Join(t.TempDir(), "outbox.db"), sqlitestore.Options{Shards: 1})
	enqueue(t, s.DB(), "a", "b")
	lease := acquire(t, s)
	if err := lease.Settle(t.Context(), []storage.Outcome{{Delivery: receive(t, lease, "a", "b")[0], State: outbox.StateSent}}); err != nil {
		t.Fatal(err)
	}
	exec1(t, s.DB(), `DELETE FROM sqlite_sequence`)
	if _, err := s.Acquire(t.Context(), claim); err == nil || !strings.Contains(err.Error(), "read 0 messages again") {
		t.Fatalf("the relay says %v", err)
	}
	enqueue(t, s.DB(), "c")
	receive(t, acquire(t, s), "b", "c")
}
