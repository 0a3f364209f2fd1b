package conformance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// AdminHistory tests the causes of failures, blocked keys and the history of messages. It needs Harness.Admin.
func AdminHistory[Tx any](t *testing.T, factory Factory[Tx]) {
	runStoreTests(t, factory, []storeTest[Tx]{
		{name: "failures by cause", run: testCauses[Tx]},
		{name: "blocked keys", run: testBlockedKeys[Tx]},
		{name: "a release looks its keys up together", run: testReleaseLookups[Tx]},
		{name: "attempts", run: testAttempts[Tx]},
		{name: "the messages of an action that is stopped", run: testChanged[Tx]},
	})
}

// Receipts tests a store that is a relay.ReceiptKeeper. It needs Harness.Admin.
func Receipts[Tx any](t *testing.T, factory Factory[Tx]) {
	runStoreTests(t, factory, []storeTest[Tx]{{name: "receipts", run: testReceipts[Tx]}})
}

func failedWith(d storage.Delivery, class, text string) storage.Outcome {
	o := failed(d)
	o.Class, o.Error = class, text
	return o
}

func (r *storeRig[Tx]) history(d storage.Delivery) admin.History {
	r.tb.Helper()
	h, err := r.admin().History(r.ctx, &admin.Detail{Place: admin.Place{Seq: d.Seq}, Message: d.Message})
	r.ok("history", err)
	return h
}

func testCauses[Tx any](r *storeRig[Tx]) {
	r.enqueue(messages("", "a", "b", "c", "d", "e")...)
	lease := r.acquire()
	got := r.take(lease, 5)
	r.settle(lease, failedWith(got[0], "permanent", "100% Überlast"), failedWith(got[1], "permanent", "7 bytes are too many"),
		failedWith(got[2], "retryable", "7 bytes are too many"), failedWith(got[3], "permanent", "4711 bytes are too many"), sent(got[4])[0])
	all, err := r.admin().Groups(r.ctx, admin.Filter{}, nil)
	r.ok("groups", err)
	if len(all.Groups) != 3 || all.Messages != 4 || all.Partial {
		r.tb.Fatalf("groups: %+v", all)
	}
	g := all.Groups[0]
	if g.Count != 2 || g.Text != "# bytes are too many" || g.Class != "permanent" || g.First.IsZero() || g.Last.Before(g.First) || g.Latest.Seq != got[3].Seq {
		r.tb.Errorf("the largest group: %+v", g)
	}
	r.lists(g.Filter(), "b", "d")
	r.lists(admin.Filter{Error: "TOO many"}, "b", "c", "d")
	r.lists(admin.Filter{Error: "% über"}, "a")
	r.lists(admin.Filter{Error: "too", Type: "c"}, "c")
	r.lists(admin.Filter{Error: "_"})
	r.acts(admin.Request{Action: admin.Discard, Filter: admin.Filter{Cause: g.Cause}}, "b", "d")
}

func testBlockedKeys[Tx any](r *storeRig[Tx]) {
	r.enqueue(slices.Concat(messages("z", "z1", "z2", "z3"), messages("a", "a1", "a2"), messages("alone", "x"))...)
	lease := r.acquire(hold(true))
	got := r.take(lease, 6)
	r.settle(lease, append([]storage.Outcome{failed(got[0]), retrying(got[3], time.Hour), failed(got[5])}, blocked(got[1], got[2], got[4])...)...)
	check := func(q admin.KeyQuery, want string) {
		r.tb.Helper()
		all, err := r.admin().BlockedKeys(r.ctx, q)
		r.ok("blocked keys", err)
		text := fmt.Sprint(all.Total)
		for _, k := range all.Keys {
			text += fmt.Sprintf("; %s: %d", k.Key, k.Waiting)
			if k.Head != nil {
				text += fmt.Sprintf(" behind %s %s", k.Head.State, k.Head.Type)
			}
			if k.Key == "z" && !k.Since.Equal(got[1].Message.CreatedAt) {
				r.tb.Errorf("z waits since %v, want %v", k.Since, got[1].Message.CreatedAt)
			}
		}
		if text != want {
			r.tb.Errorf("%+v: %q, want %q", q, text, want)
		}
	}
	check(admin.KeyQuery{}, "2; z: 2 behind failed z1; a: 1 behind retrying a1")
	check(admin.KeyQuery{Limit: 1}, "2; z: 2 behind failed z1")
	check(admin.KeyQuery{Route: "route", Key: "a"}, "1; a: 1 behind retrying a1")
	r.acquire(route("other"))
	check(admin.KeyQuery{Route: "other"}, "0")
	r.acts(admin.Request{Action: admin.Release, Filter: admin.Filter{Key: new("z")}}, "z1")
	check(admin.KeyQuery{Key: "z"}, "1; z: 2")
}

// keyLookups counts the queries for blocked keys, and the keys in their answers.
type keyLookups struct {
	admin.Store
	queries, keys int
}

func (l *keyLookups) BlockedKeys(ctx context.Context, route string, keys []string, limit int) (admin.BlockedKeys, error) {
	found, err := l.Store.BlockedKeys(ctx, route, keys, limit)
	l.queries++
	l.keys += len(found.Keys)
	return found, err
}

