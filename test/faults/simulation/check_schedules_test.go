package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/outbox"
)

const (
	// lookBack is how far a changed expression reaches into the past.
	lookBack = time.Minute
	// comebackLookBack is how far a removed schedule reaches into the past when it returns.
	comebackLookBack = 15 * time.Minute
	// startStatements is how many statements a starting relay may need until it has enqueued a run.
	startStatements = 8
)

// has reports whether a time is one of the schedule's.
func (c *checker) has(s schedule, at time.Duration) bool {
	since := at - c.past.firstMinute()
	return since%time.Minute == 0 && slices.ContainsFunc(s.Minutes, func(minute int) bool {
		return minuteOfHour(minute) == minuteOfHour(int(since/time.Minute))
	})
}

// dueIn returns the schedule's times in a span, oldest first.
func (c *checker) dueIn(s schedule, during span) (all []time.Duration) {
	first := c.past.firstMinute()
	for at := first + (during.from - first).Truncate(time.Minute); at <= during.to; at += time.Minute {
		if at >= during.from && c.has(s, at) {
			all = append(all, at)
		}
	}
	return all
}

// scheduleOf returns the relay's schedule for a topic. It has no minutes if there is none.
func (l *lifetime) scheduleOf(topic string) schedule {
	for _, s := range schedulesOf(l.routes) {
		if s.Topic == topic {
			return s
		}
	}
	return schedule{}
}

// schedules checks which times get a run, and when.
func (c *checker) schedules() {
	for i, r := range c.past.cronRuns {
		if problem := c.wrongRun(c.past.cronRuns[:i], r); problem != "" {
			c.report(violation{rule: ruleSchedule, message: r.message}, "for %v, which %s has asked for, %s", r.at, r.by.name, problem)
		}
	}
	for _, l := range c.past.relays {
		if c.timed && !l.once {
			c.punctualRuns(l)
		}
	}
}

// wrongRun says what is wrong with a request for a run. A relay without a schedule has no times, so a removed
// schedule gets no run.
func (c *checker) wrongRun(earlier []*cronRun, r *cronRun) string {
	m, s := r.message, r.by.scheduleOf(r.topic)
	isSameTime := func(other *cronRun) bool { return other.topic == r.topic && other.at == r.at }
	switch {
	case slices.ContainsFunc(earlier, func(other *cronRun) bool { return isSameTime(other) && other.message != m }):
		return "has had another id"
	case !c.has(s, r.at):
		return "is not a time of that relay"
	case !m.committed() && len(m.seqs) > 0:
		return "is in the outbox, although the schedule has not reached it"
	case !r.won:
		return ""
	case len(m.seqs) > 1 || slices.ContainsFunc(earlier, func(other *cronRun) bool { return isSameTime(other) && other.won }):
		return "is enqueued twice"
	case m.tx.to < r.at-clockGrain:
		return "is enqueued before its time"
	case r.at < c.earliestRun(r)-clockGrain:
		return "is from before its schedule or its expression"
	case len(c.dueIn(s, span{r.at + 1, r.readAt - clockGrain})) > 0:
		return "is not the newest due time"
	}
	return ""
}

