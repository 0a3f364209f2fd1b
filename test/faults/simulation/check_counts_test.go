package simulation

import (
	"fmt"

	"github.com/postrider/postrider/internal/storage"
)

// relayCounts checks what the relays say of themselves at rest. The only messages that still wait then are blocked
// behind a failed one, so none is in flight, and no destination is known to be away.
func (c *checker) relayCounts() {
	for route, name := range c.served() {
		wrong := func(format string, args ...any) {
			c.report(violation{rule: ruleRelayCount, route: route}, "at %v, a relay reports %s", c.seen.to, fmt.Sprintf(format, args...))
		}
		byKey, waiting := c.waitingOn(name)
		limit := c.plan.Limits.ParkedPending / len(c.plan.Routes)
		atLimit := c.plan.Limits.ParkedPending > 0 && waiting > limit*9/10 // with the messages of held keys
		for _, s := range c.statsOf(name) {
			if s.InFlight != 0 || s.InFlightBytes != 0 || !s.OldestInFlight.IsZero() {
				wrong("%d messages and %d bytes in flight", s.InFlight, s.InFlightBytes)
			}
			if !s.ReadingStopped.IsZero() && !atLimit {
				wrong("that it has stopped reading")
			}
			if s.BreakerOpen || s.DestinationsAway != 0 {
				wrong("an open circuit breaker")
			}
			for _, d := range s.Destinations {
				if waiting == 0 || d.Parked > waiting {
					wrong("destination %q as away or slow, with %d parked messages, but %d wait", d.Name, d.Parked, waiting)
				}
			}
		}
		for _, b := range c.seen.backlogs {
			if b.Route == name {
				checkBacklog(b, byKey, waiting, wrong)
				if b.LimitReached && !atLimit {
					wrong("that it can set no more messages aside")
				}
			}
		}
	}
}

// parkedCounts checks the relays' counts while all that waits is for one destination that is away. A parked message
// that has come back for a probe is also in flight.
func (c *checker) parkedCounts(route int) {
	name := c.seen.config[route].Settings.Name
	parked, inFlight := 0, 0
	for _, s := range c.statsOf(name) {
		inFlight += s.InFlight
		for _, d := range s.Destinations {
			parked += d.Parked
		}
	}
	_, waiting := c.waitingOn(name)
	if parked > waiting || parked+inFlight < waiting {
		c.report(violation{rule: ruleRelayCount, route: route}, "at %v, the relays report %d parked messages and %d in flight, but %d wait", c.seen.to, parked, inFlight, waiting)
	}
}

// waitingOn counts the messages that the store lists as waiting on a route.
func (c *checker) waitingOn(name string) (byKey map[string]int, all int) {
	byKey = map[string]int{}
	for _, m := range c.past.messages {
		if isWaiting(c.seen.listed[listing{name, m.id}].State) {
			byKey[m.key]++
			all++
		}
	}
	return byKey, all
}

// checkBacklog checks a reported backlog, whose numbers are lower bounds. A key's messages count for the tenant of
// its first one, so a tenant is compared with the whole route.
func checkBacklog(b storage.Backlog, byKey map[string]int, all int, wrong func(string, ...any)) {
	const holder = 1 // the failed message that blocks the others
	for _, key := range b.Keys {
		if int(key.Messages) > byKey[key.Name]+holder {
			wrong("%d messages of key %s, but %d wait", key.Messages, key.Name, byKey[key.Name])
		}
	}
	for _, tenant := range b.Tenants {
		if int(tenant.Messages) > all {
			wrong("%d messages of tenant %s, but %d wait in all", tenant.Messages, tenant.Name, all)
		}
	}
}