func testReleaseLookups[Tx any](r *storeRig[Tx]) {
	released := []string{"a", "A", "a ", "1", `"\`, "<ü😀>", "null", strings.Repeat("k", 1023) + "1"}
	var all []outbox.Message
	for _, key := range released {
		all = append(all, messages(key, "released", "next")...)
	}
	for _, key := range []string{"b", "01", strings.Repeat("k", 1023) + "2"} {
		all = append(all, messages(key, "kept", "next")...)
	}
	r.enqueue(all...)
	lease := r.acquire(hold(true))
	var outcomes []storage.Outcome
	for pair := range slices.Chunk(r.take(lease, len(all)), 2) {
		outcomes = append(outcomes, failed(pair[0]), blocked(pair[1])[0])
	}
	r.settle(lease, outcomes...)
	lookups := &keyLookups{Store: r.h.Admin}
	result, err := admin.New(lookups).Act(r.ctx, admin.Request{Action: admin.Release, Filter: admin.Filter{Type: "released"}, By: "anna@laptop"})
	r.ok("release", err)
	if want := len(released); result.Behind != int64(want) || lookups.queries != 1 || lookups.keys != want {
		r.tb.Errorf("freed %d messages, and read %d keys in %d queries; want %d of each in one query", result.Behind, lookups.keys, lookups.queries, want)
	}
}

func testAttempts[Tx any](r *storeRig[Tx]) {
	r.enqueue(message("k", "a"))
	lease := r.acquire()
	var d storage.Delivery
	for n := 1; n <= 22; n++ {
		d = r.take(lease, 1)[0]
		o := retrying(d, time.Millisecond)
		o.Class, o.Error = "retryable", fmt.Sprintf(`"error" %d`, n)
		r.settle(lease, o)
		all := r.history(d).Attempts
		if len(all) != min(n, 20) {
			r.tb.Fatalf("after %d attempts: %+v", n, all)
		}
		if a := all[len(all)-1]; a.Number != n || a.Error != o.Error || a.Class != o.Class || a.Route != "route" || r.now().Sub(a.At).Abs() > time.Minute {
			r.tb.Fatalf("attempt %d: %+v", n, a)
		}
	}
	r.settle(lease, pending(r.take(lease, 1)[0], time.Hour)) // an outage is no attempt
	if first := r.history(d).Attempts[0]; first.Number != 3 {
		r.tb.Errorf("the oldest attempt: %+v", first)
	}
}

func testChanged[Tx any](r *storeRig[Tx]) {
	r.enqueue(messages("", numbered(admin.MaxOperation+2)...)...)
	lease := r.acquire()
	got := r.take(lease, admin.MaxOperation+2)
	r.settle(lease, append(as(outbox.StateFailed, slices.Concat(got[:1], got[2:])...), sent(got[1])...)...)
	enough := errors.New("enough")
	result, err := r.admin().Act(r.ctx, admin.Request{Action: admin.Discard, Filter: admin.Filter{Route: "route"}, By: "anna",
		Progress: func(admin.Result) error { return enough }})
	r.is(err, enough)
	if result.Changed != admin.MaxOperation {
		r.tb.Fatalf("result: %+v", result)
	}
	for after, want := range map[admin.Ref][]int64{
		{}: {got[0].Seq, got[2].Seq},
		{Route: "route", Place: admin.Place{Seq: got[999].Seq}}: {got[1000].Seq},
	} {
		changes, err := r.admin().Changed(r.ctx, result.AuditID, after, 2)
		r.ok("changed", err)
		if !slices.EqualFunc(changes, want, func(c admin.Change, seq int64) bool { return c.Seq == seq && c.Now.State == outbox.StateDiscarded }) {
			r.tb.Errorf("after %v: %+v, want %v", after, changes, want)
		}
	}
	for i, want := range map[int]int{0: 1, 1: 0, 1000: 1, 1001: 0} {
		if actions := r.history(got[i]).Actions; len(actions) != want || want > 0 && actions[0].By != "anna" {
			r.tb.Errorf("actions on message %d: %+v", i, actions)
		}
	}
}

func testReceipts[Tx any](r *storeRig[Tx]) {
	r.enqueue(message("", "a"))
	d := r.take(r.acquire(), 1)[0]
	receipt := storage.Receipt{Seq: d.Seq, ID: d.Message.ID, Destination: "orders", BrokerID: "3/4711"}
	r.ok("keep", r.h.Store.KeepReceipts(r.ctx, "route", 0, []storage.Receipt{receipt}))
	if all := r.history(d).Receipts; len(all) != 1 || all[0].BrokerID != "3/4711" || all[0].Destination != "orders" || all[0].At.IsZero() {
		r.tb.Errorf("receipts: %+v", all)
	}
	r.ok("replace", r.h.Store.KeepReceipts(r.ctx, "route", 0, []storage.Receipt{receipt, {Seq: d.Seq + storage.ReceiptSlots}}))
	if all := r.history(d).Receipts; len(all) != 0 {
		r.tb.Errorf("a newer message has not replaced %+v", all)
	}
}
