package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/outbox"
)

// A call of a give-up function is an attempt like any other. So the other rules require that it keeps its key's order,
// that nothing follows its commit or the handler's, and that a discard or an erasure stops it.

const (
	expiredError = "the message expired before it was handled"
	bothErrors   = "; then its give-up function failed: "
)

// giveUps checks which function each call of a message was for, and how the message has ended.
func (c *checker) giveUps(route int, m *message) {
	d := &m.on[route]
	for i, a := range d.attempts {
		if problem := c.wrongFunction(route, m, d.attempts[:i], a); problem != "" {
			c.report(violation{rule: ruleGiveUp, route: route, message: m, attempt: a}, "%s, by %s at %v", problem, a.by.name, a.from)
		}
	}
	for _, e := range d.endings {
		if problem := c.wrongEnding(route, m, e); problem != "" {
			c.report(violation{rule: ruleGiveUp, route: route, message: m, state: e.state}, "is %s by %s at %v %s: %s", e.state, e.by.name, e.at, problem, e.error)
		}
	}
}

// wrongFunction says what is wrong with the choice of a call's function, or with what a give-up function is told.
func (c *checker) wrongFunction(index int, m *message, earlier []*attempt, a *attempt) string {
	r, failure := a.by.routes[index], a.told.Failure
	// A deploy that lowers the attempts leaves the handler the one that was due.
	hasAttempt := c.anyRelay(index, span{m.tx.from, a.from}, func(r route) bool { return a.told.Number <= r.maxAttempts() })
	switch {
	case r.lacksFunction(m.event()):
		return "gets a call without a function"
	case failure == nil && r.givesUp(m.event()) && !hasAttempt:
		return "is handled without an attempt left"
	case failure == nil && c.mustRememberFailure(index, m, earlier, a):
		return "is handled after a call of its give-up function"
	case failure == nil:
		return ""
	case !r.givesUp(m.event()):
		return "is given up without such a function"
	case a.batch > 0:
		return "is given up in a batch"
	case failure.State == outbox.StateExpired && (m.expires == 0 || m.expires > a.from+clockGrain):
		return "is given up as expired, before its time"
	case failure.State == outbox.StateExpired && failure.Error != expiredError:
		return fmt.Sprintf("is given up as expired, with the error %q", failure.Error)
	case failure.State == outbox.StateExpired:
		return ""
	case failure.State != outbox.StateFailed:
		return "is given up as " + string(failure.State)
	case !c.handlerMayHaveFailed(index, m, a.from):
		return "is given up before it has failed"
	case failure.Error == "" || strings.Contains(failure.Error, giveUpError):
		return fmt.Sprintf("is given up with the error %q, which is not the handler's", failure.Error)
	case !hasErrorOfHandler(earlier, a):
		return fmt.Sprintf("is given up with the error %q, which is not that of its last attempt", failure.Error)
	}
	return ""
}

// hasErrorOfHandler reports whether a give-up function that follows a recorded refusal is told of that one.
func hasErrorOfHandler(earlier []*attempt, a *attempt) bool {
	if len(earlier) == 0 {
		return true
	}
	last := earlier[len(earlier)-1]
	isRefusal := !last.isGiveUp() && last.recorded && last.answer == permanent
	return !isRefusal || strings.Contains(a.told.Failure.Error, string(last.answer))
}

// mustRememberFailure reports whether the relay has called the give-up function before a later attempt, and nothing has
// started the message afresh since.
func (c *checker) mustRememberFailure(route int, m *message, earlier []*attempt, later *attempt) bool {
	return slices.ContainsFunc(earlier, func(a *attempt) bool {
		since := span{min(a.readAt, a.wholeCall().from), later.from}
		d := &m.on[route]
		isAfresh := d.did(admin.Retry, since) || d.did(admin.Replay, since)
		return a.isGiveUp() && !isAfresh
	})
}

// followsFailure reports whether a later attempt is what a handler's permanent error leads to: its give-up function.
func (c *checker) followsFailure(route int, m *message, failed, later *attempt) bool {
	return !failed.isGiveUp() && failed.by.routes[route].givesUp(m.event()) && later.isGiveUp()
}

