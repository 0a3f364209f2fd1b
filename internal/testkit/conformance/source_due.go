package conformance

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/outbox"
)

// dueTests test due times. The store's clock counts, and stores may round to milliseconds.
func dueTests[Tx any]() []storeTest[Tx] {
	const (
		soon  = 250 * time.Millisecond
		later = 10 * soon // must not have passed when a busy machine gets there
	)
	// notBefore checks that the store's clock has reached the due time.
	notBefore := func(r *storeRig[Tx], due time.Time) {
		r.tb.Helper()
		if early := due.Sub(r.now()); early > time.Millisecond {
			r.tb.Fatalf("handed out %v early", early)
		}
	}
	state := func(r *storeRig[Tx], d storage.Delivery, want outbox.State, parked bool) {
		r.tb.Helper()
		if d.State != want || d.Parked != parked {
			r.tb.Fatalf("%s came as state %q, parked %v; want %q, %v", d.Message.Type, d.State, d.Parked, want, parked)
		}
	}
	return []storeTest[Tx]{
		{name: "a retry waits as long as it was told", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("k", "a")...)
			lease := r.acquire()
			got := r.expect(lease, "a")
			due := r.now().Add(soon)
			r.settle(lease, retrying(got[0], soon))
			r.expect(lease, "a")
			notBefore(r, due)
		}},
		{name: "also with the next lease", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("k", "a")...)
			lease := r.acquire()
			got := r.expect(lease, "a")
			due := r.now().Add(soon)
			r.settle(lease, retrying(got[0], soon))
			r.close(lease)
			r.expect(r.acquire(owner("two")), "a")
			notBefore(r, due)
		}},
		{name: "retries come as they fall due", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", "a", "b", "c")...)
			lease := r.acquire()
			got := r.expect(lease, "a", "b", "c")
			r.settle(lease, retrying(got[0], 3*soon), retrying(got[1], soon), retrying(got[2], time.Hour))
			r.expect(lease, "b")
			r.expect(lease, "a")
			r.quiet(lease)
		}},
		{name: "a scheduled message is held back and blocks nobody", run: func(r *storeRig[Tx]) {
			s := message("k", "s")
			s.NotBefore = r.now().Add(later)
			r.enqueue(s, message("k", "a"))
			lease := r.acquire()
			got := r.expect(lease, "s", "a")
			state(r, got[0], outbox.StateScheduled, false)
			state(r, got[1], outbox.StatePending, false)
			r.settle(lease, as(outbox.StateScheduled, got[0])[0], sent(got[1])[0])
			r.close(lease)
			lease = r.acquire(owner("two"))
			r.closedKeys(lease, nil)
			due := r.expect(lease, "s")[0]
			state(r, due, outbox.StatePending, true)
			notBefore(r, s.NotBefore)
			if diff := differ(got[0].Message, due.Message); diff != "" {
				r.tb.Fatalf("a scheduled message came back changed:\n%s", diff)
			}
			r.settle(lease, sent(due)...)
			r.quiet(lease)
		}},
		{name: "scheduled for the past is not scheduled", run: func(r *storeRig[Tx]) {
			m := message("k", "a")
			m.NotBefore = r.now().Add(-time.Minute)
			r.enqueue(m)
			state(r, r.expect(r.acquire(), "a")[0], outbox.StatePending, false)
		}},
		{name: "due behind a closed key it takes its place there", run: func(r *storeRig[Tx]) {
			s := message("k", "s")
			s.NotBefore = r.now().Add(later)
			r.enqueue(s, message("k", "a"), message("k", "b"))
			lease := r.acquire()
			got := r.expect(lease, "s", "a", "b")
			state(r, got[0], outbox.StateScheduled, false)
			r.settle(lease, as(outbox.StateScheduled, got[0])[0], retrying(got[1], 2*later), blocked(got[2])[0])
			r.settle(lease, blocked(r.expect(lease, "s")...)...)
			r.closedKeys(r.acquire(), map[string]int{"k": 3})
			lease = r.acquire()
			r.settle(lease, sent(r.expect(lease, "a")...)...)
			r.expect(lease, "b", "s")
		}},
		{name: "an expired message says so and does not come back", run: func(r *storeRig[Tx]) {
			e, open := message("k", "e"), message("k", "later")
			e.Expires = r.now().Add(-time.Second)
			open.Expires = r.now().Add(time.Hour)
			r.enqueue(e, open)
			lease := r.acquire()
			got := r.expect(lease, "e", "later")
			state(r, got[0], outbox.StateExpired, false)
			state(r, got[1], outbox.StatePending, false)
			r.settle(lease, as(outbox.StateExpired, got[0])[0], sent(got[1])[0])
			r.quiet(lease)
			r.quiet(r.acquire())
		}},
		{name: "a message can expire while it waits", run: func(r *storeRig[Tx]) {
			m := message("k", "a")
			m.Expires = r.now().Add(later)
			r.enqueue(m, message("k", "b"))
			lease := r.acquire()
			got := r.expect(lease, "a", "b")
			r.settle(lease, retrying(got[0], later+soon), blocked(got[1])[0])
			again := r.expect(lease, "a")
			state(r, again[0], outbox.StateExpired, true)
			r.settle(lease, as(outbox.StateExpired, again...)...)
			r.expect(lease, "b")
		}},
		{name: "created at is the store's time", run: func(r *storeRig[Tx]) {
			before := r.now()
			m := message("k", "a")
			m.CreatedAt = before.Add(-time.Hour)
			r.enqueue(m)
			after := r.now()
			at := r.expect(r.acquire(), "a")[0].Message.CreatedAt
			if at.Before(before.Add(-time.Millisecond)) || at.After(after.Add(time.Millisecond)) {
				r.tb.Fatalf("created at %v, want between %v and %v", at, before, after)
			}
		}},
		{name: "times mean the same in every zone", run: func(r *storeRig[Tx]) {
			now := r.now()
			var all []outbox.Message
			for _, zone := range []string{"UTC", "Asia/Jakarta", "America/New_York", "Asia/Kathmandu"} {
				loc, err := time.LoadLocation(zone)
				r.ok("load a time zone", err)
				past, future := message("", "past "+zone), message("", "future "+zone)
				past.NotBefore = now.Add(-time.Minute).In(loc)
				past.Expires = now.Add(time.Minute).In(loc)
				future.NotBefore = now.Add(time.Minute).In(loc)
				all = append(all, past, future)
			}
			r.enqueue(all...)
			got := r.take(r.acquire(), len(all))
			slices.SortFunc(got, func(a, b storage.Delivery) int { return cmp.Compare(a.Seq, b.Seq) })
			for i, d := range got {
				want := outbox.StatePending
				if strings.HasPrefix(d.Message.Type, "future") {
					want = outbox.StateScheduled
				}
				state(r, d, want, false)
				if !d.Message.NotBefore.Equal(all[i].NotBefore.Truncate(time.Microsecond)) {
					r.tb.Fatalf("%s: not before %v, want %v", d.Message.Type, d.Message.NotBefore, all[i].NotBefore)
				}
			}
		}},
	}
}

