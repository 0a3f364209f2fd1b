package conformance

import (
	"fmt"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// parkedLimit is small, so that a few hundred messages are a backlog.
const parkedLimit = 64

// fairTests test that a backlog of one kind of message does not delay the others, or make settles costly.
func fairTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "a replay delays nothing else", run: func(r *storeRig[Tx]) { r.passBulkAction(admin.Replay, outbox.StateSent) }},
		{name: "a bulk retry delays nothing else", run: func(r *storeRig[Tx]) { r.passBulkAction(admin.Retry, outbox.StateFailed) }},
		{name: "hot keys leave room for another key", run: (*storeRig[Tx]).passHotKeys},
		{name: "hot keys leave room under a new lease", run: (*storeRig[Tx]).passInheritedHotKeys},
		{name: "a new lease lists the parked messages", run: (*storeRig[Tx]).listParked},
		{name: "other topics do not fragment the cursor", run: (*storeRig[Tx]).interleaveTopics},
	}
}

// acquireLimited skips the test for stores outside this module.
func (r *storeRig[Tx]) acquireLimited(edit ...func(*storage.Claim)) storage.Lease {
	r.tb.Helper()
	lease := r.acquire(edit...)
	lease.LimitParked(parkedLimit, 1)
	return lease
}

// overtakes receives until the named message comes. It adds the others to held, and settles none.
func (r *storeRig[Tx]) overtakes(lease storage.Lease, name string, held *[]storage.Delivery) storage.Delivery {
	r.tb.Helper()
	for len(*held) <= parkedLimit {
		page := r.receive(lease, 10)
		if i := slices.Index(names(page), name); i >= 0 {
			*held = slices.Concat(*held, page[:i], page[i+1:])
			return page[i]
		}
		*held = append(*held, page...)
	}
	r.tb.Fatalf("%d parked messages are in flight before %s, want at most %d", len(*held), name, parkedLimit)
	return storage.Delivery{}
}

func (r *storeRig[Tx]) passBulkAction(action admin.Action, from outbox.State) {
	all := numbered(3 * parkedLimit)
	r.enqueue(messages("k", all...)...)
	lease := r.acquireLimited()
	bulk := r.take(lease, len(all))
	r.settle(lease, as(from, bulk...)...)
	op := admin.Operation{Action: action, Route: "route"}
	for _, d := range bulk {
		op.Seqs = append(op.Seqs, d.Seq)
	}
	r.operate(op)
	held := r.take(lease, parkedLimit/2)
	next := func(name string) storage.Delivery { r.tb.Helper(); return r.overtakes(lease, name, &held) }

	r.enqueue(message("k", "head"))
	head := next("head")
	r.enqueue(message("k", "follower"))
	r.settle(lease, retrying(head, time.Millisecond), blocked(next("follower"))[0])
	r.settle(lease, pending(next("head"), time.Hour))
	r.ok("recall", lease.Recall(r.ctx, []int64{head.Seq}))
	if action == admin.Replay {
		r.settle(lease, retrying(next("head"), time.Hour))
		r.operate(admin.Operation{Action: admin.Retry, Route: "route", Seqs: []int64{head.Seq}})
	}
	r.settle(lease, sent(next("head"))...)
	r.settle(lease, sent(next("follower"))...)

	m := message("k", "scheduled")
	m.NotBefore = r.now().Add(100 * time.Millisecond)
	r.enqueue(m)
	if d := next("scheduled"); d.State == outbox.StateScheduled {
		r.settle(lease, as(d.State, d)...)
		r.settle(lease, sent(next("scheduled"))...)
	}
	if r.h.Admin != nil && !r.routeStatus("route").OldestDue.IsZero() {
		r.tb.Fatalf("messages that are due at once count as overdue")
	}

	r.settle(lease, sent(held...)...)
	for len(held) < len(all) {
		page := r.receive(lease, len(all))
		r.settle(lease, sent(page...)...)
		held = append(held, page...)
	}
	if !slices.Equal(names(held), all) {
		r.tb.Fatalf("received %v, want %v", names(held), all)
	}
}

