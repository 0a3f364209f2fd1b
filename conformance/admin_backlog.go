package conformance

import (
	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/outbox"
)

// everySixth returns n messages. A sixth of them has the topic "own.x", and the others "other".
func everySixth(n int) []outbox.Message {
	all := make([]outbox.Message, n)
	for i := range all {
		if all[i].Topic = "other"; i%6 == 0 {
			all[i].Topic = "own.x"
		}
	}
	return all
}

func adminBacklogTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "only the route's own messages are pending", shards: 2, run: func(r *storeRig[Tx]) {
			for n := range 2 {
				r.close(r.acquire(shard(n), topics("own.*")))
				r.close(r.acquire(shard(n), route("all")))
			}
			undone := r.begin()
			r.enqueueIn(undone, everySixth(12)...)
			r.rollback(undone)
			r.enqueue(everySixth(120)...)
			for name, want := range map[string]int64{"route": 20, "all": 120} {
				if s := r.routeStatus(name); s.Pending != want || s.PendingEstimated != 0 {
					r.tb.Errorf("want exactly %d pending: %+v", want, s)
				}
			}
			removed, err := r.admin().RemoveRoute(r.ctx, "route", false, "anna", "")
			if r.ok("remove", err); removed.Pending != 20 {
				r.tb.Errorf("removed %+v", removed)
			}
		}},
		{name: "a large backlog is right within a tenth", run: func(r *storeRig[Tx]) {
			r.close(r.acquire(topics("own.*")))
			for range 11 {
				r.enqueue(everySixth(3000)...)
			}
			if s := r.routeStatus("route"); s.Pending < 4950 || s.Pending > 6050 || s.Pending != 5500 && s.PendingEstimated == 0 {
				r.tb.Errorf("want about 5500 pending: %+v", s)
			}
		}},
		{name: "more was put back than is counted", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("", "a", "b", "c")...)
			lease := r.acquire()
			got := r.take(lease, 3)
			r.settle(lease, pending(got[0], longTTL), pending(got[1], longTTL), pending(got[2], longTTL))
			few, err := r.admin().Status(r.ctx, admin.StatusOptions{CountUpTo: 2})
			if r.ok("status", err); few.Routes[0].Pending != 2 || !few.Routes[0].PendingAtLeast || r.routeStatus("route").PendingAtLeast {
				r.tb.Errorf("counting up to two: %+v", few.Routes[0])
			}
		}},
	}
}
