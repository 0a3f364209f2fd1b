package store_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// actions run in this order. Before them, half of the messages are sent.
var actions = []struct {
	action admin.Action
	state  outbox.State
	halves int
}{
	{admin.Replay, outbox.StateSent, 1},
	{admin.Discard, outbox.StatePending, 2},
	{admin.Retry, outbox.StateDiscarded, 2},
	{admin.Discard, outbox.StateRetrying, 2},
}

// Both checks share the databases, which take long to start and to fill.
func TestWhatOperatorsRead(t *testing.T) {
	onEachDatabase(t, func(t *testing.T, open opener, few int) {
		small, large := open(few), open(10*few)
		checkLastErrors(t, large, 10*few)
		large.park(0, `'pending', 0, ''`)
		checkActions(t, actAndErase(t, small, few), actAndErase(t, large, 10*few))
	})
}

// checkActions compares the reads of each step for few messages, and for ten times as many.
func checkActions(t *testing.T, small, large map[string]int64) {
	for _, step := range slices.Sorted(maps.Keys(large)) {
		most := 15.0 // an action's search reads ahead, which it cannot do on its last page
		if strings.Contains(step, "erase") {
			most = 12
		}
		growth := float64(large[step]) / float64(small[step])
		t.Logf("%s: %d reads, then %d: %.1f times as many", step, small[step], large[step], growth)
		if growth > most {
			t.Errorf("%s: ten times as many messages took %.1f times the reads", step, growth)
		}
	}
}

// actAndErase returns the reads of each step.
func actAndErase(t *testing.T, d database, messages int) map[string]int64 {
	ctx, reads := t.Context(), map[string]int64{}
	d.exec(fmt.Sprintf(`UPDATE postrider_cursor SET pos = %d`, messages/2))
	d.exec(fmt.Sprintf(`INSERT INTO postrider_receipt (shard, slot, route, seq, id, sent_at, destination, broker_id)
		SELECT 0, seq %% %d, 'orders', seq, id, created_at, '', '' FROM postrider_log_0 WHERE seq <= %d`, storage.ReceiptSlots, messages/2))
	for _, a := range actions {
		step, before := fmt.Sprint(a.action, " ", a.state), d.reads()
		result, err := admin.New(d.store).Act(ctx, admin.Request{Action: a.action, Force: true,
			Filter: admin.Filter{Route: "orders", States: []outbox.State{a.state}}})
		check(t, err)
		if want := a.halves * messages / 2; int(result.Changed) != want {
			t.Fatalf("%s has changed %d messages, want %d", step, result.Changed, want)
		}
		reads[step] = d.reads() - before
	}

	layout, err := d.store.Layout(ctx)
	check(t, err)
	before := d.reads()
	plan, err := erasure.NewPlan(ctx, d.store.(contract.Erasable[erasure.Store]).Eraser(), erasure.Selection{}, 1)
	check(t, err)
	_, err = plan.Narrow(ctx, d.store, &layout, &admin.Filter{})
	check(t, err)
	entries, err := plan.AuditEntries(ctx)
	check(t, err)
	reads["preview of erase"] = d.reads() - before

	before = d.reads()
	entry, err := plan.Run(ctx, erasure.Options{Keys: true, Progress: func(string, ...any) {}})
	check(t, err)
	reads["erase"] = d.reads() - before
	if int(entry.Count) != messages || len(entries) != len(actions) {
		t.Fatalf("erased %d messages and %d audit entries, want %d and %d", entry.Count, len(entries), messages, len(actions))
	}
	return reads
}

// checkLastErrors compares the reads of Status for few and for many parked messages. Its counts end before either.
func checkLastErrors(t *testing.T, d database, many int) {
	const few, countUpTo = 400, 200
	d.exec(fmt.Sprintf(`UPDATE postrider_cursor SET pos = %d`, many))
	status := func(parked int, values, want string) (reads int64) {
		d.park(parked, values)
		before := d.reads()
		s, err := d.store.Status(t.Context(), admin.StatusOptions{CountUpTo: countUpTo, LookBack: 1})
		check(t, err)
		if got := s.Routes[0].LastError; got != want {
			t.Errorf("with the values %s, the last error is %q, want %q", values, got, want)
		}
		return d.reads() - before
	}
	for _, c := range []struct{ name, values, want string }{
		{"pending", `'pending', 0, ''`, ""},
		{"queued by an operator", `'retrying', 0, 'refused'`, ""},
		{"snoozed", `'retrying', 1, 'snoozed for 1s'`, "snoozed for 1s"},
		{"rejected", `'retrying', 1, 'refused'`, "refused"},
	} {
		small, large := status(few, c.values, c.want), status(many, c.values, c.want)
		t.Logf("status, %s: %d reads, then %d", c.name, small, large)
		if large > 2*small {
			t.Errorf("%s: status took %d reads for %d messages, but %d for %d", c.name, small, few, large, many)
		}
	}
	// One rejected message is among queued ones, and too far from both ends for a glance.
	status(few, fmt.Sprintf(`'retrying', CASE seq WHEN %d THEN 1 ELSE 0 END, 'refused'`, countUpTo), "refused")
}
