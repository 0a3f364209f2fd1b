package simulation

import (
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/relay"
)

// patience is how long a run may go without progress. It covers the relay's longest backoff, 5 minutes.
const patience = 6 * time.Minute

// observation is what an operator sees.
type observation struct {
	span
	config   []route
	status   admin.Status
	listed   map[listing]admin.Standing
	replicas []relay.Stats
	backlogs []storage.Backlog // that the replicas have reported
}

// listing names a message on a route. The route is empty if none takes the message.
type listing struct {
	route string
	id    uuid.UUID
}

// observe reads Status, and then lists all messages.
func (w *world) observe() *observation {
	o := &observation{span: span{from: w.now()}, config: w.config(), listed: map[listing]admin.Standing{}}
	status, err := w.admin.Status(w.ctx, admin.StatusOptions{})
	w.ok("status", err)
	items, err := w.list(admin.Filter{States: append(slices.Clone(admin.States), admin.NoRoute)})
	w.operated("list", err)
	for _, item := range items {
		o.listed[listing{item.Route, item.ID}] = item.Standing
	}
	for _, r := range w.replicas {
		for _, running := range r.Load().relays {
			o.replicas = append(o.replicas, running.Stats())
		}
		w.locked(func() { o.backlogs = append(o.backlogs, r.Load().backlogs...) })
	}
	o.status, o.to = status, w.now()
	return o
}

// check applies rules to the history and an observation.
func (w *world) check(o *observation, rules func(*checker)) []violation {
	w.mu.Lock()
	defer w.mu.Unlock()
	c := &checker{past: &w.history, plan: w.plan, backend: w.backend, timed: w.timed, seen: o}
	rules(c)
	return c.violations
}

// settle waits until the rules hold. It records their violations once nothing new has arrived for too long.
func (w *world) settle(rules func(*checker), meanwhile func()) {
	began := w.now()
	for {
		meanwhile()
		w.observed = w.observe()
		violations := w.check(w.observed, rules)
		w.mu.Lock()
		began = max(began, w.acted) // a held key may need one action after another
		quiet := w.now() - max(began, w.progressed)
		done := len(violations) == 0 || quiet > patience || len(w.errors) > 0
		if done && quiet > patience {
			w.errors = append(w.errors, violations...)
		}
		w.mu.Unlock()
		if done {
			return
		}
		w.sleep(min(2*time.Second+(w.now()-began)/2, time.Minute))
	}
}

// audit checks rules now. Relays go on, and outcomes take a moment to commit, so it may need several tries.
func (w *world) audit(rules func(*checker)) {
	var violations []violation
	for range 5 {
		violations = w.check(w.observe(), rules)
		if len(violations) == 0 {
			return
		}
		time.Sleep(300 * time.Millisecond)
	}
	w.locked(func() { w.errors = append(w.errors, violations...) })
}

// auditStopped checks Status while no relay runs. Writers go on, so it may need several tries.
func (w *world) auditStopped() {
	w.operating.do(func() {
		for range 5 {
			before, o := w.observe(), w.observe()
			if o.status.Unknown == nil && maps.EqualFunc(before.listed, o.listed, func(a, b admin.Standing) bool { return a.State == b.State }) {
				violations := w.check(o, (*checker).truth)
				w.locked(func() { w.errors = append(w.errors, violations...) })
				return
			}
		}
	})
}
