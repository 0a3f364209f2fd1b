package simulation

import (
	"slices"
	"time"
)

// How long each kind of fault may go on delaying messages. The numbers are from package relay, and include
// the relay's jitter of a fifth. They do not shrink in real time.
const (
	// probeInterval is the longest wait between two probes of an open circuit breaker.
	probeInterval = 12 * time.Second
	// storeBackoff is the longest wait between two requests to a store that fails.
	storeBackoff = 5 * time.Second
	// handoverTime covers the looks at the roster and at the leases, by the old and the new holder.
	handoverTime = 2 * time.Second
	// yieldTime is how long a relay that cannot send keeps its shards beside a healthy one.
	yieldTime = 10*time.Second + 2*probeInterval
	// suspectWait is how long a message stays parked after an outage has refused it.
	suspectWait = 36 * time.Second
	// trialTime is how long a relay tries messages one at a time after two crashes. Each further crash doubles it.
	trialTime, maxTrialDoublings = 2 * time.Second, 5
	// After a 429, calls are spaced by up to slowestPace, until paceLasts has passed.
	slowestPace, paceLasts = time.Second, time.Minute
)

// excuses returns the times in which guarantee 5 lets the messages of a destination wait.
func (t *timeline) excuses(destination string) cover {
	excused, known := t.excusedBy[destination]
	if !known {
		excused = union(t.outageTimes(destination), t.faultTimes(), t.handoverTimes())
		t.excusedBy[destination] = excused
	}
	return excused
}

// outageTimes covers each outage of the whole destination, and each 429, until the next probe has ended. With an
// explicit limit, the messages of any destination can stop the route's reading.
//
// Guarantee 5: "After an outage, it is the next probe, within 12 s".
// Guarantee 5: "one destination's backlog delays the others".
func (t *timeline) outageTimes(destination string) []span {
	shared := t.plan.Limits.ParkedPending > 0
	var all []span
	for _, o := range t.past.routes[t.route].outages {
		if !o.selective() && !o.crash && (o.Topic == "" || o.Topic == destination || shared) {
			all = append(all, o.span)
		}
	}
	for _, a := range t.calls(t.route) {
		if a.answer == throttled && (t.destination(t.route, a.message) == destination || shared) {
			all = append(all, a.span)
		}
	}
	return t.untilCallsEnd(later(t.untilCallsEnd(all), probeInterval))
}

// faultTimes covers each fault of a relay until its leases have expired, the store's backoff has passed, and the
// next holder has ended its trials.
//
// Guarantee 5: "After a crash, that is when the lease expires".
// Guarantee 5: "After a database outage, it is the next request, within 5 s".
func (t *timeline) faultTimes() (all []span) {
	for _, l := range t.past.relays {
		for _, f := range l.faults {
			f.to = max(f.from+t.scale(t.plan.lease()), f.to+storeBackoff)
			if crashes := t.faults(f.from); crashes > 1 {
				f.to += trialTime << min(crashes-2, maxTrialDoublings)
			}
			all = append(all, f.plus(handoverTime))
		}
	}
	return t.untilCallsEnd(all)
}

// trialTimes covers each call that a relay has recorded as a crash trial.
//
// Guarantee 5: "the messages that may have been in flight are sent one at a time".
func (t *timeline) trialTimes() cover {
	var all []span
	for _, m := range t.past.messages {
		d := &m.on[t.route]
		for _, charged := range d.charges {
			next := slices.IndexFunc(d.attempts, func(a *attempt) bool { return a.from >= charged.at })
			if !charged.forTrial || next < 0 {
				continue
			}
			all = append(all, span{charged.at, d.attempts[next].to})
		}
	}
	return union(all)
}

// unreadTimes returns the parts of the trials in which a message that needs none is still unread, because those that wait
// for theirs may fill a small memory.
//
// Guarantee 5: "A memory that holds only a few messages per shard can be filled".
// Guarantee 5: "the messages that may have been in flight are sent one at a time".
func (t *timeline) unreadTimes(w wait, trials cover) (all cover) {
	if !t.plan.holdsFewPerShard() {
		return nil
	}
	unread := span{w.from, w.call.readAt}
	for _, trial := range trials.overlapping(unread) {
		part := trial.within(unread)
		candidates := slices.DeleteFunc(t.backlogAt(part.from), func(m *message) bool { return !t.mayNeedTrial(m, part.from) })
		if part.length() > 0 && len(candidates) > t.plan.window() {
			all = append(all, part)
		}
	}
	return all
}

// handoverTimes covers each handover, which waits for running calls unless it can leave them behind.
//
// Guarantee 5: "A handover waits for the shard's running calls".
// Guarantee 13: "A handover delays the shard's other keys by a few seconds".
func (t *timeline) handoverTimes() []span {
	all, brief := slices.Clone(t.past.handovers), []span(nil)
	if t.leavesCalls(t.route) {
		all, brief = nil, later(t.rosterChanges(t.route), shortCall+handoverTime)
	}
	return append(brief, later(t.untilCallsEnd(later(all, handoverTime)), handoverTime)...)
}

