package simulation

import (
	"cmp"
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func waits(s outbox.State) bool {
	return s == outbox.StatePending || s == outbox.StateRetrying || s == outbox.StateScheduled || s == outbox.StateBlocked
}

// progress checks that no message waits, except behind a failed one that holds its key.
func (c *checker) progress() {
	for route, name := range c.served() {
		held := map[string]bool{}
		for _, m := range c.past.messages {
			held[m.key] = held[m.key] || c.seen.listed[listing{name, m.id}].Holds && c.seen.config[route].Settings.OnFailure == relay.Hold
		}
		for _, m := range c.past.messages {
			if s := c.seen.listed[listing{name, m.id}]; waits(s.State) && !(s.State == outbox.StateBlocked && held[m.key]) {
				c.report(violation{rule: ruleStalled, route: route, message: m}, "is still %s at %v: %s", s.State, c.seen.to, s.Error)
			}
		}
	}
}

// noFailures checks that the operator has got rid of all failed messages.
func (c *checker) noFailures() {
	for route, name := range c.served() {
		for _, m := range c.past.messages {
			if c.seen.listed[listing{name, m.id}].State == outbox.StateFailed {
				c.report(violation{rule: ruleOperator, route: route, message: m}, "stays failed after a retry and a discard")
			}
		}
	}
}

// shares checks that the relays have divided all shards.
func (c *checker) shares() {
	for route, name := range c.served() {
		least, most, all := c.plan.Shards, 0, 0
		for _, s := range c.statsOf(name) {
			least, most, all = min(least, s.ShardsHeld), max(most, s.ShardsHeld), all+s.ShardsHeld
		}
		if all != c.plan.Shards || most-least > 1 && !c.plan.Minimal {
			c.report(violation{rule: ruleShares, route: route}, "the relays hold %d of %d shards, between %d and %d each", all, c.plan.Shards, least, most)
		}
	}
}

func (c *checker) statsOf(name string) (all []relay.RouteStats) {
	for _, replica := range c.seen.replicas {
		for _, s := range replica.Routes {
			if s.Name == name {
				all = append(all, s)
			}
		}
	}
	return all
}

const (
	// longestIdle is how long a healthy message may wait for a relay that has a free call.
	longestIdle = 4 * time.Second
	// recovery is how long a disturbance may go on delaying messages. A lease must expire, or a long call
	// end, and the relay's backoff must pass.
	recovery = 45 * time.Second
)

// idle checks that the first attempt of each message starts soon after its turn has come in its key.
func (c *checker) idle(route int, keys map[string][]*message) {
	excuses := map[string][]span{} // by topic
	for _, m := range c.past.messages {
		d := &m.on[route]
		if len(d.attempts) == 0 || len(d.actions) > 0 || !c.owed(route, m) {
			continue
		}
		a := d.attempts[0]
		wait := span{max(m.joins().to, c.past.routes[route].began), a.from}
		if wait.to-wait.from <= longestIdle {
			continue
		}
		if slices.ContainsFunc(keys[m.key], func(other *message) bool {
			return other.tx.from < wait.to && c.mayBeAbandoned(route, other, wait.to+c.grace())
		}) {
			continue // its key may wait for the grace period
		}
		wait.from = max(wait.from, keyFreeAt(route, m, keys[m.key]))
		if excuses[m.topic] == nil {
			excuses[m.topic] = c.excuses(route, m.topic)
		}
		if gap := longestGap(wait, excuses[m.topic], c.busy(route, a.by, wait)); gap.to-gap.from > longestIdle && !c.atLimit(route, gap) {
			c.report(violation{rule: ruleIdle, route: route, message: m, during: gap}, "waits from %v to %v, while %s has a free call", gap.from, gap.to, a.by.name)
		}
	}
}

// atLimit reports whether a route's backlog exceeded what the plan lets a relay set aside. That takes an
// explicit limit, or a store that can neither reload messages nor limit the parked ones.
func (c *checker) atLimit(route int, during span) bool {
	backlog, at := 0, during.from+longestIdle/2
	for _, m := range c.past.messages {
		if tried := m.on[route].attempts; m.joins().to <= at && len(tried) > 0 && tried[len(tried)-1].to >= at {
			backlog++
		}
	}
	limit := c.plan.Limits.ParkedPending
	return limit > 0 && backlog >= limit/len(c.plan.Routes) || c.plan.Minimal && backlog > c.plan.window()
}

// busy returns when the relay that had a waiting message had no free call. If the sender has taken a
// shard meanwhile, that may have been any relay.
func (c *checker) busy(route int, sender *lifetime, wait span) (all []span) {
	moved := slices.ContainsFunc(sender.acquired, wait.contains)
	for _, l := range c.past.relays {
		if l == sender || moved {
			all = append(all, l.busy[route]...)
		}
	}
	return all
}

// keyFreeAt returns when the other messages of its key stopped holding m up, or forever if the key is not healthy.
func keyFreeAt(route int, m *message, key []*message) (free time.Duration) {
	start := m.on[route].attempts[0].from
	for _, other := range key {
		d := &other.on[route]
		if other == m || other.tx.from > start {
			continue
		}
		sent := false
		for _, a := range d.attempts {
			if a.from <= start && a.replay == 0 {
				free, sent = max(free, a.to), a.answer == accepted
			}
		}
		tried := len(d.attempts) > 0 && d.attempts[0].from <= start
		if !sent && (tried || other.mayHaveExpired(start) || d.did(admin.Discard, always)) {
			return forever
		}
	}
	return free
}

// excuses returns the times in which guarantee 5 lets the messages of a topic wait.
func (c *checker) excuses(route int, topic string) []span {
	all := slices.Clone(c.past.disturbances)
	for of, outages := range c.past.routes[route].outages {
		if of == "" || of == topic || c.plan.Limits.ParkedPending > 0 {
			all = append(all, outages...)
		}
	}
	for _, l := range c.past.relays {
		if l.refused != unanswered || l.once || l.routes[route].Settings.Rate+l.routes[route].Settings.TotalRate > 0 {
			all = append(all, l.span)
		}
	}
	for _, m := range c.past.messages {
		for _, a := range m.on[route].attempts {
			if a.answer == throttled {
				all = append(all, a.span)
			}
		}
	}
	for i := range all {
		all[i].to += recovery
	}
	var longer []span
	for _, m := range c.past.messages {
		for _, a := range m.on[route].attempts {
			switch {
			case a.answer == crashed && c.faults(a.to) > 3: // the search for the cause doubles with each crash
				longer = append(longer, span{a.to, a.to + 3*recovery})
			case a.answer == hang && slices.ContainsFunc(all, a.overlaps): // a probe keeps the breaker open
				longer = append(longer, span{a.from, a.to + longestIdle})
			}
		}
	}
	return slices.Concat(all, longer, c.lowered(route))
}

// lowered returns when a handler may have run with less concurrency: during and after the long calls of a
// relay that has lost a lease under one.
func (c *checker) lowered(route int) (all []span) {
	if c.plan.Routes[route].Mode != handler {
		return nil
	}
	lease := c.scale(relay.DefaultLease)
	var long []*attempt
	lapsed := map[*lifetime]time.Duration{}
	for _, m := range c.past.messages {
		for i, r := range c.plan.Routes {
			for _, a := range m.on[i].attempts {
				if r.Mode != handler || a.to-a.from < lease/3 {
					continue
				}
				long = append(long, a)
				first, known := lapsed[a.by]
				afterFault := a.by.faultIn(span{a.from - lease, a.to})
				if afterFault && (!known || a.from < first) {
					lapsed[a.by] = a.from
				}
			}
		}
	}
	for _, a := range long {
		if first, known := lapsed[a.by]; known && a.from >= first {
			all = append(all, span{a.from, min(a.to, forever-3*lease) + 3*lease})
		}
	}
	return all
}

// longestGap returns the longest part of a span that no other covers.
func longestGap(in span, covers ...[]span) (longest span) {
	if in.from >= in.to {
		return longest
	}
	all := slices.DeleteFunc(slices.Concat(covers...), func(s span) bool { return !s.overlaps(in) })
	slices.SortFunc(all, func(a, b span) int { return cmp.Compare(a.from, b.from) })
	for _, s := range append(all, span{in.to, in.to}) {
		if s.from-in.from > longest.to-longest.from {
			longest = span{in.from, s.from}
		}
		in.from = max(in.from, s.to)
	}
	return longest
}
