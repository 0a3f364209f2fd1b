package simulation

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// freeStrikes is how many strikes of a message cost no attempt. See "Who is at fault" in docs/design/errors.md.
const freeStrikes = 2

// call is an attempt with its message.
type call struct {
	*attempt
	message *message
}

// calls returns all attempts of a route, in the order of their start.
func (c *checker) calls(route int) []call {
	if all, known := c.answered[route]; known {
		return all
	}
	var all []call
	for _, m := range c.past.messages {
		for _, a := range m.on[route].attempts {
			all = append(all, call{a, m})
		}
	}
	slices.SortStableFunc(all, func(a, b call) int { return cmp.Compare(a.from, b.from) })
	if c.answered == nil {
		c.answered = map[int][]call{}
	}
	c.answered[route] = all
	return all
}

// startedIn returns the calls of a sorted list that start in a span.
func startedIn(calls []call, s span) []call {
	rest := calls[sort.Search(len(calls), func(i int) bool { return calls[i].from >= s.from }):]
	return rest[:sort.Search(len(rest), func(i int) bool { return rest[i].from > s.to })]
}

// destination names where a route sends a message.
func (c *checker) destination(route int, m *message) string {
	return c.plan.Routes[route].Receiver.destination(m.topic, m.key)
}

// charges checks each number of attempts that a relay has recorded, also if the message arrives in the end.
func (c *checker) charges(route int, m *message) {
	for _, charged := range m.on[route].charges {
		most := c.mostAttempts(route, m, charged.at)
		if charged.attempts > most {
			c.report(violation{rule: ruleAttempts, route: route, message: m}, "has spent %d attempts at %v, but at most %d are its own fault", charged.attempts, charged.at, most)
			return
		}
	}
}

// mostAttempts returns how many attempts the message may have spent. An ambiguous answer counts only as a
// strike: if another message has got through since an earlier refusal. After crashes a relay records an attempt
// before it makes it, so each further crash can cost one.
//
// Guarantee 6: "uses attempts only while other messages succeed".
// Guarantee 6: "That includes one that crashes the relay".
func (c *checker) mostAttempts(route int, m *message, by time.Duration) int {
	spent, strikes := 0, 0
	since := forever // the first refusal, or the last strike
	var run *lifetime
	for _, a := range m.on[route].attempts {
		if a.from > by {
			break
		}
		if a.batch > 0 { // only an error of a message that is alone counts
			continue
		}
		if a.answer.costs() {
			spent++
		}
		if !a.answer.refusal() {
			continue
		}
		if a.by.once && a.by != run && since != forever { // for a single run, any of its successes will do
			run, since = a.by, min(since, a.by.from)
		}
		if !a.answer.ambiguous() || !c.witnessed(route, call{a, m}, since) {
			since = min(since, a.to)
			continue
		}
		since = a.to
		if a.by.once { // it cannot wait for more strikes
			spent++
		} else {
			strikes++
		}
	}
	return spent + max(strikes-freeStrikes, 0) + c.faults(by) + c.attemptsWithoutFunction(route, m, by)
}

// witnessed reports whether the relay got another message through to the same destination, between a time and
// a refusal.
func (c *checker) witnessed(route int, refused call, since time.Duration) bool {
	destination := c.destination(route, refused.message)
	return slices.ContainsFunc(startedIn(c.calls(route), span{since, refused.to}), func(other call) bool {
		passed := other.answer == accepted && other.to <= refused.to
		return passed && other.by == refused.by && c.destination(route, other.message) == destination
	})
}
