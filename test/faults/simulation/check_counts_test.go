package simulation

import (
	"fmt"

	"github.com/postrider/postrider/relay"
)

// relayCounts checks what the relays say of themselves at rest. The only messages that still wait then are blocked
// behind a failed one, so none is in flight or set aside, and no destination is known to be away or slow.
func (c *checker) relayCounts() {
	for route, name := range c.served() {
		wrong := func(format string, args ...any) {
			c.report(violation{rule: ruleRelayCount, route: route}, "at %v, a relay reports %s", c.seen.to, fmt.Sprintf(format, args...))
		}
		for _, s := range c.statsOf(name) {
			if s.InFlight != 0 || s.InFlightBytes != 0 || !s.OldestInFlight.IsZero() {
				wrong("%d messages and %d bytes in flight", s.InFlight, s.InFlightBytes)
			}
			if !s.ReadingStopped.IsZero() {
				wrong("that it has stopped reading")
			}
			if s.BreakerOpen || s.DestinationsAway != 0 {
				wrong("an open circuit breaker")
			}
			for _, d := range s.Destinations {
				wrong("destination %q as away or slow, with %d parked messages", d.Name, d.Parked)
			}
		}
		for _, b := range c.seen.backlogs {
			if b.Route == name {
				c.backlog(b, wrong)
			}
		}
	}
}

// backlog checks a reported backlog, whose numbers are lower bounds. A key's messages count for the tenant of
// its first one, so a tenant is compared with the whole route.
func (c *checker) backlog(b relay.Backlog, wrong func(string, ...any)) {
	byKey, all := map[string]int{}, 0
	for _, m := range c.past.messages {
		if waits(c.seen.listed[listing{b.Route, m.id}].State) {
			byKey[m.key]++
			all++
		}
	}
	const holder = 1 // the failed message that blocks the others
	for _, key := range b.Keys {
		if key.Messages > byKey[key.Name]+holder {
			wrong("%d messages of key %s, but %d wait", key.Messages, key.Name, byKey[key.Name])
		}
	}
	for _, tenant := range b.Tenants {
		if tenant.Messages > all {
			wrong("%d messages of tenant %s, but %d wait in all", tenant.Messages, tenant.Name, all)
		}
	}
	if b.LimitReached {
		wrong("that it can set no more messages aside")
	}
}
