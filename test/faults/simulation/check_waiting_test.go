package simulation

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/admin"
)

// longestIdle is how long a healthy message may wait for a relay that has a free call.
const longestIdle = 4 * time.Second

// wait is the time in which a message is at the head of its key, until the call that it has waited for.
type wait struct {
	span
	call call
}

// timeline has what the rules about waiting need to know of one route. It computes each part once.
type timeline struct {
	*checker
	route int
	waits []wait

	excusedBy map[string]cover      // by destination
	busyOf    map[*lifetime]cover   // nil stands for any relay
	silentAt  map[breaker][]silence // see silences
}

// waiting checks how long healthy messages wait. Time that no fault excuses is explained by a search for an
// acceptable message, or by calls for others in their turn.
func (c *checker) waiting(route int, keys map[string][]*message) {
	t := &timeline{checker: c, route: route, excusedBy: map[string]cover{}, busyOf: map[*lifetime]cover{}, silentAt: map[breaker][]silence{}}
	for _, m := range c.past.messages {
		if w, healthy := t.waitOf(m, keys[m.key]); healthy {
			t.waits = append(t.waits, w)
		}
		t.waits = append(t.waits, t.waitsAfterSplits(m, keys[m.key])...)
	}
	trials := t.trialTimes()
	for _, w := range t.waits {
		if w.length() <= longestIdle {
			continue
		}
		unexcused := t.excuses(c.destination(route, w.call.message)).gaps(w.span)
		if t.mayNeedTrial(w.call.message, w.to) {
			unexcused = trials.gaps(unexcused...)
		} else {
			unexcused = t.unreadTimes(w, trials).gaps(unexcused...)
		}
		rest := t.probes(w, t.withheld(w.call.message).gaps(unexcused...))
		t.idle(w, rest)
		t.turns(w, rest)
	}
}

// waitOf returns the wait for the first attempt that no outage of the whole destination has refused.
//
// Guarantee 5: "A message that was itself rejected may wait for 36 s".
func (t *timeline) waitOf(m *message, key []*message) (w wait, healthy bool) {
	d := &m.on[t.route]
	i := slices.IndexFunc(d.attempts, func(a *attempt) bool { return !a.blameless })
	if i < 0 || len(d.actions) > 0 || !t.owed(t.route, m) {
		return w, false
	}
	a := d.attempts[i]
	w = wait{span{max(m.joins().to, t.past.routes[t.route].began, t.functionAwaitedUntil(t.route, m)), a.from}, call{a, m}}
	if t.refusedByOutage(m, w.span) {
		return w, false
	}
	if i > 0 {
		w.from = min(d.attempts[i-1].to+suspectWait, forever)
	}
	return t.atHead(w, key)
}

// waitsAfterSplits returns the waits that follow failed batches, until the message has an answer of its own.
func (t *timeline) waitsAfterSplits(m *message, key []*message) (all []wait) {
	d := &m.on[t.route]
	if len(d.actions) > 0 || !t.owed(t.route, m) {
		return nil
	}
	for i := 1; i < len(d.attempts) && d.attempts[i-1].batchFailed(); i++ {
		w, healthy := t.atHead(wait{span{d.attempts[i-1].to, d.attempts[i].from}, call{d.attempts[i], m}}, key)
		if healthy && !t.refusedByOutage(m, w.span) {
			all = append(all, w)
		}
	}
	return all
}

// atHead leaves out the part of a wait in which other messages of the key came first.
//
// Guarantee 5: "A message waits for the earlier messages of its key".
func (t *timeline) atHead(w wait, key []*message) (_ wait, healthy bool) {
	if w.length() <= longestIdle {
		return w, w.length() >= 0
	}
	waitsForGrace := slices.ContainsFunc(key, func(other *message) bool {
		return t.mayBlockForTopic(t.route, other, span{w.from, w.to})
	})
	w.from = max(w.from, keyFreeAt(t.route, w.call, key))
	return w, !waitsForGrace && w.length() >= 0
}

