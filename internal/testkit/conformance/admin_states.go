package conformance

import (
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

func (r *storeRig[Tx]) stateCount(state outbox.State) admin.StateCount {
	r.tb.Helper()
	for _, c := range r.routeStatus("route").Parked {
		if c.State == state {
			return c
		}
	}
	return admin.StateCount{}
}

// later returns a time of the store's clock that is after all that has happened.
func (r *storeRig[Tx]) later() time.Time {
	r.tb.Helper()
	for start := r.now(); ; time.Sleep(time.Millisecond) {
		if now := r.now(); now.Sub(start) > time.Millisecond {
			return now
		}
	}
}

func (r *storeRig[Tx]) actOn(action admin.Action, states ...outbox.State) {
	r.tb.Helper()
	r.act(admin.Request{Action: action, IncludeExpired: action == admin.Retry, Filter: admin.Filter{Route: "route", States: states}})
}

func waitingForTurn(d storage.Delivery) storage.Outcome {
	return storage.Outcome{Delivery: d, State: outbox.StatePending, RetryAfter: time.Hour, Facts: because(waits.Turn)}
}

func snoozed(d storage.Delivery) storage.Outcome {
	return storage.Outcome{Delivery: d, State: outbox.StateRetrying, RetryAfter: time.Hour, Error: "snoozed for 1h0m0s", Facts: because(waits.Snoozed)}
}

func expiredUnsent(d storage.Delivery) storage.Outcome {
	return storage.Outcome{Delivery: d, State: outbox.StateExpired}
}

func adminStateTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "the backlog is all that is unsent", run: (*storeRig[Tx]).checkBacklog},
		{name: "a scheduled message joins the backlog when it is due", run: (*storeRig[Tx]).checkScheduledBacklog},
		{name: "held keys are those that a failed message blocks", run: (*storeRig[Tx]).checkHeld},
		{name: "a message in a long retry holds its key, and can be released", run: (*storeRig[Tx]).checkLongRetry},
		{name: "a retried message is queued since the retry", run: (*storeRig[Tx]).checkQueued},
		{name: "a rejection shows among queued and snoozed messages", run: (*storeRig[Tx]).checkKindsOfRetrying},
		{name: "waiting for a turn or an outage is no error", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", "a", "b")...)
			lease := r.acquire()
			got := r.take(lease, 2)
			outage := waitingForTurn(got[1])
			outage.Wait, outage.Error = waits.Wait{Reason: waits.Outage, For: "orders"}, "connection refused"
			r.settle(lease, waitingForTurn(got[0]), outage)
			if s := r.routeStatus("route"); s.Pending != 2 || s.LastError != "" {
				r.tb.Errorf("status %+v", s)
			}
		}},
		{name: "messages are pending on a shard that the route has never read", shards: 2, run: func(r *storeRig[Tx]) {
			r.close(r.acquire(topics("orders")))
			for _, key := range numbered(20) {
				r.enqueue(message(key, key), outbox.Message{Topic: "typo", Key: key})
			}
			s := r.status()
			if s.Routes[0].Backlog != 20 || len(s.Unrouted) != 1 || s.Unrouted[0].Topic != "typo" {
				r.tb.Errorf("status %+v", s)
			}
			for state, want := range map[outbox.State]string{outbox.StatePending: "orders", admin.NoRoute: "typo"} {
				listed := r.list(admin.Filter{States: []outbox.State{state}}, 7)
				if len(listed) != 20 || slices.ContainsFunc(listed, func(m admin.Item) bool { return m.Topic != want }) {
					r.tb.Errorf("%d are listed as %s, want 20 of the topic %s", len(listed), state, want)
				}
			}
			discard := admin.Request{Action: admin.Discard, Filter: admin.Filter{Topic: "orders", States: []outbox.State{outbox.StatePending}}}
			discard.Each = func(m admin.Touched) {
				if m.Changed != (m.Shard == 0) || m.Changed == strings.Contains(m.Left, "no relay has read this shard") {
					r.tb.Errorf("discard on shard %d: changed %t, %s", m.Shard, m.Changed, m.Left)
				}
			}
			result, err := r.admin().Act(r.ctx, discard)
			r.ok("discard", err)
			if result.Changed == 0 || result.Changed != result.Matched {
				r.tb.Errorf("discard matched %d and changed %d", result.Matched, result.Changed)
			}
		}},
		{name: "recently expired messages", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", "a", "b")...)
			lease := r.acquire()
			got := r.take(lease, 2)
			before := r.later()
			r.settle(lease, expiredUnsent(got[0]), expiredUnsent(got[1]))
			if c := r.stateCount(outbox.StateExpired); c.Recent != 2 || c.RecentAtLeast || c.LastAt.Before(before) {
				r.tb.Errorf("two have expired after %v: %+v", before, c)
			}
		}},
	}
}

