package simulation

import (
	"slices"
)

// knownBug excludes the violations of one bug that is not fixed yet.
type knownBug struct {
	name     string
	explains func(*checker, violation) bool // keep it as narrow as possible
}

// knownBugs is the only list of exclusions. Each needs a directed plan that shows it, so TestDirectedPlans
// fails until the entry of a fixed bug is deleted. Its plan stays as a regression test.
var knownBugs = []knownBug{
	// After two crashes, messages wait for a trial. None begins while the breaker is open and other messages are in
	// flight, so a neighbour's refused messages keep them from every probe.
	{"refusals-stop-crash-trials", func(c *checker, v violation) bool {
		if v.rule != ruleIdle && v.rule != ruleProbes {
			return false
		}
		refusing := func(o *refusing) bool { return o.selective() && o.overlaps(v.during) }
		crashes := c.faults(v.during.from)
		mayNeedTrial := crashes >= 2 && c.faults(v.message.tx.from) < crashes
		return mayNeedTrial && slices.ContainsFunc(c.past.routes[v.route].outages, refusing)
	}},
	// A relay that returns after its route was renamed creates the old route again, and repeats all messages.
	// The checker cannot tell the two routes apart.
	{"rename-recreates-old-route", func(c *checker, v violation) bool { return c.past.routes[v.route].recreated && v.rule != ruleError }},

	inItsPlan("refused-messages-after-an-outage", ruleProbes),
	inItsPlan("refused-messages-after-a-429", ruleProbes),
	inItsPlan("messages-that-crash-the-receiver", ruleProbes),
	inItsPlan("refused-messages-at-both-ends", ruleProbes),
	inItsPlan("one-tenant-gets-502", ruleIdle),
	inItsPlan("parked-turns-after-a-kill", ruleIdle),
	inItsPlan("parked-turns-after-a-cut", ruleIdle),
	inItsPlan("parked-turns-after-an-erasure", ruleIdle),
	inItsPlan("hot-keys-outnumber-the-calls", ruleTurns),
	inItsPlan("tenants-outnumber-the-calls", ruleTurns),
	inItsPlan("retried-messages-of-a-tenant", ruleRetryOrder),
	inItsPlan("undone-discards-of-a-tenant", ruleRetryOrder),
	inItsPlan("discarding-a-destination-that-is-gone", ruleRelayCount, ruleFalseAlarm),
}

// inItsPlan excludes some rules in the directed plan of this name, and nowhere else. Delete it with its last use.
func inItsPlan(name string, rules ...rule) knownBug {
	return knownBug{name, func(c *checker, v violation) bool { return c.plan.Name == name && slices.Contains(rules, v.rule) }}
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
