package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/outbox"
)

// The run of a schedule is a message, to which the other rules apply. These are the rules that only runs have.

const supersededError = "the schedule had a newer run before this one began"

// runs checks on one route that exactly the superseded runs expire, and that runs do not overlap.
func (c *checker) runs(route int, keys map[string][]*message) {
	for _, m := range c.past.messages {
		if !m.isRun() {
			continue
		}
		d, v := &m.on[route], violation{rule: ruleRun, route: route, message: m}
		for _, e := range d.endings {
			if problem := c.wrongExpiry(route, m, e); e.state == outbox.StateExpired && problem != "" {
				c.report(v, "is expired by %s at %v, although it %s", e.by.name, e.at, problem)
			}
		}
		if c.timed && c.plan.hasOnlyLoads() && c.starves(route, m) {
			c.report(v, "is expired, although no run has had its turn for more than an interval")
		}
		if !c.timed || len(d.attempts) == 0 {
			continue
		}
		if first := d.attempts[0]; c.mustBeSuperseded(route, m, first) {
			c.report(v, "is begun by %s at %v, which knows of a newer run", first.by.name, first.from)
		}
		for _, a := range d.attempts {
			if other := c.runBeside(route, call{a, m}, keys[m.key]); other != nil {
				c.report(v, "runs in %s from %v to %v, and %s starts meanwhile", a.by.name, a.from, a.to, other)
			}
		}
	}
}

// hasSuccessor reports whether a newer run of the topic may have been enqueued by a time.
func (c *checker) hasSuccessor(m *message, by time.Duration) bool {
	return slices.ContainsFunc(c.past.cronRuns, func(r *cronRun) bool {
		return r.won && r.topic == m.topic && r.message.runAt.After(m.runAt) && r.message.tx.from <= by
	})
}

// mayBeSuperseded reports whether a relay has let the run expire, for a successor that existed by the given time.
//
// Guarantee 15: "A run that has not begun expires".
func (c *checker) mayBeSuperseded(route int, m *message, by time.Duration) bool {
	return m.on[route].superseded && c.hasSuccessor(m, by)
}

// wrongExpiry says why a run must not expire, or returns "".
func (c *checker) wrongExpiry(route int, m *message, e ending) string {
	d := &m.on[route]
	switch {
	case e.error != supersededError:
		return "has the error: " + e.error
	case !c.hasSuccessor(m, e.at):
		return "is the newest run"
	case e.begun != "":
		return e.begun
	}
	for _, did := range d.actions {
		if did.kind == admin.Retry && did.to < e.at && (did.was == outbox.StateFailed || did.was == outbox.StateExpired) {
			return "was retried"
		}
	}
	for _, a := range d.attempts {
		isCertain := a.batch == 0 && a.to <= e.at && !a.by.faultIn(span{a.from - c.scale(c.plan.lease()), e.at})
		switch {
		case isCertain && a.answer.isResult() && a.by.routes[route].Mode != runs:
			return "has had the answer " + string(a.answer)
		case a.leftAt > 0 && a.cancelled && a.from < e.at:
			return "was interrupted by a handover"
		}
	}
	return ""
}

// mustBeSuperseded reports whether the store had told a relay of a newer run before the run's first attempt. After
// a fault, any run may have begun.
//
// Guarantee 15: "the first run of its topic after a crash".
// Guarantee 15: "A long queue does not starve a schedule".
func (c *checker) mustBeSuperseded(route int, m *message, first *attempt) bool {
	if len(m.on[route].actions) > 0 || c.faults(first.from) > 0 {
		return false
	}
	if since := c.skippedSince(route, m.topic, first.from); c.hasRunIn(m.topic, span{since - c.slack(), first.from}) {
		return false
	}
	return slices.ContainsFunc(first.by.toldOfRuns, func(told toldOfRun) bool {
		return told.topic == m.topic && told.run > m.runAt.Sub(c.past.origin) && told.at+c.slack() < first.wholeCall().from
	})
}

// skippedSince returns when the first run expired after the last one that has had a call before a time, or forever.
func (c *checker) skippedSince(route int, topic string, before time.Duration) time.Duration {
	var expiries []time.Duration
	lastCall := time.Duration(0)
	for _, m := range c.past.messages {
		if !m.isRun() || m.topic != topic {
			continue
		}
		for _, a := range m.on[route].attempts {
			if a.from < before {
				lastCall = max(lastCall, a.from)
			}
		}
		for _, e := range m.on[route].endings {
			if e.state == outbox.StateExpired && e.at <= before {
				expiries = append(expiries, e.at)
			}
		}
	}
	return slices.Min(append(slices.DeleteFunc(expiries, func(at time.Duration) bool { return at < lastCall }), forever))
}

// hasRunIn reports whether a time in the span has got a run.
func (c *checker) hasRunIn(topic string, during span) bool {
	return slices.ContainsFunc(c.past.cronRuns, func(r *cronRun) bool {
		return r.won && r.topic == topic && during.from <= r.at && r.at <= during.to
	})
}

// starves reports whether a run has expired although the schedule's next time had come since the runs before it did.
func (c *checker) starves(route int, m *message) bool {
	return slices.ContainsFunc(m.on[route].endings, func(e ending) bool {
		since := c.skippedSince(route, m.topic, e.at)
		return e.state == outbox.StateExpired && c.hasRunIn(m.topic, span{since, e.at - timerDelay - c.slack()})
	})
}

// hasOnlyLoads reports whether nothing but other messages makes a run wait.
func (p plan) hasOnlyLoads() bool {
	return !slices.ContainsFunc(p.Steps, func(s step) bool { _, isLoad := s.Do.(load); return !isLoad })
}

// runBeside returns another run of the topic that has started during a call, or nil. Unlike the rule key, this
// includes brief calls, retries and replays.
//
// Guarantee 15: "except with order: none, or within a batch".
func (c *checker) runBeside(route int, a call, key []*message) *message {
	if c.anyRelay(route, always, keepsNoOrder) || c.mayHaveLostLease(a.attempt) {
		return nil
	}
	for _, other := range key {
		startsDuring := func(b *attempt) bool {
			inSameCall := b.by == a.by && b.from == a.from && (a.batch > 0 || !a.by.routes[route].Mode.perMessage())
			return a.from <= b.from && b.from < a.to && !inSameCall && !c.mayHaveLostLease(b) && !mayMissLeftCall(route, a, call{b, other})
		}
		if other.isRun() && other != a.message && slices.ContainsFunc(other.on[route].attempts, startsDuring) {
			return other
		}
	}
	return nil
}

// mayMissLeftCall reports whether a run has started beside a left call, and one of the two has no place in its key.
//
// Guarantee 15: "unless a handover has left one of the two calls behind".
func mayMissLeftCall(route int, running, next call) bool {
	hasNoPlace := func(a call) bool { return a.replay != 0 || a.message.on[route].did(admin.Retry, span{0, a.from}) }
	return running.leftAt > 0 && running.leftAt <= next.from && (hasNoPlace(running) || hasNoPlace(next))
}