func (r *storeRig[Tx]) checkBacklog() {
	r.enqueue(messages("k", "1", "2", "3")...)
	r.enqueue(messages("", "4", "5", "6", "7", "8")...)
	lease := r.acquire()
	backlogIs := func(want int64) {
		r.tb.Helper()
		if s := r.routeStatus("route"); s.Backlog != want || s.BacklogAtLeast {
			r.tb.Errorf("want a backlog of %d: %+v", want, s)
		}
	}
	backlogIs(8)
	got := r.take(lease, 8)
	r.settle(lease, retrying(got[0], time.Hour), blocked(got[1])[0], blocked(got[2])[0], waitingForTurn(got[3]))
	backlogIs(8)
	r.settle(lease, failed(got[4]), expiredUnsent(got[5]), sent(got[6])[0])
	backlogIs(5)
	few, err := r.admin().Status(r.ctx, admin.StatusOptions{CountUpTo: 2})
	r.ok("status", err)
	if !few.Routes[0].BacklogAtLeast {
		r.tb.Errorf("counting up to two: %+v", few.Routes[0])
	}
}

func (r *storeRig[Tx]) checkHeld() {
	heldIs := func(want admin.Held) {
		r.tb.Helper()
		if got := r.routeStatus("route").Held; got != want {
			r.tb.Errorf("held %+v, want %+v", got, want)
		}
	}
	r.enqueue(message("earlier", "failed without hold"))
	lease := r.acquire(hold(false))
	r.settle(lease, failed(r.take(lease, 1)[0]))
	r.close(lease)

	r.enqueue(message("", "no key"), message("alone", "a"))
	r.enqueue(messages("retrying", "r1", "r2")...)
	r.enqueue(messages("held", "h1", "h2", "h3", "h4")...)
	lease = r.acquire(hold(true))
	got := r.take(lease, 8)
	r.settle(lease, failed(got[0]), retrying(got[2], time.Hour), blocked(got[3])[0])
	heldIs(admin.Held{})
	r.settle(lease, failed(got[1]))
	heldIs(admin.Held{Keys: 1})
	r.settle(lease, append([]storage.Outcome{failed(got[4])}, blocked(got[5:]...)...)...)
	heldIs(admin.Held{Keys: 2, Messages: 3})

	few, err := r.admin().Status(r.ctx, admin.StatusOptions{CountUpTo: 2})
	r.ok("status", err)
	if got := few.Routes[0].Held; got != (admin.Held{Keys: 2, Messages: 2, AtLeast: true}) {
		r.tb.Errorf("counting up to two: %+v", got)
	}

	r.close(lease) // no relay has yet seen what the operator does
	r.act(admin.Request{Action: admin.Release, Filter: admin.Filter{Key: new("held")}})
	heldIs(admin.Held{Keys: 1})
	r.act(admin.Request{Action: admin.Retry, Filter: admin.Filter{Key: new("alone")}})
	heldIs(admin.Held{})
}

func (r *storeRig[Tx]) checkLongRetry() {
	r.enqueue(message("", "no key"), message("few attempts", "f1"), message("short wait", "s1"))
	r.enqueue(messages("long", "l1", "l2", "l3")...)
	lease := r.acquire(hold(true))
	got := r.take(lease, 6)
	after := func(d storage.Delivery, attempts int, wait time.Duration) storage.Outcome {
		d.Attempts = attempts - 1
		return retrying(d, wait)
	}
	const long, short = 370 * time.Second, 350 * time.Second
	r.settle(lease, after(got[0], 10, long), after(got[1], 9, long), after(got[2], 10, short))
	r.settle(lease, append([]storage.Outcome{after(got[3], 10, long)}, blocked(got[4:]...)...)...)
	if s := r.routeStatus("route"); s.HeldByRetries != (admin.Held{Keys: 1, Messages: 2}) || s.Held != (admin.Held{}) {
		r.tb.Errorf("held by retries %+v, and by failures %+v", s.HeldByRetries, s.Held)
	}

	r.acts(admin.Request{Action: admin.Release, Filter: admin.Filter{Route: "route", States: []outbox.State{outbox.StateRetrying}}}, "l1")
	if s := r.routeStatus("route"); s.HeldByRetries != (admin.Held{}) || s.Held != (admin.Held{}) {
		r.tb.Errorf("after the release, held by retries %+v, and by failures %+v", s.HeldByRetries, s.Held)
	}
	for _, d := range r.take(lease, 3) {
		if isHead := d.Seq == got[3].Seq; d.Released != isHead || isHead != (d.State == outbox.StateFailed) {
			r.tb.Errorf("after the release: %+v", d)
		}
	}
}

