package simulation

import (
	"slices"
	"time"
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
