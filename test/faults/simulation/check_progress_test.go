package simulation

import (
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

func isWaiting(s outbox.State) bool {
	return s == outbox.StatePending || s == outbox.StateRetrying || s == outbox.StateScheduled || s == outbox.StateBlocked
}

// progress checks that no message waits, except behind a failed one that holds its key.
func (c *checker) progress() {
	c.timersFired()
	c.newestTimesRun()
	for route, name := range c.served() {
		c.failedRunsHoldNothing(route, name)
		held := map[string]bool{}
		for _, m := range c.past.messages {
			held[m.key] = held[m.key] || c.seen.listed[listing{name, m.id}].Holds && holdsKeys(c.seen.config[route]) && !m.isRun()
		}
		for _, m := range c.past.messages {
			if s := c.seen.listed[listing{name, m.id}]; isWaiting(s.State) && !(s.State == outbox.StateBlocked && held[m.key]) {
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
		if all != c.plan.Shards || most-least > 1 {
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
