package simulation

import (
	"errors"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/erasure"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// act retries, releases, discards or replays a part of the messages that the action accepts.
type act struct {
	Route   int
	Action  admin.Action
	Percent int
}

func (a act) run(w *world) {
	w.act(a.Route, a.Action, a.Action.Takes(), func(m *message) bool {
		return w.random("operator", a.Action, m.name, len(m.on[a.Route].actions)).IntN(100) < a.Percent
	})
}

// actOnLoads applies an action to the messages of some loads, on the first route.
type actOnLoads struct {
	Action admin.Action
	Loads  []string
}

func (a actOnLoads) run(w *world) {
	w.act(0, a.Action, a.Action.Takes(), func(m *message) bool { return slices.Contains(a.Loads, m.load) })
}

// discardUnrouted discards the unrouted messages of a key.
type discardUnrouted struct{ Key string }

func (d discardUnrouted) run(w *world) {
	filter := admin.Filter{Key: &d.Key, States: []outbox.State{admin.NoRoute}}
	w.operating.do(func() {
		from := w.now()
		_, err := w.admin.Act(w.ctx, admin.Request{Action: admin.Discard, Filter: filter, Each: func(t admin.Touched) {
			if t.Changed {
				w.locked(func() {
					w.byID[t.ID].unroutedDiscard = &span{from, w.now()}
					w.logf("operator: discard the unrouted %s", w.byID[t.ID])
				})
			}
		}})
		w.operated("discard", err)
	})
}

// act applies an action to chosen messages.
func (w *world) act(route int, kind admin.Action, states []outbox.State, chosen func(*message) bool) {
	filter := admin.Filter{Route: w.config()[route].Settings.Name}
	w.operating.do(func() {
		time.Sleep(time.Nanosecond) // the checker tells commands apart by their time
		items, err := w.list(admin.Filter{Route: filter.Route, States: states})
		w.locked(func() {
			for _, item := range items {
				if m := w.byID[item.ID]; m != nil && chosen(m) { // a row without its message has no ID
					filter.Places = append(filter.Places, item.Place)
				}
			}
		})
		if from := w.now(); err == nil && len(filter.Places) > 0 {
			var awaited []*action // they have taken effect only when Act returns
			_, err = w.admin.Act(w.ctx, admin.Request{Action: kind, Filter: filter, Each: func(t admin.Touched) {
				if !t.Changed {
					return
				}
				w.locked(func() {
					m := w.byID[t.ID]
					if !m.on[route].did(kind, always) {
						w.acted = w.now()
					}
					done := &action{span{from, w.now()}, kind, t.State, t.Holds}
					if t.State == outbox.StatePending && t.ChangedAt.IsZero() {
						awaited = append(awaited, done)
					}
					if kind == admin.Discard && t.State == admin.NoRoute {
						m.unroutedDiscard = &done.span
					}
					m.on[route].actions = append(m.on[route].actions, done)
					w.logf("operator: %s %s on %s, which was %s", kind, m, t.Route, t.State)
				})
			}})
			w.locked(func() {
				for _, a := range awaited {
					a.to = w.now()
				}
			})
		}
		w.operated(string(kind), err)
	})
}

// operated is like ok, but a deploy or retention may have removed what the operator has named.
func (w *world) operated(what string, err error) bool {
	return !errors.Is(err, admin.ErrNoRoute) && !errors.Is(err, admin.ErrNotFound) && w.ok(what, err)
}

func (w *world) list(filter admin.Filter) (items []admin.Item, err error) {
	for query := (admin.Query{Filter: filter, Limit: admin.MaxLimit}); ; {
		page, err := w.admin.List(w.ctx, query)
		if items, query.After = append(items, page.Messages...), page.Next; err != nil || page.Next == nil {
			return items, err
		}
	}
}

// pause pauses a route, and resumes it.
type pause struct {
	Route int
	For   time.Duration
}

func (p pause) run(w *world) {
	name := w.config()[p.Route].Settings.Name
	changed, err := w.admin.Pause(w.ctx, name, "operator", "")
	if !w.operated("pause", err) || !changed {
		return
	}
	w.locked(func() {
		r := w.routes[p.Route]
		r.pauses = append(r.pauses, span{w.now(), w.now() + w.scale(p.For)})
		w.handOver(w.scale(p.For))
	})
	w.sleep(p.For)
	_, err = w.admin.Resume(w.ctx, name, "operator", "")
	w.operated("resume", err)
}

// erase erases the messages of a key, if the store can.
type erase struct{ Key string }

func (e erase) run(w *world) {
	store, ok := w.db.admin.(contract.Erasable[erasure.Store])
	if !ok {
		return
	}
	w.operating.do(func() {
		var selection erasure.Selection
		during := &span{w.now(), forever}
		w.locked(func() {
			for _, m := range w.messages {
				if m.key == e.Key && m.committed() && m.erased == nil {
					m.erased, selection.IDs = during, append(selection.IDs, m.id)
				}
			}
		})
		if len(selection.IDs) == 0 {
			return
		}
		found, err := erasure.NewPlan(w.ctx, store.Eraser(), selection, w.plan.Shards)
		if err == nil {
			_, err = found.Run(w.ctx, erasure.Options{By: "operator", Progress: w.logf})
		}
		w.ok("erase", err)
		w.locked(func() { during.to = w.now() })
	})
}

// removeRoute removes a route once the leases of its last relays have ended.
func (w *world) removeRoute(route int) {
	w.locked(func() { w.routes[route].retired = true })
	w.await("the route can be removed", func() bool {
		_, err := w.admin.RemoveRoute(w.ctx, w.config()[route].Settings.Name, false, "operator", "")
		if errors.Is(err, admin.ErrServed) {
			return false
		}
		w.operated("remove a route", err)
		return true
	})
}

// awaitRoute waits until a route has its positions.
func (w *world) awaitRoute(name string) {
	w.await("route "+name+" has begun", func() bool {
		status, err := w.admin.Status(w.ctx, admin.StatusOptions{RoutesOnly: true})
		return err == nil && slices.ContainsFunc(status.Routes, func(r admin.RouteStatus) bool { return r.Name == name && len(r.Shards) == w.plan.Shards })
	})
}

// resolveFailures retries each failed message, or discards it if an operator has touched it before.
func (w *world) resolveFailures() {
	failed := []outbox.State{outbox.StateFailed}
	for i := range w.plan.Routes {
		w.act(i, admin.Discard, failed, func(m *message) bool { return len(m.on[i].actions) > 0 })
		w.act(i, admin.Retry, failed, func(*message) bool { return true })
	}
}