// withheld returns when the shard of a message was with a relay that would not send it: a single run,
// or a misconfigured relay until it had to yield.
//
// Guarantee 5: "keeps a shard until it has finished it".
// Guarantee 5: "A relay that cannot send yields to one that can, in about half a minute".
func (t *timeline) withheld(m *message) cover {
	var all []span
	for _, held := range t.past.routes[t.route].tenures {
		switch {
		case held.shard != m.shard:
		case held.by.once:
			all = append(all, held.span)
		case held.by.refused != unanswered:
			all = append(all, held.within(span{held.from, t.mustYieldAt(held, m)}))
		}
	}
	return union(later(t.untilCallsEnd(later(all, handoverTime)), handoverTime))
}

// mustYieldAt returns when a misconfigured relay has failed for long enough beside a healthy one.
func (t *timeline) mustYieldAt(held *tenure, m *message) time.Duration {
	failing := span{max(held.from, m.joins().to), forever}
	for _, calm := range t.excuses(t.destination(t.route, m)).gaps(failing) {
		if calm.length() >= yieldTime {
			return calm.from + yieldTime
		}
	}
	return forever
}

// rateLimited returns when the messages that a relay has started have used up its rate.
//
// Guarantee 5: "A rate limit spaces the calls".
func (t *timeline) rateLimited(l *lifetime) (all []span) {
	s := l.routes[t.route].Settings
	var interval, paidUntil time.Duration
	if s.Rate > 0 {
		interval = time.Duration(float64(time.Second) / s.Rate)
	}
	if s.TotalRate > 0 { // a relay's part is at least that of one shard
		interval = max(interval, time.Duration(float64(time.Second)/s.TotalRate)*time.Duration(t.plan.Shards))
	}
	for _, a := range t.calls(t.route) {
		if interval > 0 && a.by == l && !a.isGiveUp() {
			paidUntil = min(max(paidUntil, a.from), a.from+time.Second) + t.scale(interval)
			all = append(all, span{a.from, paidUntil})
		}
	}
	return all
}

func later(all []span, by time.Duration) (extended []span) {
	for _, s := range all {
		extended = append(extended, s.plus(by))
	}
	return extended
}

// untilCallsEnd adds the calls that run in some spans.
func (t *timeline) untilCallsEnd(all []span) cover {
	covered := union(all)
	var running []span
	for _, a := range t.calls(t.route) {
		if len(covered.overlapping(a.span)) > 0 {
			running = append(running, a.span)
		}
	}
	return union(covered, running)
}

// paced returns when a relay may have spaced its calls because of a 429.
//
// Guarantee 5: "After a 429, a webhook or handler also slows down by itself".
func (t *timeline) paced(l *lifetime) (all []span) {
	if !l.routes[t.route].Mode.perMessage() {
		return nil
	}
	var until time.Duration
	for _, a := range t.calls(t.route) {
		if a.by == l && a.answer == throttled {
			until = a.to + paceLasts
		}
		if a.by == l && a.from < until {
			all = append(all, span{a.from, a.from + slowestPace})
		}
	}
	return all
}

// lowered returns when a relay may have had no call for a handler, because a lease has lapsed under a long one. The
// limit is at least one, and holds for all handlers of the relay. So this is the time in which one of them runs,
// from the lapse until a brief call of this handler ends two leases after its last long one.
//
// Guarantee 5: "After a lease has expired under long handlers, the worker runs fewer at once".
func (t *timeline) lowered(l *lifetime) (all []span) {
	if l.routes[t.route].Mode != handler {
		return nil
	}
	var handlers []call
	for i, r := range l.routes {
		for _, a := range t.calls(i) {
			if r.Mode == handler && a.by == l {
				handlers = append(handlers, a)
			}
		}
	}
	lease := t.scale(t.plan.lease())
	for _, lapse := range handlers {
		cancelled := lapse.answer == hang && lapse.length() >= lease/3
		if !cancelled || !l.faultIn(span{lapse.to - lease, lapse.to}) {
			continue
		}
		limited := span{lapse.to, t.freedAt(l, lapse.to)}
		for _, a := range handlers {
			all = append(all, a.within(limited))
		}
	}
	return all
}

// freedAt returns when the route's handler is certainly free of a limit that was set at the given time.
func (t *timeline) freedAt(l *lifetime, lowered time.Duration) time.Duration {
	lease, lastLong := t.scale(t.plan.lease()), lowered
	for _, a := range t.calls(t.route) {
		switch {
		case a.by != l:
		case a.length() >= lease/3:
			lastLong = max(lastLong, a.to)
		case a.to >= lastLong+2*lease:
			return a.to
		}
	}
	return forever
}
