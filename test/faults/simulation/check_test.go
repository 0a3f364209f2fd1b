package simulation

import (
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/relay"
)

// rule is a statement of docs/reference/guarantees.md. The comments have the numbers of the guarantees.
type rule string

const (
	// Safety.
	ruleAtomic     rule = "atomic"      // 1: nothing that was rolled back is published
	ruleLost       rule = "lost"        // 1, 9: a message arrives, or an operator can see why not
	ruleOwed       rule = "owed"        // 1, 9: what a route owes stays stored, also when another route has sent it
	ruleTopic      rule = "topic"       // 1: a relay sends only its own topics
	ruleRepeated   rule = "repeated"    // 2, 6: only a fault repeats a message that was accepted or has failed
	ruleLease      rule = "lease"       // 2, 7: only a fault costs a relay its lease
	ruleOrder      rule = "order"       // 4
	ruleRetryOrder rule = "retry order" // 4: retried messages of a key keep their order among themselves
	ruleAttempts   rule = "attempts"    // 6: an outage spends no attempt
	ruleEarly      rule = "early"       // nothing starts before its time
	ruleLate       rule = "late"        // nothing starts after its expiry
	ruleOperator   rule = "operator"    // 8: pause, discard, retry and erase take effect
	ruleReplay     rule = "replay"      // 8: a replayed message is sent again
	ruleRetention  rule = "retention"   // 9: nothing is deleted early
	ruleLimit      rule = "limit"       // 9: a relay keeps its limits
	ruleUnchanged  rule = "unchanged"   // 10
	ruleBatch      rule = "batch"       // a handler's batch has at most its size, and no message that has spent attempts
	ruleTold       rule = "told"        // a handler learns the true attempt and enqueue time
	ruleGiveUp     rule = "give up"     // a give-up function is called exactly when its message would fail or expire
	ruleTimer      rule = "timer"       // 12: a timer fires on time, or never, as its last committed action says
	ruleSchedule   rule = "schedule"    // 15: a time gets at most one run, and the newest due time gets one
	ruleRun        rule = "run"         // 15: runs neither pile up, overlap nor block, and only a superseded one expires
	ruleRunning    rule = "running"     // 13: a deploy neither cancels nor repeats a running call
	ruleResult     rule = "result"      // 13: a call that ends within the drain has its result recorded
	ruleDiscard    rule = "discard"     // 13: a discard cancels a running call
	ruleFailover   rule = "failover"    // 13: a call whose transaction is lost does not wait on its dead connection
	ruleKey        rule = "key"         // 4, 13: a key stays closed until its call has ended
	// Progress.
	ruleStalled rule = "stalled" // 1, 5: if one relay can send, everything arrives
	ruleIdle    rule = "idle"    // 5, 6: a healthy key does not wait while calls are idle
	ruleTurns   rule = "turns"   // 5: keys and tenants take turns, also when they outnumber the calls
	ruleProbes  rule = "probes"  // 6: probes find a message that the destination would accept
	ruleCleanup rule = "cleanup" // 9: a route that nobody serves keeps no message of other topics
	ruleShares  rule = "shares"  // relays divide the shards evenly
	ruleJoin    rule = "join"    // 13: they do so within seconds, however long the calls are
	// Truth.
	ruleState      rule = "state"       // 2, 6, 8: a message's state and attempts are what has happened to it
	ruleCount      rule = "count"       // Status counts these states
	ruleBacklog    rule = "backlog"     // the backlog shrinks only by what leaves it, and catches up only by sending
	ruleRelayCount rule = "relay count" // so do the relays, at rest
	ruleUnreported rule = "unreported"  // a stranded message is a finding
	ruleFalseAlarm rule = "false alarm" // nothing else is, at rest

	ruleError rule = "error" // calls of applications and operators succeed
)

// violation is a broken rule. Which fields are set depends on the rule.
type violation struct {
	rule    rule
	route   int
	message *message
	other   *message // that has overtaken it
	attempt *attempt
	during  span         // the message has waited
	state   outbox.State // that is listed or miscounted
	text    string
}

func (v violation) String() string {
	if v.message == nil {
		return fmt.Sprintf("%s: route %d: %s", v.rule, v.route, v.text)
	}
	return fmt.Sprintf("%s: route %d: %s %s", v.rule, v.route, v.message, v.text)
}

// checker compares a history with the guarantees. Of package relay it uses only settings and their defaults.
type checker struct {
	backend
	plan       plan
	past       *history
	seen       *observation // nil for the rules that need only the history
	timed      bool
	violations []violation
	answered   map[int][]call // caches calls
}

// clockGrain covers SQLite's clock, which ticks in milliseconds.
const clockGrain = 2 * time.Millisecond

// slack is how much later than promised something may happen.
func (c *checker) slack() time.Duration {
	if c.fakeTime {
		return clockGrain
	}
	return time.Second
}

func (c *checker) longestRoundTrip() time.Duration { return 2 * c.scale(c.plan.Latency) }

func (c *checker) report(v violation, format string, args ...any) {
	v.text = fmt.Sprintf(format, args...)
	c.violations = append(c.violations, v)
}