// keyFreeAt returns when the other messages of its key stopped holding a call up, or forever if the key is not healthy.
func keyFreeAt(route int, next call, key []*message) (free time.Duration) {
	start := next.from
	for _, other := range key {
		d := &other.on[route]
		if other == next.message || other.tx.from > start {
			continue
		}
		sent, tried := false, false
		for _, a := range d.attempts {
			inSameBatch := a.batch > 0 && a.span == next.span
			if a.from > start || inSameBatch {
				continue
			}
			tried = tried || !a.batchFailed()
			if a.replay == 0 {
				free, sent = max(free, a.to), a.answer == accepted
			}
		}
		if !sent && (tried || other.mayHaveExpired(start) || d.did(admin.Discard, always)) {
			return forever
		}
	}
	return free
}

// holder returns the relay that had a waiting message. If the sender has taken a shard meanwhile, that may have
// been any relay, and the result is nil.
func (w wait) holder() *lifetime {
	if slices.ContainsFunc(w.call.by.acquired, w.contains) {
		return nil
	}
	return w.call.by
}

// idle checks that no call was free for long in these parts of a wait.
func (t *timeline) idle(w wait, parts []span) {
	gap := longest(t.busy(w.holder()).gaps(parts...))
	if gap.length() > longestIdle && !t.atLimit(gap) && !t.mayBeCrowdedOut(w, gap) {
		t.report(violation{rule: ruleIdle, route: t.route, message: w.call.message, during: gap},
			"waits from %v to %v, while %s has a free call", gap.from, gap.to, w.call.by.name)
	}
}

// busy returns when a relay had no free call. nil stands for any relay.
//
// Guarantee 5: "and then for a free call to its destination".
// Guarantee 5: "A slow database delays each read and each result".
func (t *timeline) busy(holder *lifetime) cover {
	busy, known := t.busyOf[holder]
	if known {
		return busy
	}
	for _, l := range t.past.relays {
		if holder == nil || l == holder {
			busy = union(busy, l.busy[t.route], t.lowered(l), t.paced(l), t.rateLimited(l))
		}
	}
	t.busyOf[holder] = busy
	return busy
}

// atLimit reports whether a route's backlog exceeded what the plan lets a relay set aside. That takes an
// explicit limit, a store that can neither reload messages nor limit the parked ones, or huge messages.
//
// Guarantee 5: "A route stops reading when it can set aside no more".
// Guarantee 5: "A memory that holds only a few messages per shard can be filled".
func (t *timeline) atLimit(during span) bool {
	isScattered := slices.ContainsFunc(t.past.routes[t.route].scattered, span{during.from - longestIdle, during.to}.contains)
	if isScattered || t.plan.oneMessageFillsMemory() {
		return true
	}
	limit := t.plan.Limits.ParkedPending
	return limit > 0 && len(t.backlogAt(during.from+longestIdle/2)) >= limit/len(t.plan.Routes)
}

// mayBeCrowdedOut reports whether a tiny memory may be full of messages that wait for probes, or a shard's part
// of it full of parked messages for other destinations.
//
// Guarantee 5: "A memory that holds only a few messages per shard can be filled".
func (t *timeline) mayBeCrowdedOut(w wait, during span) bool {
	hasDestinations := t.plan.Routes[t.route].Receiver.Placeholder != ""
	if hasDestinations && w.call.readAt >= during.to && t.plan.holdsFewPerShard() {
		holdsParked := slices.ContainsFunc(t.calls(t.route), func(a call) bool {
			return a.by == w.call.by && a.wasParked && a.readAt <= during.from && a.from > during.from
		})
		if w.call.wasParked || holdsParked {
			return true
		}
	}
	return t.plan.hasTinyMemory() && slices.ContainsFunc(t.calls(t.route), func(a call) bool {
		return a.answer.refusal() && a.to <= during.from && during.to <= a.to+probeInterval
	})
}

// backlogAt returns the messages that are due at a time, and whose last attempt has not ended.
func (t *timeline) backlogAt(at time.Duration) (backlog []*message) {
	for _, m := range t.past.messages {
		tried := m.on[t.route].attempts
		if m.joins().to <= at && len(tried) > 0 && tried[len(tried)-1].to >= at {
			backlog = append(backlog, m)
		}
	}
	return backlog
}

// tenantOf returns a message's tenant as a relay sees it.
func (t *timeline) tenantOf(m *message, l *lifetime) string {
	if l.routes[t.route].Settings.TenantHeader == "" {
		return ""
	}
	return m.tenant
}
