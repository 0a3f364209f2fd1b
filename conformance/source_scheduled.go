package conformance

import (
	"context"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/internal/wrap"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// scheduledTests test where a scheduled message joins its key. They hold however slow the machine is.
func scheduledTests[Tx any]() []storeTest[Tx] {
	const delay = 300 * time.Millisecond
	// between surrounds n scheduled messages with plain ones, before and after their time.
	between := func(n int, parked, singleRun bool) func(*storeRig[Tx]) {
		return func(r *storeRig[Tx]) {
			due := r.schedule(delay+time.Duration(n)*time.Millisecond/2, numbered(n)...)
			if parked {
				r.parkScheduled(r.acquire(), n)
			}
			early := slices.Repeat([]string{"early"}, 10)
			r.enqueue(messages("k", early...)...)
			inTime := r.now().Before(due.Add(-2 * time.Millisecond))
			r.sleepUntil(due)
			r.enqueue(message("k", "late"))
			want := slices.Concat(early, numbered(n), []string{"late"})
			got := r.sendAll(r.acquire(), len(want), singleRun)
			if !inTime {
				got, want = slices.DeleteFunc(got, func(name string) bool { return name == "early" }), want[len(early):]
			}
			if !slices.Equal(got, want) {
				r.tb.Fatalf("the order is %v, want %v", got, want)
			}
		}
	}
	many := testsize.Pick(600, 5000)
	return []storeTest[Tx]{
		{name: "parked by an earlier lease", run: between(many, true, false)},
		{name: "parked before a single run", run: between(10, true, true)},
		{name: "first read after its time", run: between(10, false, false)},
		{name: "first read after its time in a single run", run: between(many, false, true)},
		{name: "due while a batch is being parked", run: func(r *storeRig[Tx]) {
			due := r.schedule(2*delay, numbered(many)...)
			lease := r.acquire()
			if first := r.receive(lease, 1); first[0].State == outbox.StateScheduled {
				r.sleepUntil(due)
				r.settle(lease, as(outbox.StateScheduled, first...)...)
				r.parkScheduled(lease, many-1)
			}
			if got := r.sendAll(r.acquire(), many, false); !slices.Equal(got, numbered(many)) {
				r.tb.Fatalf("the order is %v", got)
			}
		}},
		{name: "due before it is parked", run: func(r *storeRig[Tx]) {
			lease := r.acquire()
			due := r.schedule(delay, "s")
			s := r.expect(lease, "s")[0]
			r.sleepUntil(due)
			r.enqueue(message("k", "late"))
			if s.State == outbox.StateScheduled {
				r.quiet(lease)
				r.settle(lease, as(s.State, s)...)
				r.expect(lease, "s")
			}
			r.expect(lease, "late")
		}},
		{name: "blocked together with a new message", run: func(r *storeRig[Tx]) {
			lease := r.acquire()
			r.enqueue(message("k", "first"))
			first := r.expect(lease, "first")[0]
			due := r.schedule(delay, "s")
			r.settle(lease, as(outbox.StateScheduled, r.expect(lease, "s")...)...)
			r.sleepUntil(due)
			lease = r.acquire()
			behind := r.take(lease, 2)
			behind = slices.DeleteFunc(behind, func(d relay.Delivery) bool { return d.Seq == first.Seq })
			r.enqueue(message("k", "late"))
			behind = append(behind, r.expect(lease, "late")...)
			r.settle(lease, append([]relay.Outcome{retrying(first, time.Millisecond)}, blocked(behind...)...)...)
			r.settle(lease, sent(r.expect(lease, "first")...)...)
			r.expect(lease, "s", "late")
		}},
	}
}

// schedule enqueues messages of the key k, and returns their time.
func (r *storeRig[Tx]) schedule(delay time.Duration, names ...string) time.Time {
	due, all := r.now().Add(delay), messages("k", names...)
	for i := range all {
		all[i].NotBefore = due
	}
	r.enqueue(all...)
	return due
}

// parkScheduled parks up to n scheduled messages, stops at the first that is due, and closes the lease.
// It settles each page, because once the time has passed the next page waits for that.
func (r *storeRig[Tx]) parkScheduled(lease relay.Lease, n int) {
	for n > 0 {
		page := r.receive(lease, n)
		n -= len(page)
		if i := slices.IndexFunc(page, func(d relay.Delivery) bool { return d.State != outbox.StateScheduled }); i >= 0 {
			page, n = page[:i], 0
		}
		r.settle(lease, as(outbox.StateScheduled, page...)...)
	}
	r.close(lease)
}

// sleepUntil returns when the store's clock has passed t, even if it is rounded.
func (r *storeRig[Tx]) sleepUntil(t time.Time) { time.Sleep(t.Sub(r.now()) + 3*time.Millisecond) }

// sendAll works like a relay until it has sent n messages, and returns their names.
func (r *storeRig[Tx]) sendAll(lease relay.Lease, n int, singleRun bool) (order []string) {
	ctx, cancel := context.WithTimeout(r.ctx, 5*time.Minute)
	defer cancel()
	if _, supported := wrap.As[contract.Finisher](lease); singleRun && supported {
		ctx = contract.WithSingleRun(ctx)
	}
	for limit := 4; len(order) < n; limit = min(4*limit, 256) {
		page, err := lease.Receive(ctx, limit)
		r.ok("receive", err)
		if len(page) == 0 {
			break
		}
		outcomes := sent(page...)
		for i, d := range page {
			if d.State == outbox.StatePending {
				order = append(order, d.Message.Type)
			} else {
				outcomes[i] = as(d.State, d)[0]
			}
		}
		r.settle(lease, outcomes...)
	}
	return order
}
