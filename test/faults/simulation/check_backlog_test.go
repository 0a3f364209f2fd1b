package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

// lookEvery is how often an operator looks at the backlog. Trends need 2 seconds.
const lookEvery = 3 * time.Second

// backlogChange is what two successive looks have shown of a route.
type backlogChange struct {
	span
	before, after int64
	catchingUp    bool
}

// departure is a settle that has taken messages out of a route's backlog.
type departure struct {
	span
	sent, unsent int64
}

// watchBacklog looks at Status while the plan's events run, and closes the channel at the end.
func (w *world) watchBacklog() <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		var earlier admin.Status
		var earlierAt time.Duration
		for ; w.fakeTime && w.events.Load() > 0; time.Sleep(lookEvery) {
			w.watchMemory()
			at := w.now()
			status, err := w.admin.Status(w.ctx, admin.StatusOptions{})
			if !w.ok("status", err) {
				return
			}
			status.SetTrends(&earlier)
			w.noteBacklogs(&earlier, &status, span{earlierAt, w.now()})
			earlier, earlierAt = status, at
		}
	}()
	return done
}

func (w *world) noteBacklogs(earlier, later *admin.Status, during span) {
	config := w.config()
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, r := range config {
		before, after := earlier.Route(r.Settings.Name), later.Route(r.Settings.Name)
		if before != nil && after != nil && during.from >= w.routes[i].began {
			w.routes[i].backlog = append(w.routes[i].backlog, backlogChange{during, before.Backlog, after.Backlog, after.Trend.Left() > 0})
		}
	}
}

// noteDeparture records the outcomes of a settle that began at the given time.
func (l *lease) noteDeparture(began time.Duration, outcomes []storage.Outcome) {
	w := l.store.p.w
	d := departure{span: span{began, w.now()}}
	for _, o := range outcomes {
		switch o.State {
		case outbox.StateSent:
			d.sent++
		case outbox.StateFailed, outbox.StateExpired, outbox.StateScheduled: // until it was read, it counted as due
			d.unsent++
		}
	}
	if d.sent+d.unsent > 0 {
		w.locked(func() { w.routes[l.route].departures = append(w.routes[l.route].departures, d) })
	}
}

// backlog checks that the reported backlog shrinks by no more than what has left it, and that the route catches up
// only while it sends. A route whose topics change counts other messages afterwards.
func (c *checker) backlog(route int) {
	r := c.past.routes[route]
	topicsChange := slices.ContainsFunc(c.past.messages, func(m *message) bool { return c.topicChanged(route, m.topic) })
	if topicsChange || r.retired {
		return
	}
	for _, change := range r.backlog {
		if change.after >= change.before && !change.catchingUp {
			continue
		}
		sent, unsent := c.departures(route, span{change.from - clockGrain, change.to + clockGrain})
		v := violation{rule: ruleBacklog, route: route}
		if change.before-change.after > sent+unsent {
			c.report(v, "the backlog shrinks from %d at %v to %d at %v, but %d messages were sent, and %d ended otherwise",
				change.before, change.from, change.after, change.to, sent, unsent)
		}
		if change.catchingUp && sent == 0 {
			c.report(v, "the route is catching up from %v to %v, but has sent nothing", change.from, change.to)
		}
	}
}

// departures counts the messages that may have left the route's backlog in the given time.
func (c *checker) departures(route int, during span) (sent, unsent int64) {
	for _, d := range c.past.routes[route].departures {
		if d.overlaps(during) {
			sent, unsent = sent+d.sent, unsent+d.unsent
		}
	}
	for _, m := range c.past.messages {
		erased := m.erased != nil && m.erased.overlaps(during)
		if erased || m.on[route].did(admin.Discard, during) {
			unsent++
		}
	}
	return sent, unsent
}