func (r *storeRig[Tx]) checkScheduledBacklog() {
	soon, late := message("", "soon"), message("", "late")
	soon.NotBefore, late.NotBefore = r.now().Add(50*time.Millisecond), r.now().Add(time.Hour)
	r.enqueue(soon, late)
	lease := r.acquire()
	got := r.take(lease, 2)
	r.settle(lease, storage.Outcome{Delivery: got[0], State: outbox.StateScheduled}, storage.Outcome{Delivery: got[1], State: outbox.StateScheduled})
	r.close(lease)
	for !r.later().After(soon.NotBefore) {
		time.Sleep(10 * time.Millisecond)
	}
	if s := r.routeStatus("route"); s.Backlog != 1 || s.Pending != 0 {
		r.tb.Errorf("one of two is due: %+v", s)
	}
}

func (r *storeRig[Tx]) checkQueued() {
	r.enqueue(messages("", "failed", "expired", "discarded")...)
	lease := r.acquire()
	got := r.take(lease, 3)
	r.settle(lease, failed(got[0]), expiredUnsent(got[1]), waitingForTurn(got[2]))
	r.close(lease)
	r.actOn(admin.Discard, outbox.StatePending)
	asked := r.later()
	r.actOn(admin.Retry, outbox.StateFailed, outbox.StateExpired, outbox.StateDiscarded)

	c := r.stateCount(outbox.StateRetrying)
	if c.Count != 3 || c.Queued != 3 || c.QueuedAt.Before(asked) || c.Oldest.Before(asked) || c.LastError != "" {
		r.tb.Errorf("retried at %v: %+v", asked, c)
	}
	if s := r.routeStatus("route"); s.LastError != "" || s.OldestWaiting().Before(asked) {
		r.tb.Errorf("retried at %v: %+v", asked, s)
	}
	all, err := r.admin().Groups(r.ctx, admin.Filter{}, nil)
	r.ok("groups", err)
	if len(all.Groups) != 1 || all.Groups[0].Title() != "queued by an operator" || all.Groups[0].Error != "" {
		r.tb.Fatalf("groups %+v", all)
	}
	for _, m := range r.lists(all.Groups[0].Filter(), "failed", "expired", "discarded") {
		if !m.Queued {
			r.tb.Errorf("not queued: %+v", m)
		}
	}

	lease = r.acquire()
	got = r.take(lease, 3)
	r.settle(lease, waitingForTurn(got[0]), waitingForTurn(got[1]), waitingForTurn(got[2]))
	if s := r.routeStatus("route"); s.Pending != 3 || s.OldestPending.Before(asked) {
		r.tb.Errorf("retried at %v, and waiting for their turn: %+v", asked, s)
	}
}

func (r *storeRig[Tx]) checkKindsOfRetrying() {
	r.enqueue(messages("", "rejected", "snoozed", "queued", "woken")...)
	lease := r.acquire()
	got := r.take(lease, 4)
	r.settle(lease, retrying(got[0], time.Hour))
	r.later()
	r.settle(lease, snoozed(got[1]), failed(got[2]), snoozed(got[3]))
	r.close(lease)
	r.act(admin.Request{Action: admin.Retry, Filter: admin.Filter{Places: []admin.Place{{Seq: got[2].Seq}, {Seq: got[3].Seq}}}})

	c := r.stateCount(outbox.StateRetrying)
	if c.Count != 4 || c.Queued != 2 || c.Snoozed != 1 || c.LastError != "the broker refused it" || !c.Oldest.Equal(got[0].Message.CreatedAt) {
		r.tb.Errorf("retrying: %+v", c)
	}
	for i, m := range r.list(admin.Filter{}, 10) {
		if m.Queued != (i >= 2) {
			r.tb.Errorf("listed as %+v", m)
		}
	}
}
