package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// unserved deploys without a route, and does not remove it. The others' cleanup must go on. Then another deploy
// brings the route back, and the usual rules check that it gets all its messages.
type unserved struct {
	Route  int
	For    time.Duration
	Change string // a key of changes, for the route that comes back; may be empty
}

func (u unserved) run(w *world) {
	w.deploying.do(func() {
		without, back := slices.Clone(w.config()), slices.Clone(w.config())
		without[u.Route].Off = true
		from := w.now()
		w.roll(without, w.replicas, time.Second)
		w.deployed.Store(&without)
		w.sleep(u.For)
		w.settle(func(c *checker) { c.keepsOnlyItsOwn(u.Route) }, func() {})
		if u.Change != "" {
			changes[u.Change](&back[u.Route])
		}
		w.locked(func() { w.handovers = append(w.handovers, span{from, w.now()}) }) // like a pause
		w.roll(back, w.replicas, time.Second)
		w.deployed.Store(&back)
		w.awaitRoute(back[u.Route].Settings.Name)
	})
}

// keepsOnlyItsOwn checks a route that nobody serves, in a plan without retention: what it has yet to send is stored and
// reported, and what only others have sent is deleted.
func (c *checker) keepsOnlyItsOwn(index int) {
	gone := c.plan.Routes[index]
	name, waiting := gone.Settings.Name, 0
	for _, m := range c.past.messages {
		if !m.committed() || m.tx.to >= c.seen.from {
			continue
		}
		if gone.takes(m.topic) {
			if state := c.seen.listed[listing{name, m.id}].State; isWaiting(state) {
				waiting++
			} else if !m.on[index].got(accepted, c.seen.to) {
				c.report(violation{rule: ruleOwed, route: index, message: m, state: state}, "does not wait for its route at %v", c.seen.to)
			}
			continue
		}
		for route, other := range c.served() {
			if c.seen.listed[listing{other, m.id}].State == outbox.StateSent {
				c.report(violation{rule: ruleCleanup, route: route, message: m}, "is still stored at %v, although route %d does not want it", c.seen.to, index)
			}
		}
	}
	fails := slices.ContainsFunc(c.seen.status.Findings(0), func(f admin.Finding) bool { return f.Bad && f.Route == name })
	switch {
	case waiting > 0 && !fails:
		c.report(violation{rule: ruleUnreported, route: index}, "Status reports no problem at %v, with %d waiting messages", c.seen.to, waiting)
	case waiting == 0 && fails:
		c.report(violation{rule: ruleFalseAlarm, route: index}, "Status reports a problem at %v, without a waiting message", c.seen.to)
	}
}

// besideUnserved returns a plan in which the route of the topic b is away, while these topics get messages.
func besideUnserved(change string, topics ...string) plan {
	return plan{
		Shards: 2, Relays: 2, Retention: relay.Retention{Sent: time.Nanosecond},
		Routes: []route{plain[0], {Settings: relay.Route{Name: "dropped", Topics: []string{"b"}}, Mode: handler}},
		Steps: []step{
			{Do: load{Name: "before", Topics: []string{"a", "b"}, Count: 6, Keys: 3}},
			{3 * time.Second, unserved{Route: 1, For: 15 * time.Second, Change: change}},
			{10 * time.Second, load{Name: "m", Topics: topics, Count: 30, Keys: 5, Over: 5 * time.Second}},
		},
	}
}

// memstore deletes nothing.
var unservedPlans = []directed{
	{name: "unserved-route-wants-nothing", on: onSQLite, plan: besideUnserved("Topics", "a")},
	{name: "unserved-route-returns-renamed", on: onSQLite, plan: besideUnserved("Continue", "a", "b")},
	{name: "unserved-route-keeps-its-own", on: []string{sqliteFakeTime.name, postgres.name}, plan: besideUnserved("", "a", "b")},
}
