package simulation

import (
	"slices"
	"strings"

	"github.com/postrider/postrider/admin"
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
	// With hardly more places in memory than waiting tenants, one of them can miss its turn in several rounds.
	{"tenants-crowd-a-tiny-memory", func(c *checker, v violation) bool {
		places := c.plan.Limits.InFlightMessages
		return v.rule == ruleTurns && places > 0 && places <= 16 && strings.Contains(v.text, "while tenant ")
	}},
	// If a discard revokes a lease just before its release, the store keeps it, and the shard waits until it expires.
	{"discard-spoils-a-release", func(c *checker, v violation) bool {
		return (v.rule == ruleIdle || v.rule == ruleJoin) && slices.ContainsFunc(c.past.routes[v.route].tenures, func(t *tenure) bool {
			return c.mayBeRevokedUnnoticed(v.route, t) && span{t.to, t.to}.plus(c.scale(c.plan.lease())).overlaps(v.during)
		})
	}},
}

// mayBeRevokedUnnoticed reports whether a lease has ended during a discard that is unknown to its relay.
func (c *checker) mayBeRevokedUnnoticed(route int, t *tenure) bool {
	return !t.knowsRevocation && slices.ContainsFunc(c.past.messages, func(m *message) bool {
		return m.on[route].did(admin.Discard, span{t.to, t.to})
	})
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
