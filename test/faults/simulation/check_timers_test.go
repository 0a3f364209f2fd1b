package simulation

import (
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/relay"
)

const (
	// timerDelay is how long a running relay may leave a due timer that is not locked.
	timerDelay = 1100 * time.Millisecond
	// firingBackoff is how long a relay may wait before it fires again after a fault.
	firingBackoff = 6 * time.Second
	// fullScanPause is the longest time between two scans of all timers.
	fullScanPause = time.Minute
)

// timers checks that only fired timers are sent, and that they fire on time. A fired one is a message, to
// which the other rules apply.
func (c *checker) timers() {
	for _, t := range c.past.timers {
		m := t.message
		v := violation{rule: ruleTimer, message: m}
		attempted := slices.ContainsFunc(m.on, func(d delivery) bool { return len(d.attempts) > 0 })
		switch {
		case t.fate != timerFired:
			if attempted {
				c.report(v, "is sent, although its timer is %s", t.fate)
			}
		case m.tx.to < t.due-clockGrain:
			c.report(v, "fires at %v, before its time %v", m.tx.to, t.due)
		case slices.ContainsFunc(t.locked, func(s span) bool { return s.from < m.tx.from && m.tx.to < s.to }):
			c.report(v, "fires at %v, while a transaction has locked it", m.tx.to)
		case c.overtakes(t) != nil:
			c.report(v, "fires at %v, before %s, which was due earlier", m.tx.to, c.overtakes(t).message)
		case c.timed:
			if left := c.leftWaiting(t); left.length() > timerDelay+c.slack()+c.longestRoundTrip() {
				c.report(v, "is due, but not fired from %v to %v", left.from, left.to)
			}
		}
	}
}

// overtakes returns a timer of the same key that should have fired before t, or nil.
func (c *checker) overtakes(t *timer) *timer {
	firing := t.message.tx.span
	for _, other := range c.past.timers {
		waited := other.committed < firing.from && other.message.tx.from > firing.to
		if other.fate != timerFired || !waited || other.message.key != t.message.key || other.due >= t.due {
			continue
		}
		if !slices.ContainsFunc(other.locked, firing.overlaps) {
			return other
		}
	}
	return nil
}

// needsFullScan reports whether the timer was scheduled for the distant past while an old snapshot made scans slow.
//
// Guarantee 12: "a timer that is already overdue at its commit can fire up to a minute late".
func (h *history) needsFullScan(t *timer) bool {
	return t.due < t.committed-time.Minute && slices.ContainsFunc(h.snapshots, func(s span) bool { return s.plus(fullScanPause).contains(t.committed) })
}

// leftWaiting returns the longest time in which one relay could have fired the timer.
//
// Guarantee 12: "While a relay or worker runs".
// Guarantee 12: "if an open transaction has locked it".
func (c *checker) leftWaiting(t *timer) span {
	due := span{max(t.due, t.committed), t.message.tx.from}
	if c.past.needsFullScan(t) {
		due.from += fullScanPause
	}
	var all []span
	for _, l := range c.past.relays {
		if !l.once {
			all = append(all, longestGap(due.within(l.serving), t.locked, c.firingPauses(l)))
		}
	}
	return longest(all)
}

// firingPauses returns when a relay need not fire timers, or enqueue the runs of schedules.
func (c *checker) firingPauses(l *lifetime) []span {
	all := later(l.faults, firingBackoff)
	for i, r := range l.routes {
		if !r.Off && r.Settings.Start == relay.StartNow { // the relay waits for the route's position
			all = append(all, span{0, max(c.past.routes[i].began, l.serving.from)}.plus(firingBackoff))
		}
	}
	return all
}

// timersFired checks that no timer is left.
func (c *checker) timersFired() {
	for _, t := range c.past.timers {
		if t.fate == timerWaits {
			c.report(violation{rule: ruleTimer, message: t.message}, "has not fired at %v, and is due at %v", c.seen.to, t.due)
		}
	}
}

func TestCheckerNoticesWrongTimers(t *testing.T) {
	for name, falsify := range map[string]func(*timer){
		"cancelled": func(t *timer) { t.fate = timerCancelled },
		"early":     func(t *timer) { t.due += 2 * timerDelay },
		"late":      func(t *timer) { t.message.tx.span = span{t.due + 2*timerDelay, t.due + 2*timerDelay} },
		"locked":    func(t *timer) { t.locked = []span{always} },
		"never":     func(t *timer) { t.fate, t.message.on[0] = timerWaits, delivery{} },
	} {
		t.Run(name, func(t *testing.T) {
			one := timerLoad{Name: "timer", Topics: onlyA, Timers: 1, Actions: 1}
			w := verify(t, inMemory, plan{Routes: plain, Steps: []step{{Do: one}, {time.Minute, burst("m", 1, 1)}}}, options{timed: true})
			falsify(w.timers[0])
			mustNotice(t, w, ruleTimer)
		})
	}
}

// The plans must not lose their point when their random numbers change.
func TestTimersMeetEachFate(t *testing.T) {
	w := verify(t, inMemory, timerPlans[0].plan, options{timed: true})
	for _, want := range []fate{timerFired, timerCancelled, timerReplaced, timerUncommitted} {
		if !slices.ContainsFunc(w.timers, func(t *timer) bool { return t.fate == want }) {
			t.Errorf("no timer is %s", want)
		}
	}
}
