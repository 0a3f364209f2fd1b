package simulation

import (
	"slices"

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
	// Guarantee 2: "The old route then starts over as a second route".
	// The checker cannot tell the two routes apart.
	{"rename-recreates-old-route", func(c *checker, v violation) bool {
		isOrphan := v.rule == ruleFalseAlarm && (v.kind == admin.KindOrphaned || v.kind == admin.KindRetrying)
		return c.past.routes[v.route].recreated && (isOrphan || slices.Contains(withinOneRoute, v.rule))
	}},
	// Guarantee 13: "or by a lease if a discard or an erasure coincides with its last step".
	// If a discard revokes a lease just before its release, the store keeps it, and the shard waits until it expires.
	{"discard-spoils-a-release", func(c *checker, v violation) bool {
		// The expiry also counts as a crash, and a trial records its attempt in advance.
		isTrial := v.rule == ruleAttempts && slices.ContainsFunc(v.message.on[v.route].charges, func(c charge) bool { return c.forTrial })
		return slices.ContainsFunc(c.past.routes[v.route].tenures, func(t *tenure) bool {
			waits := (v.rule == ruleIdle || v.rule == ruleJoin) && span{t.to, t.to}.plus(c.scale(c.plan.lease())).overlaps(v.during)
			return (waits || isTrial) && c.mayBeRevokedUnnoticed(v.route, t)
		})
	}},
}

// withinOneRoute are the rules that compare a route's calls with each other, or with what was recorded for that route.
var withinOneRoute = []rule{
	ruleRepeated, ruleOrder, ruleRetryOrder, ruleEarly, ruleOperator, ruleTold, ruleBatch, ruleRunning, ruleKey, ruleDiscard,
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