// earliestRun returns how far a run may reach into the past: to the first start with the schedule, and to a minute before
// a start that has changed the expression, or else to the first time that the old one had missed.
func (c *checker) earliestRun(r *cronRun) time.Duration {
	minutes := r.by.scheduleOf(r.topic).Minutes
	firstWithSchedule, firstWithMinutes := forever, forever
	for _, l := range c.past.relays {
		s := l.scheduleOf(r.topic)
		if len(s.Minutes) > 0 {
			firstWithSchedule = min(firstWithSchedule, l.from)
		}
		if slices.Equal(s.Minutes, minutes) {
			firstWithMinutes = min(firstWithMinutes, l.from)
		}
	}
	before := (&lifetime{routes: c.plan.Routes}).scheduleOf(r.topic).Minutes
	if absent := c.plan.Runs.Absent; absent > 0 && len(before) > 0 {
		firstWithSchedule = -absent
		if slices.Equal(before, minutes) {
			firstWithMinutes = -absent
		}
	}
	earliest, sinceChanges := firstWithMinutes-lookBack, firstWithSchedule
	for _, d := range c.past.declarations {
		if d.topic == r.topic && !d.isNew && d.at <= r.message.tx.from {
			earliest = min(earliest, d.owed)
			if d.at < r.message.tx.from {
				sinceChanges = max(sinceChanges, min(d.by.from-lookBack, d.owed))
			}
		}
	}
	for _, back := range c.past.comebacks {
		if back.topic == r.topic && back.at < r.message.tx.from {
			sinceChanges = max(sinceChanges, back.by.from-comebackLookBack)
		}
	}
	return max(earliest, sinceChanges)
}

// declaredAfter reports whether a schedule is newer than a time, or its expression more than a minute newer while the
// old one had missed nothing by then, or whether it was removed until long after that time.
func (c *checker) declaredAfter(topic string, at, by time.Duration) bool {
	wasRemoved := slices.ContainsFunc(c.past.comebacks, func(back comeback) bool {
		return back.topic == topic && back.at <= by && back.at >= at+comebackLookBack
	})
	return wasRemoved || slices.ContainsFunc(c.past.declarations, func(d declaration) bool {
		return d.topic == topic && (d.isNew && d.at >= at || d.at <= by && d.at >= at+lookBack && d.owed > at)
	})
}

// punctualRuns checks that no time of a relay's schedules waits for long while that relay works. After a minute, a newer
// time or expression may replace it.
//
// Guarantee 15: "within about a second of its time".
// Guarantee 15: "once a relay has taken a lease on the new server".
func (c *checker) punctualRuns(l *lifetime) {
	for _, s := range schedulesOf(l.routes) {
		for _, at := range c.dueIn(s, span{l.from - lookBack, l.serving.to}) {
			due, isLost := span{at, at + lookBack}, false
			for _, r := range c.past.cronRuns {
				if r.topic == s.Topic && r.at == at {
					due.to, isLost = min(due.to, r.message.tx.from), isLost || r.lost
				}
			}
			left := longestGap(due.within(l.serving), c.firingPauses(l))
			isLate := left.length() > timerDelay+c.slack()+startStatements*c.longestRoundTrip()
			if isLate && !isLost && !c.declaredAfter(s.Topic, at, left.to) {
				c.report(violation{rule: ruleSchedule}, "%s enqueues no run of %s for %v from %v to %v", l.name, s.Topic, at, left.from, left.to)
			}
		}
	}
}

// newestTimesRun checks that the newest due time of each schedule that the relays have has a run. A later run of an
// earlier expression replaces it.
func (c *checker) newestTimesRun() {
	for _, s := range schedulesOf(c.seen.config) {
		newest := slices.Max(c.dueIn(s, span{c.seen.from - time.Hour, c.seen.from}))
		hasRun := slices.ContainsFunc(c.past.cronRuns, func(r *cronRun) bool { return r.won && r.topic == s.Topic && r.at >= newest })
		if !hasRun && !c.declaredAfter(s.Topic, newest, forever) {
			c.report(violation{rule: ruleSchedule}, "%s has no run for %v at %v", s.Topic, newest, c.seen.to)
		}
	}
}

// failedRunsHoldNothing checks what an operator sees of failed runs. The rule stalled covers the messages behind them.
func (c *checker) failedRunsHoldNothing(route int, name string) {
	for _, m := range c.past.messages {
		if s := c.seen.listed[listing{name, m.id}]; m.isRun() && s.State == outbox.StateFailed && s.Holds {
			c.report(violation{rule: ruleRun, route: route, message: m}, "has failed, and holds its key at %v", c.seen.to)
		}
	}
}
