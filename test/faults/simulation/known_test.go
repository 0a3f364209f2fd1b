package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/relay"
)

// knownBug excludes the violations of one bug that is not fixed yet.
type knownBug struct {
	name     string
	explains func(*checker, violation) bool // keep it as narrow as possible
}

// knownBugs is the only list of exclusions. Each needs a directed plan that shows it, so TestDirectedPlans
// fails until the entry of a fixed bug is deleted. Its plan stays as a regression test.
var knownBugs = []knownBug{
	// A relay that returns after its route was renamed creates the old route again, and repeats all messages.
	// The checker cannot tell the two routes apart.
	{"rename-recreates-old-route", func(c *checker, v violation) bool { return c.past.routes[v.route].recreated && v.rule != ruleError }},
	// Messages that wait for their key or a slow destination fill the memory, and the relay stops reading.
	{"hot-key-fills-memory", func(c *checker, v violation) bool {
		return v.rule == ruleIdle && c.backlog(v.route, v.during.from+longestIdle/2) > c.plan.window()
	}},
	// Messages that get 502 or 403, or time out, open the circuit breaker for all others.
	{"refusals-open-breaker", func(c *checker, v violation) bool {
		return v.rule == ruleIdle && c.anyAttempt(v.route, func(a *attempt) bool { return a.answer.ambiguous() && v.during.overlaps(span{a.to, a.to + recovery}) })
	}},
	// After two crashes, all that was read is sent one message at a time.
	{"crashes-serialize-backlog", func(c *checker, v violation) bool {
		return v.rule == ruleIdle && c.faults(v.during.to) >= 2 && c.faults(v.during.to) > c.faults(v.message.joins().from-recovery)
	}},
	// With one call at a time, fewer than 16 refused messages can take all turns. No other message is tried, so
	// the circuit breaker stays closed, and a relay with a wrong secret neither yields nor logs it.
	{"suspects-take-all-turns", func(c *checker, v violation) bool {
		if v.rule != ruleStalled || !c.misconfigured() {
			return false
		}
		r := c.seen.config[v.route]
		return r.Mode == fenced || r.Settings.Concurrency == 1
	}},
	// A relay that has no message left to probe with never learns that an outage is over.
	{"outage-verdict-never-expires", func(c *checker, v violation) bool {
		return (v.rule == ruleFalseAlarm && v.kind == admin.KindAway || v.rule == ruleShares) && c.staleVerdict(v.route)
	}},
	// Then a relay with a wrong secret does not yield to it.
	{"stale-verdict-prevents-takeover", func(c *checker, v violation) bool {
		return v.rule == ruleStalled && c.misconfigured() && c.staleVerdict(v.route)
	}},
	// A relay with a wrong secret never yields if one of its destinations ran out of messages before its
	// circuit breaker opened.
	{"idle-destination-prevents-yield", func(c *checker, v violation) bool {
		return v.rule == ruleStalled && c.misconfigured() && c.plan.Routes[v.route].Receiver.PerTopic
	}},
}

// explain returns the name of the known bug that causes a violation, or "".
func explain(c *checker, v violation) string {
	for _, bug := range knownBugs {
		if bug.explains(c, v) {
			return bug.name
		}
	}
	return ""
}

func unexplained(all []violation) []violation {
	return slices.DeleteFunc(slices.Clone(all), func(v violation) bool { return v.known != "" })
}

func (c *checker) anyAttempt(route int, has func(*attempt) bool) bool {
	return slices.ContainsFunc(c.past.messages, func(m *message) bool { return slices.ContainsFunc(m.on[route].attempts, has) })
}

// backlog counts the messages that were due at a time, and that the route still had to send.
func (c *checker) backlog(route int, at time.Duration) (n int) {
	for _, m := range c.past.messages {
		if tried := m.on[route].attempts; m.joins().to <= at && len(tried) > 0 && tried[len(tried)-1].to >= at {
			n++
		}
	}
	return n
}

// misconfigured reports whether such a relay is running.
func (c *checker) misconfigured() bool {
	return slices.ContainsFunc(c.past.relays, func(l *lifetime) bool { return l.refused != unanswered && l.to == forever })
}

// staleVerdict reports whether the last thing that a running, correctly configured relay has heard from one of
// its destinations was a refusal.
func (c *checker) staleVerdict(route int) bool {
	type link struct {
		relay *lifetime
		topic string
	}
	accepts, refusals := map[link]time.Duration{}, map[link]time.Duration{}
	for _, m := range c.past.messages {
		for _, a := range m.on[route].attempts {
			l := link{relay: a.by}
			if c.plan.Routes[route].Receiver.PerTopic {
				l.topic = m.topic
			}
			if a.answer == accepted {
				if a.to-a.from < relay.DefaultLease { // a frozen relay abandons a longer call
					accepts[l] = max(accepts[l], a.from)
				}
			} else if a.answer != permanent && a.by.to == forever && a.by.refused == unanswered {
				refusals[l] = max(refusals[l], a.to)
			}
		}
	}
	for l, at := range refusals {
		if at >= accepts[l] {
			return true
		}
	}
	return false
}