// history applies the rules that hold at every moment.
func (c *checker) history() {
	for route := range c.plan.Routes {
		for _, m := range c.past.messages {
			c.attempts(route, m)
			c.charges(route, m)
			c.handlerCalls(route, m)
			c.giveUps(route, m)
		}
		c.givenUpCounts(route)
		keys := c.byKey()
		c.order(route, keys)
		c.retryOrder(route, keys)
		c.runs(route, keys)
		c.backlog(route)
		if c.timed {
			c.waiting(route, keys)
			c.rates(route)
			c.runningCalls(route, keys)
			c.joins(route)
		}
	}
	c.timers()
	c.schedules()
	c.cleanStops()
	if c.timed {
		c.leases()
	}
}

// atRest applies the rules that hold some time after the last fault.
func (c *checker) atRest() {
	c.progress()
	c.truth()
	c.relayCounts()
	c.noFalseAlarms()
	c.shares()
}

func (c *checker) byKey() map[string][]*message {
	keys := map[string][]*message{}
	for _, m := range c.past.messages {
		if m.committed() && m.key != "" {
			keys[m.key] = append(keys[m.key], m)
		}
	}
	return keys
}

// served yields the index and the name of each route that relays have at the observation.
func (c *checker) served() iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for i, r := range c.seen.config {
			if !r.Off && !yield(i, r.Settings.Name) {
				return
			}
		}
	}
}

// anyRelay reports whether a relay that served the route in the given time had a certain configuration.
func (c *checker) anyRelay(index int, during span, has func(route) bool) bool {
	return slices.ContainsFunc(c.past.relays, func(l *lifetime) bool { return l.overlaps(during) && !l.routes[index].Off && has(l.routes[index]) })
}

var always = span{0, forever}

// topicChanged reports whether some relays of the route took the topic, and others did not.
func (c *checker) topicChanged(index int, topic string) bool {
	return c.anyRelay(index, always, func(r route) bool { return r.takes(topic) }) && c.anyRelay(index, always, func(r route) bool { return !r.takes(topic) })
}

// owed reports whether the route certainly has to send the message.
//
// Guarantee 1: "a removed route, start: now".
func (c *checker) owed(index int, m *message) bool {
	r := c.past.routes[index]
	if !m.committed() || r.began == forever {
		return false
	}
	if m.tx.from <= r.began {
		mayBeDeleted := c.plan.Routes[index].Off && c.plan.Retention.Sent > 0
		if mayBeDeleted || c.anyRelay(index, span{0, r.began}, func(r route) bool { return r.Settings.Start == relay.StartNow }) {
			return false
		}
	}
	if !c.anyRelay(index, always, func(r route) bool { return !r.takes(m.topic) }) {
		return true
	}
	return slices.ContainsFunc(c.past.relays, func(l *lifetime) bool {
		return l.routes[index].takes(m.topic) && l.serving.from < m.tx.from && m.tx.to < l.serving.to
	})
}

// did reports whether an operator has applied the action in the given time.
func (d *delivery) did(kind admin.Action, during span) bool {
	return slices.ContainsFunc(d.actions, func(a *action) bool { return a.kind == kind && a.overlaps(during) })
}

func (d *delivery) got(want answer, by time.Duration) bool {
	return slices.ContainsFunc(d.attempts, func(a *attempt) bool { return a.answer == want && a.to <= by })
}

func (l *lifetime) faultIn(during span) bool { return slices.ContainsFunc(l.faults, during.overlaps) }

// faults counts the faults of all relays up to a time.
func (c *checker) faults(by time.Duration) (n int) {
	for _, l := range c.past.relays {
		for _, f := range l.faults {
			if f.from <= by {
				n++
			}
		}
	}
	return n
}

// Guarantee 6: "After max_attempts, or a permanent error, a message is kept as failed".
func (c *checker) mayHaveFailed(index int, m *message, by time.Duration) bool {
	return c.giveUpMayHaveFailed(index, m, by) || (!c.alwaysGivesUp(index, m) && c.handlerMayHaveFailed(index, m, by))
}

// handlerMayHaveFailed reports whether the message may have failed, were it not for a give-up function.
func (c *checker) handlerMayHaveFailed(index int, m *message, by time.Duration) bool {
	spent := c.mostAttempts(index, m, by)
	return m.on[index].got(permanent, by) || c.anyRelay(index, span{m.tx.from, by}, func(r route) bool { return spent >= r.maxAttempts() })
}

// Guarantee 8: "no relay starts sending an erased message".
func (m *message) mayBeErased(by time.Duration) bool { return m.erased != nil && m.erased.from <= by }

// Guarantee 1: "messages that fail or expire".
func (m *message) mayHaveExpired(by time.Duration) bool {
	return m.expires > 0 && m.expires <= by+clockGrain || m.mayBeErased(by)
}

// mayEndExpired is like mayHaveExpired, but false if the message is given up instead. It includes superseded runs.
//
// Guarantee 1: "messages that fail or expire".
func (c *checker) mayEndExpired(route int, m *message, by time.Duration) bool {
	return m.mayBeErased(by) || (m.mayHaveExpired(by) && !c.alwaysGivesUp(route, m)) || c.mayBeSuperseded(route, m, by)
}

// mayBeDropped reports whether the message may have expired or been discarded.
//
// Guarantee 1: "your own choices: a discard".
func (c *checker) mayBeDropped(route int, m *message, by time.Duration) bool {
	return c.mayEndExpired(route, m, by) || m.on[route].did(admin.Discard, span{0, by}) || c.mayInheritDiscard(route, m)
}