// envZone marks the processes that timeZones starts.
const envZone = "POSTRIDER_TEST_ZONE"

// zoneReport is how such a process names its local time zone.
func zoneReport(zone string) string { return "the local time zone is " + strconv.Quote(zone) }

// timeZones runs the tests of due times again, in processes with other local time zones.
func timeZones(t *testing.T) {
	if os.Getenv(envZone) != "" {
		t.Log(zoneReport(time.Local.String()))
		return
	}
	testsize.Slow(t)
	exe, err := os.Executable()
	if err != nil {
		t.Fatalf("find the test binary: %v", err)
	}
	// t.Name() is TestX/…/time zones; the tests of due times are its siblings.
	parts := strings.Split(t.Name(), "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	last := len(parts) - 1
	parts[last] = "(^due$|" + parts[last] + ")"
	for _, zone := range []string{"Asia/Jakarta", "America/New_York", "UTC"}[:testsize.PickWide(1, 3)] {
		t.Run(strings.ReplaceAll(zone, "/", " "), func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), exe, "-test.run="+strings.Join(parts, "/"), "-test.count=1", "-test.v")
			cmd.Env = append(os.Environ(), "TZ="+zone, envZone+"="+zone)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("in time zone %s: %v\n%s", zone, err, out)
			}
			if !strings.Contains(string(out), "a_retry_waits_as_long_as_it_was_told") {
				t.Fatalf("in time zone %s no test of due times ran:\n%s", zone, out)
			}
			// This is not the store's fault. Our own CI fails on a skipped test.
			if !strings.Contains(string(out), zoneReport(zone)) {
				t.Skipf("TZ=%s did not set the local time zone: the system ignores TZ or lacks tzdata, or the tests set time.Local", zone)
			}
		})
	}
}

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
			behind = slices.DeleteFunc(behind, func(d storage.Delivery) bool { return d.Seq == first.Seq })
			r.enqueue(message("k", "late"))
			behind = append(behind, r.expect(lease, "late")...)
			r.settle(lease, append([]storage.Outcome{retrying(first, time.Millisecond)}, blocked(behind...)...)...)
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
func (r *storeRig[Tx]) parkScheduled(lease storage.Lease, n int) {
	for n > 0 {
		page := r.receive(lease, n)
		n -= len(page)
		if i := slices.IndexFunc(page, func(d storage.Delivery) bool { return d.State != outbox.StateScheduled }); i >= 0 {
			page, n = page[:i], 0
		}
		r.settle(lease, as(outbox.StateScheduled, page...)...)
	}
	r.close(lease)
}

// sleepUntil returns when the store's clock has passed t, even if it is rounded.
func (r *storeRig[Tx]) sleepUntil(t time.Time) { time.Sleep(t.Sub(r.now()) + 3*time.Millisecond) }

// sendAll works like a relay until it has sent n messages, and returns their names.
func (r *storeRig[Tx]) sendAll(lease storage.Lease, n int, singleRun bool) (order []string) {
	ctx, cancel := context.WithTimeout(r.ctx, 5*time.Minute)
	defer cancel()
	if singleRun {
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