func (r *storeRig[Tx]) passHotKeys() {
	const keys, each = 4, 100
	lease := r.acquireLimited()
	var heads []storage.Outcome
	for k := range keys {
		r.enqueue(messages(fmt.Sprint("hot", k), numbered(each)...)...)
		got := r.take(lease, each)
		heads = append(append(heads, retrying(got[0], 0)), blocked(got[1:]...)...)
	}
	r.enqueue(messages("quiet", "head", "follower")...)
	quiet := r.take(lease, 2)
	r.settle(lease, append(heads, retrying(quiet[0], 0), blocked(quiet[1])[0])...)
	due := r.take(lease, keys+1)
	r.settle(lease, sent(due[:keys]...)...)
	for range 3 { // the pages grow
		r.settle(lease, sent(r.receive(lease, parkedLimit)...)...)
	}
	r.settle(lease, sent(due[keys])...)
	r.overtakes(lease, "follower", new([]storage.Delivery))
}

func (r *storeRig[Tx]) passInheritedHotKeys() {
	const keys, each = 4, 20
	lease := r.acquireLimited(hold(true))
	holdKey := func(key string, names ...string) {
		r.enqueue(messages(key, names...)...)
		got := r.take(lease, len(names))
		r.settle(lease, append(as(outbox.StateFailed, got[0]), blocked(got[1:]...)...)...)
	}
	for k := range keys {
		holdKey(fmt.Sprint("hot", k), numbered(each)...)
	}
	holdKey("quiet", "head", "follower")
	page := names(r.receive(r.acquireLimited(hold(false)), parkedLimit))
	if !slices.Contains(page, "follower") {
		r.tb.Fatalf("the hot keys fill the window: %v", page)
	}
}

func (r *storeRig[Tx]) interleaveTopics() {
	const n = 200
	var all []outbox.Message
	for _, m := range messages("k", numbered(n)...) {
		all = append(all, m, outbox.Message{Topic: "other"})
	}
	r.enqueue(all...)
	want := numbered(n)
	for range 2 { // the second lease takes over
		lease := r.acquireLimited(topics("orders"))
		got := r.expect(lease, want...)
		r.settle(lease, sent(got[0], got[n/2])...)
		want = slices.Delete(want, n/2, n/2+1)[1:]
		if n := lease.Fragments(); n < 2 || n > 12 {
			r.tb.Fatalf("the cursor has %d ranges, want 2 to 12", n)
		}
		if r.h.Admin != nil {
			listed := r.list(admin.Filter{States: []outbox.State{outbox.StatePending}}, n)
			if counted := r.routeStatus("route").Pending; counted != int64(len(want)) || len(listed) != len(want) {
				r.tb.Fatalf("%d messages are pending and %d are listed, want %d", counted, len(listed), len(want))
			}
		}
	}
	lease := r.acquire(topics("orders"))
	r.settle(lease, sent(r.expect(lease, want...)...)...)
	r.quiet(r.acquire(topics("orders")))
}

func (r *storeRig[Tx]) listParked() {
	r.enqueue(message("k", "head"), message("k", "follower"), message("", "keyless"), message("other", "retried"))
	first := r.acquireLimited()
	got := r.take(first, 4)
	head, keyless := pending(got[0], time.Hour), pending(got[2], time.Hour)
	head.Wait, keyless.Wait = waits.Wait{Reason: waits.Outage, For: "orders"}, inCall.Wait
	r.settle(first, head, blocked(got[1])[0], keyless, retrying(got[3], time.Hour))
	r.ok("close", first.Close(r.ctx))

	lister := r.acquire()
	if !lister.HadParked() {
		r.tb.Fatal("the lease does not know that messages are parked")
	}
	want := func(state outbox.State, after int64, limit int, want ...storage.ParkedRow) {
		r.tb.Helper()
		rows, err := lister.ListParked(r.ctx, string(state), after, limit)
		r.ok("list", err)
		for i := range rows {
			rows[i].Arrival = min(rows[i].Arrival, 1)
		}
		if !slices.Equal(rows, want) {
			r.tb.Errorf("%s after %d: got %+v, want %+v", state, after, rows, want)
		}
	}
	headRow := storage.ParkedRow{Seq: got[0].Seq, Arrival: 1, Key: "k", Closes: true, Wait: head.Wait}
	keylessRow := storage.ParkedRow{Seq: got[2].Seq, Arrival: 1, Wait: keyless.Wait}
	want(outbox.StatePending, 0, 10, headRow, keylessRow)
	want(outbox.StatePending, 0, 1, headRow)
	want(outbox.StatePending, headRow.Seq, 10, keylessRow)
	want(outbox.StateBlocked, 0, 10, storage.ParkedRow{Seq: got[1].Seq, Arrival: 1, Key: "k", Closes: true})
}