// wrongEnding says why a message with a give-up function must not have failed or expired.
func (c *checker) wrongEnding(route int, m *message, e ending) string {
	r := e.by.routes[route]
	if !r.givesUp(m.event()) || !r.takes(m.topic) || m.mayBeErased(e.at) {
		return ""
	}
	if e.state == outbox.StateExpired && m.isRun() { // see wrongExpiry
		return ""
	}
	if e.state == outbox.StateExpired {
		return "instead of being given up"
	}
	if !c.giveUpMayHaveFailed(route, m, e.at) && !c.mayBeAbandoned(route, m, e.at) {
		return "although its give-up function has not failed"
	}
	for _, a := range slices.Backward(m.on[route].attempts) {
		if a.by != e.by || a.to > e.at {
			continue
		}
		hasFailed := a.isGiveUp() && (a.answer == retryable || a.answer == permanent)
		if hasFailed && !e.by.faultIn(span{a.from, e.at}) && e.error != a.told.Failure.Error+bothErrors+giveUpError+string(a.answer) {
			return "without both errors"
		}
		break
	}
	return ""
}

// giveUpMayHaveFailed reports whether a give-up function has returned an error that can count, or its relay has died
// after recording that attempt in advance.
//
// Guarantee 6: "That includes one that crashes the relay".
func (c *checker) giveUpMayHaveFailed(route int, m *message, by time.Duration) bool {
	d := &m.on[route]
	return slices.ContainsFunc(d.attempts, func(a *attempt) bool {
		return a.isGiveUp() && a.from <= by && (a.answer.costs() || a.answer.ambiguous())
	}) || slices.ContainsFunc(d.charges, func(ch charge) bool {
		isForGiveUp := ch.attempts > ch.by.routes[route].maxAttempts()
		return ch.forTrial && isForGiveUp && ch.by.faultIn(span{ch.at, by})
	})
}

// alwaysGivesUp reports whether all relays have had a give-up function for the message.
func (c *checker) alwaysGivesUp(route int, m *message) bool {
	return !slices.ContainsFunc(c.past.relays, func(l *lifetime) bool {
		return !l.routes[route].givesUp(m.event()) || !l.routes[route].takes(m.topic)
	})
}

// givenUpCounts checks that each relay has counted the give-up functions that succeeded. After a fault, it may have
// abandoned some.
func (c *checker) givenUpCounts(route int) {
	succeeded := map[*lifetime]uint64{}
	for _, a := range c.calls(route) {
		if a.gaveUp() && a.answer == accepted {
			succeeded[a.by]++
		}
	}
	for _, l := range c.past.relays {
		counted := l.givenUp[l.routes[route].Settings.Name]
		if counted > succeeded[l] || (counted < succeeded[l] && len(l.faults) == 0) {
			c.report(violation{rule: ruleRelayCount, route: route}, "%s counts %d messages as given up, but there are %d", l.name, counted, succeeded[l])
		}
	}
}

// listsFailureWithoutFunction reports whether the route lists a message that has failed for want of a function.
func (c *checker) listsFailureWithoutFunction(name string) bool {
	return slices.ContainsFunc(c.past.messages, func(m *message) bool {
		s := c.seen.listed[listing{name, m.id}]
		return s.State == outbox.StateFailed && strings.Contains(s.Error, contract.ErrNoFunction.Error())
	})
}

const (
	// rolloutTime is how long a message without a function spends no attempt.
	rolloutTime = time.Hour
	// rolloutWait is how long such a message may still wait after the last relay without its function has ended.
	rolloutWait = time.Minute
)

// functionAwaitedUntil returns when a message need no longer wait for a relay with its function, or 0.
//
// Guarantee 5: "A message whose type has no function waits for a worker that has one".
func (c *checker) functionAwaitedUntil(route int, m *message) (until time.Duration) {
	for _, l := range c.past.relays {
		if l.routes[route].lacksFunction(m.event()) {
			until = max(until, min(l.to, forever-rolloutWait)+rolloutWait)
		}
	}
	return until
}

// attemptsWithoutFunction returns how many attempts a message may have spent for want of a function.
func (c *checker) attemptsWithoutFunction(route int, m *message, by time.Duration) (most int) {
	for _, l := range c.past.relays {
		r := l.routes[route]
		if r.lacksFunction(m.event()) && min(by, l.to) >= max(m.tx.from, m.notBefore, l.from)+rolloutTime-clockGrain {
			most = max(most, r.maxAttempts())
		}
	}
	return most
}
