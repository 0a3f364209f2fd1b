package conformance

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// report returns a message for the route "reports", which nobody serves in these tests.
func report(name string) outbox.Message {
	m := message("k", name)
	m.Topic = "reports"
	return m
}

func (r *storeRig[Tx]) acquireReports(more ...string) storage.Lease {
	r.tb.Helper()
	return r.acquire(route("reports"), topics(append(more, "reports")...))
}

// mustAdviseRemoval checks whether the route "reports" is a problem, whose advice is to remove it.
func (r *storeRig[Tx]) mustAdviseRemoval(want bool) {
	r.tb.Helper()
	_, err := r.h.Store.Look(r.ctx, storage.Member{Owner: "another", Routes: []string{"route"}}, longTTL)
	r.ok("look", err)
	status := r.status()
	findings := status.Findings(0)
	got := slices.ContainsFunc(findings, func(f admin.Finding) bool {
		return f.Bad && f.Route == "reports" && slices.ContainsFunc(f.Next, func(s phrase.Step) bool { return s.Runs("route remove") })
	})
	if got != want {
		r.tb.Fatalf("a problem advises route remove: %v, want %v; the findings are %+v", got, want, findings)
	}
}

// absentRetentionTests clean beside a route that nobody serves.
func absentRetentionTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "a route that nobody serves keeps only its own messages", run: func(r *storeRig[Tx]) {
			r.close(r.acquireReports())
			expired := report("expired")
			expired.Expires = r.now().Add(-time.Hour)
			r.enqueue(message("k", "a"), report("first"), message("k", "b"), expired, report("last"), message("k", "c"))
			lease := r.acquire()
			r.settle(lease, sent(r.expect(lease, "a", "first", "b", "expired", "last", "c")...)...)
			r.clean(atOnce)
			r.left("first", "expired", "last")
			r.mustAdviseRemoval(true)
			if pending := r.routeStatus("reports").Pending; pending != 3 {
				r.tb.Fatalf("%d messages are pending, want 3", pending)
			}

			back := r.acquireReports()
			r.settle(back, sent(r.expect(back, "first", "expired", "last")...)...)
			r.clean(atOnce)
			r.left()
		}},
		{name: "a route that nobody serves keeps nothing if it has handled its last message", run: func(r *storeRig[Tx]) {
			r.enqueue(report("handled"))
			gone := r.acquireReports()
			r.settle(gone, sent(r.expect(gone, "handled")...)...)
			r.close(gone)
			r.enqueue(messages("k", "a", "b")...)
			lease := r.acquire(topics("orders"))
			r.settle(lease, sent(r.expect(lease, "a", "b")...)...)
			r.clean(atOnce)
			r.left()
			r.mustAdviseRemoval(false)

			back := r.acquireReports()
			r.quiet(back)
			r.enqueue(report("next"))
			r.expect(back, "next")
		}},
		{name: "a route that nobody serves is a problem if it takes every topic", run: func(r *storeRig[Tx]) {
			r.close(r.acquire(route("reports")))
			r.enqueue(message("k", "a"))
			lease := r.acquire()
			r.settle(lease, sent(r.expect(lease, "a")...)...)
			r.clean(atOnce)
			r.left("a")
			r.mustAdviseRemoval(true)
		}},
		{name: "a route that nobody serves keeps what it had in hand or parked", run: func(r *storeRig[Tx]) {
			r.enqueue(report("handled"), report("retrying"), message("k", "a"), report("in hand"))
			gone := r.acquireReports()
			got := r.expect(gone, "handled", "retrying", "in hand")
			r.settle(gone, sent(got[0])[0], retrying(got[1], time.Hour))
			r.close(gone)
			r.enqueue(message("k", "b"))
			lease := r.acquire()
			r.settle(lease, sent(r.take(lease, 5)...)...)
			r.clean(atOnce)
			r.left("retrying", "in hand")

			_, err := r.h.Admin.RemoveRoute(r.ctx, "reports", false, &admin.Entry{By: "conformance", Action: "remove", Route: "reports"})
			r.ok("remove the route", err)
			r.clean(atOnce)
			r.left()
		}},
		{name: "a route that nobody serves finds the unrouted messages of a new topic", run: func(r *storeRig[Tx]) {
			r.close(r.acquireReports())
			stray := message("k", "stray")
			stray.Topic = "audits"
			r.enqueue(message("k", "a"), stray, message("k", "b"))
			lease := r.acquire(topics("orders"))
			r.settle(lease, sent(r.expect(lease, "a", "b")...)...)
			r.clean(atOnce)
			r.left("stray")
			r.expect(r.acquireReports("audits"), "stray")
		}},
		{name: "a route that nobody serves gets what commits late", run: func(r *storeRig[Tx]) {
			if !r.h.ConcurrentWriters {
				return
			}
			late := r.begin()
			r.enqueueIn(late, message("k", "late order"), report("before"))
			handled := report("handled")
			handled.Key = "other" // or the late messages would get new numbers at their commit
			r.enqueue(handled)
			gone := r.acquireReports()
			r.settle(gone, sent(r.expect(gone, "handled")...)...)
			r.close(gone)
			r.enqueueIn(late, report("after"))
			r.enqueue(message("other", "a"))
			lease := r.acquire()
			r.settle(lease, sent(r.expect(lease, "handled", "a")...)...)
			r.clean(atOnce)
			r.left()

			r.commit(late)
			r.settle(lease, sent(r.expect(lease, "late order", "before", "after")...)...)
			r.clean(atOnce)
			r.left("before", "after")
			r.expect(r.acquireReports(), "before", "after")
		}},
		{name: "a route that nobody serves does not make each cleanup longer", run: func(r *storeRig[Tx]) {
			r.close(r.acquireReports())
			lease, cleaner := r.acquire(), r.second()
			sendAndClean := func(msgs ...outbox.Message) (calls int, deleted int64) {
				r.enqueue(msgs...)
				r.settle(lease, sent(r.take(lease, len(msgs))...)...)
				for more := true; more; calls++ {
					cleaned, err := cleaner.Clean(r.ctx, atOnce)
					r.ok("clean", err)
					more, deleted = cleaned.More, deleted+cleaned.Log
				}
				return calls, deleted
			}
			for _, kept := range []int{10, 1500} {
				var reports []outbox.Message
				for _, name := range numbered(kept) {
					reports = append(reports, report(name))
				}
				sendAndClean(reports...)
				// A look at the kept messages is due only now and then, so the fewest calls count.
				fewest := 1000
				for range 3 {
					calls, deleted := sendAndClean(message("k", "a"))
					if deleted != 1 {
						r.tb.Fatalf("beside %d kept messages, %d others were deleted, want 1", kept, deleted)
					}
					fewest = min(fewest, calls)
				}
				if fewest != 1 {
					r.tb.Fatalf("beside %d kept messages, deleting another took %d pages, want 1", kept, fewest)
				}
			}
		}},
	}
}
