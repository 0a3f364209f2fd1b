package conformance

import (
	"context"
	"maps"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// orders checks the Order of the failed messages, by type, in a dry run of a retry.
func (r *storeRig[Tx]) orders(want map[string]admin.Order) admin.Counts {
	r.tb.Helper()
	got := map[string]admin.Order{}
	result, err := r.admin().Act(r.ctx, admin.Request{
		Action: admin.Retry, Filter: admin.Filter{Route: "route"}, DryRun: true,
		Each: func(t admin.Touched) { got[t.Type] = t.Order },
	})
	r.ok("retry", err)
	if !maps.Equal(got, want) {
		r.tb.Fatalf("the orders are %q, want %q", got, want)
	}
	return result.Counts
}

// logReads counts the scans that read the sent messages too.
type logReads struct {
	admin.Store
	n int
}

func (l *logReads) Scan(ctx context.Context, s admin.Scan) (admin.Window, error) {
	if !s.Filter.ParkedOnly() {
		l.n++
	}
	return l.Store.Scan(ctx, s)
}

func adminOvertakenTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "only a later message of the key that the route has sent overtakes", run: func(r *storeRig[Tx]) {
			r.enqueue(message("last", "earlier"), message("a", "overtaken"), message("last", "last"), message("", "no key"), message("b", "racing"),
				message("c", "first of two"), message("c", "second of two"), message("a", "newer"), message("", "also no key"), message("b", "unsent"),
				outbox.Message{Topic: "mail", Key: "last", Type: "of another route"})
			other := r.acquire(route("other"))
			r.settle(other, sent(r.take(other, 11)...)...)
			lease := r.acquire(topics("orders"))
			got := r.take(lease, 10)
			outcomes := sent(got[0], got[7], got[8])
			for _, d := range got[1:7] {
				outcomes = append(outcomes, failed(d))
			}
			r.settle(lease, outcomes...)
			want := map[string]admin.Order{"overtaken": admin.Overtaken, "last": "", "no key": "", "racing": admin.Racing, "first of two": "", "second of two": ""}
			if c := r.orders(want); c.Overtaken != 1 || c.OrderUnknown != 0 || c.OutOfOrder != 2 {
				r.tb.Errorf("counts: %+v", c)
			}
			r.acts(admin.Request{Action: admin.Replay, Filter: admin.Filter{Route: "route", Type: "newer"}}, "newer")
			r.orders(want)
		}},
		{name: "a confirmed retry does not search for later messages again", run: func(r *storeRig[Tx]) {
			r.enqueue(message("a", "overtaken"), message("a", "newer"), message("b", "last"))
			lease := r.acquire(hold(false))
			got := r.take(lease, 3)
			r.settle(lease, failed(got[0]), sent(got[1])[0], failed(got[2]))
			request := admin.Request{Action: admin.Retry, Filter: admin.Filter{Route: "route"}, DryRun: true}
			dry, err := r.admin().Act(r.ctx, request)
			r.ok("dry run", err)

			request.DryRun, request.Among = false, dry.Found
			reads := &logReads{Store: r.h.Admin}
			done, err := admin.New(reads).Act(r.ctx, request)
			r.ok("retry", err)
			if done.Changed != 2 || done.Counts.Overtaken != 1 || done.Counts.OutOfOrder != 1 || reads.n > 0 {
				r.tb.Errorf("after %d reads: %+v", reads.n, done)
			}
		}},
		{name: "a message that blocks its key is overtaken only after a release", run: func(r *storeRig[Tx]) {
			lease := r.parkHead(2, failHead, hold(true))
			r.orders(map[string]admin.Order{"m1": ""})
			r.acts(admin.Request{Action: admin.Release, Filter: admin.Filter{Route: "route"}}, "m1")
			r.orders(map[string]admin.Order{"m1": admin.Racing})
			got := r.take(lease, 2)
			r.settle(lease, as(outbox.StateFailed, got[0])[0], sent(got[1])[0])
			r.orders(map[string]admin.Order{"m1": admin.Overtaken})
		}},
		{name: "a message that failed under release never begins to block", run: func(r *storeRig[Tx]) {
			r.enqueue(message("k", "old"))
			lease := r.acquire(hold(false))
			r.settle(lease, failed(r.expect(lease, "old")[0]))
			r.close(lease)

			lease = r.acquire(hold(true))
			r.closedKeys(lease, nil)
			r.enqueue(message("k", "new"))
			r.settle(lease, sent(r.expect(lease, "new")...)...)
			r.orders(map[string]admin.Order{"old": admin.Overtaken})

			r.acts(admin.Request{Action: admin.Retry, Filter: admin.Filter{Route: "route"}}, "old")
			r.settle(lease, failed(r.expect(lease, "old")[0]))
			r.close(lease)
			r.closedKeys(r.acquire(hold(true)), nil)
			r.orders(map[string]admin.Order{"old": admin.Overtaken})
		}},
		{name: "a scheduled message is not overtaken by those that were enqueued before its time", run: func(r *storeRig[Tx]) {
			scheduled := message("k", "scheduled")
			scheduled.NotBefore = r.now().Add(time.Hour)
			r.enqueue(scheduled, message("k", "meanwhile"))
			lease := r.acquire()
			got := r.take(lease, 2)
			r.settle(lease, failed(got[0]), sent(got[1])[0])
			r.orders(map[string]admin.Order{"scheduled": ""})
		}},
		{name: "a rollback is not taken for a deleted message", run: func(r *storeRig[Tx]) {
			r.enqueue(message("k", "failed"))
			lease := r.acquire()
			r.settle(lease, failed(r.expect(lease, "failed")[0]))
			tx := r.begin()
			r.enqueueIn(tx, message("k", "rolled back"))
			r.rollback(tx)
			r.orders(map[string]admin.Order{"failed": ""})
		}},
	}
}
