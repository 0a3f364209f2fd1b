package conformance

import (
	"errors"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/outbox"
)

// join starts as a relay does whose route has this name and continues from. It returns the route's stored name.
func (r *storeRig[Tx]) join(name, from string) string {
	r.tb.Helper()
	names, err := routenames.Join(r.ctx, r.h.Store.Coverage(), []routenames.Configured{{Name: name, Continue: from}})
	r.ok("join", err)
	return names.Stored(name)
}

// hasRoutes checks the routes that operators see.
func (r *storeRig[Tx]) hasRoutes(want ...string) admin.Status {
	r.tb.Helper()
	layout, err := r.admin().Layout(r.ctx)
	r.ok("layout", err)
	status, err := r.admin().Status(r.ctx, admin.StatusOptions{})
	r.ok("status", err)
	var got []string
	for _, route := range status.Routes {
		got = append(got, route.Name)
	}
	if !slices.Equal(got, want) || !slices.Equal(layout.Routes, want) {
		r.tb.Fatalf("the status has the routes %q and the layout %q, want %q", got, layout.Routes, want)
	}
	return status
}

func adminNameTests[Tx any]() []storeTest[Tx] {
	return []storeTest[Tx]{
		{name: "operators see the current name, and may use each", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("k", "a", "b")...)
			lease := r.acquire()
			got := r.take(lease, 2)
			r.settle(lease, retrying(got[0], time.Hour), blocked(got[1])[0])
			for _, rename := range [][2]string{{"second", "route"}, {"third", "second"}, {"second", "route"}, {"route", ""}} {
				if stored := r.join(rename[0], rename[1]); stored != "route" {
					r.tb.Fatalf("%q leads to %q", rename, stored)
				}
			}
			if status := r.hasRoutes("third"); !slices.Equal(status.Routes[0].EarlierNames, []string{"second", "route"}) {
				r.tb.Errorf("the earlier names are %q", status.Routes[0].EarlierNames)
			}
			for _, name := range []string{"", "route", "second", "third"} {
				if items := r.lists(admin.Filter{Route: name}, "a", "b"); items[0].Route != "third" {
					r.tb.Errorf("under %q, the list has the route %q", name, items[0].Route)
				}
				keys, err := r.admin().BlockedKeys(r.ctx, admin.KeyQuery{Route: name})
				if err != nil || len(keys.Keys) != 1 || keys.Keys[0].Route != "third" || keys.Keys[0].Head == nil {
					r.tb.Errorf("under %q, the blocked keys are %+v, %v", name, keys, err)
				}
			}
			filter := admin.Filter{Route: "second", States: []outbox.State{outbox.StateRetrying}}
			result, err := r.admin().Act(r.ctx, admin.Request{Action: admin.Retry, Filter: filter, By: "ann"})
			if err != nil || result.Counts.Routes["third"] != 1 {
				r.tb.Errorf("the retry: %+v, %v", result, err)
			}
			r.expect(lease, "a")

			_, err = r.admin().Pause(r.ctx, "second", "ann", "")
			r.ok("pause", err)
			if roster := r.roster(r.h.Store, "one"); !slices.Equal(roster.Paused, []string{"route"}) || !r.hasRoutes("third").Routes[0].Paused {
				r.tb.Errorf("relays see %q paused", roster.Paused)
			}
			r.join("route", "third")
			r.hasRoutes("route")
		}},
		{name: "removing an earlier name only frees it", run: func(r *storeRig[Tx]) {
			r.enqueue(messages("k", "a")...)
			lease := r.acquire()
			r.settle(lease, failed(r.take(lease, 1)[0]))
			r.join("new", "route")
			r.look(r.h.Store, storage.Member{Owner: "one", Routes: []string{"route"}}, longTTL)
			if _, err := r.admin().RemoveRoute(r.ctx, "route", false, "ann", ""); !errors.Is(err, admin.ErrServed) {
				r.tb.Errorf("while a relay uses the name: %v", err)
			}
			r.ok("report", r.h.Store.Report(r.ctx, "one", storage.Report{Traffic: []storage.RouteReport{{Route: "route", Alias: "new"}}}))
			removed, err := r.admin().RemoveRoute(r.ctx, "route", false, "ann", "")
			if err != nil || removed != (admin.Removed{FreedFrom: "new"}) {
				r.tb.Fatalf("removed %+v, %v", removed, err)
			}
			if _, err := r.admin().RemoveRoute(r.ctx, "route", true, "ann", ""); !errors.Is(err, admin.ErrNoRoute) {
				r.tb.Errorf("a second time: %v", err)
			}

			unrelated := r.acquire(route(r.join("route", "")))
			r.settle(unrelated, sent(r.expect(unrelated, "a")...)...)
			if stored := r.join("new", "route"); stored != "route" {
				r.tb.Errorf("the renamed route is now stored as %q", stored)
			}
			r.hasRoutes("new", "route")
			failures := []outbox.State{outbox.StateFailed}
			r.lists(admin.Filter{Route: "route", States: failures})
			r.lists(admin.Filter{Route: "new", States: failures}, "a")

			r.leave(r.h.Store, "one")
			if removed, err = r.admin().RemoveRoute(r.ctx, "new", true, "ann", ""); err != nil || removed.Parked != 1 {
				r.tb.Errorf("removed %+v, %v", removed, err)
			}
			r.hasRoutes("route")
			entries, err := r.admin().Audit(r.ctx, 0, 10)
			if err != nil || len(entries) != 2 || entries[0].Route != "new" || entries[1].Route != "route" {
				r.tb.Errorf("the audit has %+v, %v", entries, err)
			}
		}},
	}
}
