package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/relay"
)

const (
	// mostTurns is how many turns one key or tenant may get while another waits: two rounds, and the rest of the
	// one that was under way.
	mostTurns = 3
	// readTime is how long a relay may take to set one window of a backlog aside, and to read on.
	readTime = time.Second
	// keySlots is the part of the window that each waiting key needs for keys to take turns. With more keys than
	// that, the backlog is a plain one: first in, first out.
	keySlots = 4
)

// turns checks that in these parts of a wait no other key or tenant got many turns. Each key of a plain backlog
// has only one, so such a backlog may go first.
//
// Guarantee 5: "The relay must first read past the backlog in front of a message".
func (t *timeline) turns(w wait, parts []span) {
	m, sender := w.call.message, w.call.by
	part := longest(parts)
	for _, at := range sender.acquired { // turns are per relay
		if part.contains(at) {
			part.from = at
		}
	}
	window := t.plan.window()
	if part.length() <= longestIdle || window < keySlots {
		return
	}
	check := func(s span) (string, int) { return t.mostServed(w, s) }
	if _, n := check(span{part.from + longestIdle, part.to}); n <= mostTurns {
		return
	}
	backlog := t.backlogAt(part.from)
	part.from += longestIdle + readTime*time.Duration(len(backlog)/window)
	if other, n := check(part); n > mostTurns && !t.atLimit(part) && !t.mayBeDoubted(w) {
		t.report(violation{rule: ruleTurns, route: t.route, message: m, during: part}, "waits from %v to %v, while %s gets %d turns", part.from, part.to, other, n)
	}
}

// mostServed returns the key or tenant that got the most turns in a part of a wait. A turn is a time at which first
// attempts start, so a batch counts once.
func (t *timeline) mostServed(w wait, part span) (name string, turns int) {
	m, sender := w.call.message, w.call.by
	own, destination := t.tenantOf(m, sender), t.destination(t.route, m)
	keys, tenants := tally{}, tally{}
	tenantBusyUntil := t.busyUntil(w, part.from)
	for _, a := range startedIn(t.calls(t.route), part) {
		if a.by != sender || t.destination(t.route, a.message) != destination {
			continue
		}
		tenant, first := t.tenantOf(a.message, sender), a.attempt == a.message.on[t.route].attempts[0]
		if tenant == own { // the next call goes to the tenant with the fewest running ones
			tenantBusyUntil = max(tenantBusyUntil, a.to)
			clear(tenants)
		}
		var other string
		var n int
		switch {
		case !first || len(a.message.on[t.route].actions) > 0 || a.replay != 0:
		case tenant != own && a.from > tenantBusyUntil:
			other, n = "tenant "+tenant, tenants.add(tenant, a.from)
		case tenant == own && a.message.key != "" && a.message.shard == m.shard: // shards take turns, too
			other, n = "key "+a.message.key, keys.add(a.message.key, a.from)
		}
		if n > turns && (n <= mostTurns || (tenant == own && t.keysTakeTurns(w)) || (tenant != own && t.tenantsTakeTurns(w))) {
			name, turns = other, n
		}
		if turns > mostTurns {
			break
		}
	}
	return name, turns
}

// busyUntil returns when the calls of a waiting message's tenant end that run at the given time.
func (t *timeline) busyUntil(w wait, at time.Duration) (until time.Duration) {
	sender := w.call.by
	for _, a := range startedIn(t.calls(t.route), span{at - t.scale(callTimeout), at}) {
		if a.by == sender && t.tenantOf(a.message, sender) == t.tenantOf(w.call.message, sender) {
			until = max(until, a.to)
		}
	}
	return until
}

// keysTakeTurns reports whether the route keeps key order, and its waiting keys are few enough to have a share each.
//
// Guarantee 5: "thousands of waiting keys or tenants, a message can wait for more than three rounds".
func (t *timeline) keysTakeTurns(w wait) bool {
	if w.call.by.routes[t.route].Settings.Order == relay.OrderNone {
		return false
	}
	keys := map[string]bool{}
	for _, m := range t.backlogAt(w.from) {
		keys[m.keyOrName()] = true
	}
	return len(keys) <= t.plan.window()/keySlots
}

// tenantsTakeTurns reports whether the memory has room for two messages of each waiting tenant. Parked
// and deferred messages come back only within their shard's part of it.
//
// Guarantee 5: "So with a low limits.in_flight_messages".
func (t *timeline) tenantsTakeTurns(w wait) bool {
	wasEvicted := w.call.wasParked || w.call.reloaded
	if wasEvicted && t.plan.window()/t.plan.Shards <= keySlots {
		return false
	}
	tenants := map[string]bool{}
	for _, m := range slices.Concat(t.backlogAt(w.from), t.backlogAt(w.to)) {
		tenants[m.tenant] = true
	}
	return 2*len(tenants) <= t.plan.window()
}

// mayBeDoubted reports whether a message has waited behind ambiguous refusals, so that newer ones may overtake it.
//
// Guarantee 5: "Newer messages may overtake those that waited behind a burst of ambiguous errors".
func (t *timeline) mayBeDoubted(w wait) bool {
	m := w.call.message
	return len(m.on[t.route].attempts) > 0 && m.on[t.route].attempts[0] != w.call.attempt ||
		slices.ContainsFunc(startedIn(t.calls(t.route), span{m.joins().from - t.scale(callTimeout), w.to}), func(a call) bool {
			return a.answer.ambiguous() && t.destination(t.route, a.message) == t.destination(t.route, m)
		})
}

// tally counts turns by name.
type tally map[string]struct {
	turns int
	last  time.Duration
}

func (t tally) add(name string, at time.Duration) int {
	count := t[name]
	if at != count.last {
		count.turns++
		count.last = at
	}
	t[name] = count
	return count.turns
}
