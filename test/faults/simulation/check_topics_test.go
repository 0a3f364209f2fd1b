package simulation

import (
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// grace is how long a topic is owed after its last relay has gone, at least.
func (c *checker) grace() time.Duration { return c.scale(4 * c.plan.lease()) }

// mayBeAbandoned reports whether the route may have passed the message over, or failed it, for want of a
// relay that takes its topic.
//
// Guarantee 1: "A message that no route takes stays stored, and is reported".
func (c *checker) mayBeAbandoned(route int, m *message, by time.Duration) bool {
	if !c.topicChanged(route, m.topic) {
		return false
	}
	taken := c.taken(route, m.topic)
	gap := longestGap(span{m.tx.from, by}, taken)
	return !c.owed(route, m) || !slices.ContainsFunc(taken, func(s span) bool { return s.contains(m.tx.from) }) || gap.to-gap.from >= c.grace()-time.Second
}

// taken returns when relays certainly served the route with the topic.
func (c *checker) taken(route int, topic string) (all []span) {
	for _, l := range c.past.relays {
		if healthy := l.serving; l.routes[route].takes(topic) {
			for _, f := range l.faults {
				if f.to > f.from {
					healthy.to = min(healthy.to, f.from)
				}
			}
			all = append(all, healthy)
		}
	}
	return all
}

func holdsKeys(r route) bool { return r.Settings.OnFailure != relay.Release }

// mayBeRemoved reports whether, at some moment, no live relay had the topic, the latest one lacked it, and
// the route did not hold its keys.
//
// Guarantee 4: "the messages of a topic that you remove from the route".
func (c *checker) mayBeRemoved(index int, topic string, during span) bool {
	if !c.anyRelay(index, during, func(r route) bool { return !r.takes(topic) && !holdsKeys(r) }) {
		return false
	}
	taken := c.taken(index, topic)
	for i := range taken { // of two relays that start at the same moment, either may come first
		taken[i].from += clockGrain
	}
	for _, l := range c.past.relays {
		if l.routes[index].Off || l.routes[index].takes(topic) {
			continue
		}
		// A relay acts on a change with its next look, and after a fault only when that is over.
		latest := span{max(l.from, during.from-actionDelay), during.to}
		for _, other := range c.past.relays {
			if other.routes[index].takes(topic) && other.from > l.serving.from && len(other.faults)+len(l.faults) == 0 {
				latest.to = min(latest.to, other.serving.from)
			}
		}
		if gap := longestGap(latest, taken); gap.to > gap.from {
			return true
		}
	}
	return false
}

// mustBeRemoved reports whether the topic is removed for all of the time. The relays of a route that is
// added meanwhile need not agree on the latest subscription.
func (c *checker) mustBeRemoved(index int, topic string, during span) bool {
	if c.anyRelay(index, during, holdsKeys) || c.plan.Routes[index].Off {
		return false
	}
	var gone, lastStart time.Duration // of the relays with the topic
	for _, l := range c.past.relays {
		if !l.routes[index].takes(topic) || l.from > during.to {
			continue
		}
		gone, lastStart = max(gone, l.to), max(lastStart, l.serving.from)
		if len(l.faults) > 0 { // it may stay on the roster
			gone = max(gone, l.to+c.scale(c.plan.lease()))
		}
	}
	return gone <= during.from && slices.ContainsFunc(c.past.relays, func(l *lifetime) bool {
		return !l.routes[index].Off && l.from > lastStart && l.serving.from <= during.from
	})
}

// mayBlockForTopic reports whether the message's key may wait for the end of a grace period. The start
// of the wait does not count, because the topic's last relay may have gone only then.
//
// Guarantee 4: "can overtake them after the grace period".
func (c *checker) mayBlockForTopic(route int, m *message, wait span) bool {
	later := span{min(wait.from+c.scale(c.plan.lease()), wait.to), wait.to}
	return m.tx.from < wait.to && c.mayBeAbandoned(route, m, wait.to+c.grace()) && !c.mustBeRemoved(route, m.topic, later)
}

// mayOvertakeForTopic has the exceptions of guarantee 4 for a change of topics. A rollback keeps the order
// within a topic, and only an operator brings back what was abandoned.
//
// Guarantee 4: "Other topics can overtake them".
// Guarantee 4: "messages that were enqueued before the route got their topic".
func (c *checker) mayOvertakeForTopic(index int, later, m *message, at time.Duration) bool {
	d := &m.on[index]
	switch {
	case (d.first == nil || len(d.actions) > 0) && c.mayBeAbandoned(index, m, at):
		return true
	case len(later.on[index].actions) > 0 && c.mayBeAbandoned(index, later, at):
		return true
	}
	hadTopic := c.owed(index, m) || slices.ContainsFunc(c.past.relays, func(l *lifetime) bool {
		return l.routes[index].takes(m.topic) && l.serving.from < m.tx.from
	})
	isEarly := !hadTopic && c.anyRelay(index, span{m.tx.from, at}, func(r route) bool { return !r.takes(m.topic) })
	return later.topic != m.topic && (isEarly || c.mayBeRemoved(index, m.topic, span{m.tx.from, at}))
}

// fates checks the first route's dropped messages against what the second has sent. A plan has both kinds.
func (c *checker) fates(sent, unsent []admin.Item) {
	for _, item := range slices.Concat(sent, unsent) {
		m := c.past.byID[item.ID]
		if arrived := m.on[1].first != nil; arrived != (item.Dropped == admin.FateSent) {
			c.report(violation{rule: ruleState, message: m}, "is listed as %s, but has arrived on another route: %t", item.Dropped, arrived)
		}
	}
	status := c.seen.status.Route(c.seen.config[0].Settings.Name)
	failed, _ := status.Count(outbox.StateFailed)
	d := status.Dropped
	if d == nil || d.Sent == 0 || d.Unsent == 0 || d.Sent != int64(len(sent)) || d.Skipped != int64(len(unsent)) || d.Sent+d.Unsent != failed {
		c.report(violation{rule: ruleCount, state: outbox.StateFailed}, "Status divides %d failed messages into %+v, but %d are sent and %d unsent", failed, d, len(sent), len(unsent))
	}
}

// discarded reports whether an operator has discarded the message on some route. For an unrouted message,
// that holds on all.
func (m *message) discarded() bool {
	return m.unroutedDiscard != nil || slices.ContainsFunc(m.on, func(d delivery) bool { return d.did(admin.Discard, always) })
}

// mustInheritDiscard reports whether the message was discarded as unrouted before any relay of the route took its topic.
// It does not tell if one route may have owed the message, and another taken it.
func (c *checker) mustInheritDiscard(index int, m *message) bool {
	if m.unroutedDiscard == nil || c.tookBeforeDiscard(index, m) {
		return false
	}
	routes := 0
	for i := range c.past.routes {
		if c.tookBeforeDiscard(i, m) {
			routes++
		}
	}
	return routes < 2
}

func (c *checker) tookBeforeDiscard(index int, m *message) bool {
	return c.anyRelay(index, span{0, m.unroutedDiscard.to}, func(r route) bool { return r.takes(m.topic) })
}

// sentBeforeDiscard reports whether the store knew that some route had sent the message.
func (c *checker) sentBeforeDiscard(m *message) bool {
	for i, r := range c.past.routes {
		d := &m.on[i]
		if d.recorded() && d.first != nil && d.first.to < m.unroutedDiscard.from && !r.retired && !c.mayKeepPrinted(i) && !c.topicChanged(i, m.topic) {
			return true
		}
	}
	return false
}

// mayInheritDiscard reports whether the route may have gained the message's topic after such a discard. If
// another route had sent the message, the discard holds only for routes that owed it.
//
// Guarantee 1: "your own choices: a discard".
func (c *checker) mayInheritDiscard(index int, m *message) bool {
	if m.unroutedDiscard == nil || c.sentBeforeDiscard(m) && !c.tookBeforeDiscard(index, m) {
		return false
	}
	r := c.past.routes[index]
	return c.topicChanged(index, m.topic) || r.began >= m.unroutedDiscard.from
}

// passedOver checks a message that the route has not sent, and will not send by itself.
func (c *checker) passedOver(route int, m *message) {
	reported := c.seen.listed[listing{"", m.id}].State == admin.NoRoute || m.discarded()
	if c.owed(route, m) && !c.mayHaveEndedUnsent(route, m) && !(reported && c.mayBeAbandoned(route, m, c.seen.to)) {
		c.report(violation{rule: ruleLost, route: route, message: m}, "is not sent at %v; reported as unrouted: %t", c.seen.to, reported)
	}
}

// unrouted checks that a message without an outcome on any route stays, and that Status counts exactly these.
func (c *checker) unrouted() {
	counts := map[string]int64{}
	for _, m := range c.past.messages {
		s := c.seen.listed[listing{"", m.id}]
		listed := s.State == admin.NoRoute && s.Error == ""
		if listed && !c.printedOnPurpose(m.topic) {
			counts[m.topic]++
		}
		switch {
		case listed && c.delivered(m):
			c.report(violation{rule: ruleFalseAlarm, message: m}, "is listed as unrouted at %v", c.seen.to)
		case !listed && m.committed() && m.tx.to < c.seen.from && !c.mayHaveOutcome(m):
			c.report(violation{rule: ruleUnreported, message: m}, "has no outcome, and is not listed as unrouted at %v", c.seen.to)
		}
	}
	reported := map[string]int64{}
	for _, u := range c.seen.status.Unrouted {
		reported[u.Topic] = u.Messages
	}
	if !maps.Equal(reported, counts) {
		c.report(violation{rule: ruleCount, state: admin.NoRoute}, "Status counts %v unrouted messages at %v, but there are %v", reported, c.seen.to, counts)
	}
}

// mayHaveOutcome reports whether some route may have dealt with the message, or may still do so.
//
// Guarantee 1: "your own choices: a discard, a removed route, start: now".
func (c *checker) mayHaveOutcome(m *message) bool {
	for i, r := range c.seen.config {
		if c.mustKeepPrinted(i) {
			continue
		}
		state := c.seen.listed[listing{r.Settings.Name, m.id}].State
		takes := c.anyRelay(i, always, func(r route) bool { return r.takes(m.topic) })
		startsLater := m.tx.from <= c.past.routes[i].began && c.anyRelay(i, always, func(r route) bool { return r.Settings.Start == relay.StartNow })
		if m.on[i].got(accepted, c.seen.to) || state != "" && state != admin.Skipped || takes && (startsLater || c.mayHaveEndedUnsent(i, m)) {
			return true
		}
	}
	return m.mayHaveExpired(c.seen.to) || m.discarded()
}

// delivered reports whether a route has sent and recorded the message, and no other can owe it.
func (c *checker) delivered(m *message) (sent bool) {
	for i := range c.plan.Routes {
		recorded := m.on[i].recorded()
		if !recorded && c.topicChanged(i, m.topic) {
			return false
		}
		sent = sent || (recorded && !c.mayKeepPrinted(i))
	}
	return sent
}

// recorded reports whether the store certainly knows that the message was accepted.
func (d *delivery) recorded() bool {
	return slices.ContainsFunc(d.attempts, func(a *attempt) bool {
		return a.answer == accepted && !a.by.faultIn(span{a.from, forever})
	})
}
