package simulation

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/defaults"
	"github.com/postrider/postrider/outbox"
)

// truth compares what an operator sees with the history. It checks the listed state of each message first,
// and then Status against its own counts of these states.
func (c *checker) truth() {
	for route, name := range c.served() {
		counts := map[outbox.State]int64{}
		for _, m := range c.past.messages {
			s := c.seen.listed[listing{name, m.id}]
			counts[s.State]++
			if m.tx.to < c.seen.from {
				c.state(route, m, s)
				c.kept(route, m)
			}
		}
		c.counts(route, name, counts)
	}
	c.unrouted()
}

// state checks one message on one route. The state is empty if the route does not list the message.
func (c *checker) state(route int, m *message, s admin.Standing) {
	d, now := &m.on[route], c.seen.to
	possible := m.committed()
	switch s.State {
	case "":
		c.absent(route, m)
		return
	case admin.Unknown:
		possible = false // only released relays leave no record
	case admin.Skipped:
		if possible = !d.recorded(); !d.got(accepted, now) {
			c.passedOver(route, m)
		}
	case outbox.StateSent:
		possible = d.got(accepted, now)
		c.replayed(route, m)
	case outbox.StateFailed:
		possible = c.mayHaveFailed(route, m, now) || c.mayBeAbandoned(route, m, now)
		if c.plan.Routes[route].Mode == handler && strings.Contains(s.Error, "crashed while") && len(d.actions) == 0 {
			possible = possible && !d.got(accepted, now) // its inbox has it
		}
	case outbox.StateExpired:
		possible = c.mayEndExpired(route, m, now)
	case outbox.StateDiscarded:
		possible = d.did(admin.Discard, always) || m.mayBeErased(now) || c.mayInheritDiscard(route, m)
	case outbox.StateScheduled:
		possible = m.notBefore > 0 || d.did(admin.Replay, always)
	}
	if !possible || s.Attempts > c.mostAttempts(route, m, now) {
		c.report(violation{rule: ruleState, route: route, message: m, state: s.State}, "is listed at %v as %s after %d attempts: %s", now, s.State, s.Attempts, s.Error)
	}
}

// kept checks that a message which the route has yet to send is listed: on the route, or as unrouted. Retention
// deletes what is neither, once another route has sent it.
func (c *checker) kept(route int, m *message) {
	if !c.owed(route, m) || m.on[route].got(accepted, c.seen.to) || c.mayHaveEndedUnsent(route, m) || m.discarded() {
		return
	}
	state := c.seen.listed[listing{c.seen.config[route].Settings.Name, m.id}].State
	onRoute := isWaiting(state) || state == outbox.StateFailed
	unrouted := c.seen.listed[listing{"", m.id}].State == admin.NoRoute
	if !onRoute && !unrouted {
		c.report(violation{rule: ruleOwed, route: route, message: m, state: state}, "is unsent at %v, and deleted or free to be deleted", c.seen.to)
	}
}

// replayed checks a message that the store is done with: its last replay must have arrived.
func (c *checker) replayed(route int, m *message) {
	d := &m.on[route]
	for _, replay := range d.actions {
		arrived := func(a *attempt) bool {
			return (a.replay != 0 || c.topicChanged(route, m.topic)) && a.answer == accepted && a.from >= replay.from
		}
		if replay.kind == admin.Replay && !slices.ContainsFunc(d.attempts, arrived) && !c.mayHaveEndedUnsent(route, m) {
			c.report(violation{rule: ruleReplay, route: route, message: m}, "was replayed at %v, but not sent", replay.from)
		}
	}
}

// mayHaveEndedUnsent reports whether the message may have ended unsent, in a state that retention deletes.
//
// Guarantee 1: "messages that fail or expire".
func (c *checker) mayHaveEndedUnsent(route int, m *message) bool {
	return c.mayBeDropped(route, m, c.seen.to) || c.plan.Retention.Failed > 0 && c.mayHaveFailed(route, m, c.seen.to)
}

// absent checks a message that the route does not list.
//
// Guarantee 9: "the retention can end slightly early".
func (c *checker) absent(route int, m *message) {
	keep := c.scale(cmp.Or(c.plan.Retention.Sent, defaults.RetentionSent))
	c.replayed(route, m)
	switch first := m.on[route].first; {
	case !c.owed(route, m):
	case !m.on[route].got(accepted, c.seen.to) && (!c.mayHaveEndedUnsent(route, m) || c.seen.listed[listing{"", m.id}].State == admin.NoRoute):
		c.passedOver(route, m)
	case keep < 0 || m.tx.from+keep > c.seen.to+clockGrain:
		c.report(violation{rule: ruleRetention, route: route, message: m}, "is gone at %v", c.seen.to)
	case c.timed && keep >= time.Second && first != nil && first.answer == accepted && len(first.by.faults) == 0 && first.from+keep-max(keep/10, time.Second) > c.seen.to+c.slack():
		c.report(violation{rule: ruleRetention, route: route, message: m}, "was sent at %v, and is gone at %v", first.from, c.seen.to)
	}
}

func (c *checker) counts(route int, name string, counts map[outbox.State]int64) {
	status := cmp.Or(c.seen.status.Route(name), &admin.RouteStatus{})
	for _, state := range admin.States {
		n, _ := status.Count(state)
		if state == outbox.StatePending {
			n = status.Pending
		}
		if n != counts[state] && state != outbox.StateSent && state != admin.Skipped {
			c.report(violation{rule: ruleCount, route: route, state: state}, "Status counts %d %s messages at %v, but there are %d", n, state, c.seen.to, counts[state])
		}
	}
	stranded := counts[outbox.StateFailed] + counts[outbox.StatePending] + counts[outbox.StateRetrying] + counts[outbox.StateBlocked]
	// If nothing changes, they must be a problem a little later.
	later := c.seen.status
	later.At = later.At.Add(admin.DefaultMaxAge + time.Second)
	if stranded > 0 && !slices.ContainsFunc(later.Findings(0), func(f admin.Finding) bool { return f.Bad && f.Route == name }) {
		c.report(violation{rule: ruleUnreported, route: route}, "Status reports no problem at %v, with these messages: %v", c.seen.to, counts)
	}
}

// noFalseAlarms checks that only failed and unrouted messages are problems, and that each relay is ready.
func (c *checker) noFalseAlarms() {
	for _, f := range c.seen.status.Findings(0) {
		isAboutFailed := f.Kind == admin.KindFailed || (f.Kind == admin.KindNoFunction && c.listsFailureWithoutFunction(f.Route))
		if f.Bad && !isAboutFailed && f.Kind != admin.KindUnrouted {
			c.report(violation{rule: ruleFalseAlarm, route: c.routeNamed(f.Route)}, "Status reports at %v: %s: %s: %s", c.seen.to, f.Route, f.Kind, f.Text)
		}
	}
	for route, name := range c.served() {
		for _, s := range c.statsOf(name) {
			if s.Unfit != "" || s.Stuck || s.Yielded || s.Stalled != "" {
				c.report(violation{rule: ruleFalseAlarm, route: route}, "a relay is not ready at %v: %s", c.seen.to, cmp.Or(s.Unfit, s.Stalled, s.LastError))
			}
		}
	}
}

// routeNamed returns the index of the route that has or had the name, or 0.
func (c *checker) routeNamed(name string) int {
	for i := range c.plan.Routes {
		if c.anyRelay(i, always, func(r route) bool { return r.Settings.Name == name }) {
			return i
		}
	}
	return 0
}
