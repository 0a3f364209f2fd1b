package simulation

import (
	"cmp"
	"slices"
	"time"
)

// Probes rotate over tenants, and over the oldest, the newest and a random key.
const (
	// fewProbes reach a tenant's newest key: two rotations, because a probe can meet a crash that the one
	// before it has caused.
	fewProbes = 6
	// Every third probe is random. With this many for each key per acceptable key, they all miss
	// in less than one of a million searches: e^(-42/3).
	probesPerRatio = 42
)

// breaker names a circuit breaker. Without a relay it stands for those of all relays.
type breaker struct {
	relay       *lifetime
	destination string
	shard       int // it counts only while its relay holds this one
}

// silence is a time in which a circuit breaker may be open: from a refusal until the next clear answer.
type silence struct {
	span
	certain bool  // the destination has said that it is unavailable, so each probe waits for its time
	hung    cover // calls without an answer, for which the next probe waits
	search  *search
}

// search has the keys that wait in a silence.
type search struct {
	refused map[string]*refusedKeys // by tenant
	tenants int
}

type refusedKeys struct {
	keys   map[string]bool
	newest time.Duration // when the last of their messages joined
}

// probes checks that each silence in some parts of a wait ends in time. It returns what is left of the parts.
// The limit is a time, so it also holds how often probes come.
func (t *timeline) probes(w wait, parts []span) []span {
	m := w.call.message
	var explained []span
	silences := t.silences(breaker{w.holder(), t.destination(t.route, m), m.shard})
	for i := range silences {
		s := &silences[i]
		if !s.overlaps(w.span) {
			continue
		}
		explained = append(explained, s.hung...)
		for _, part := range parts {
			part = part.within(s.span)
			if part.length() <= 0 {
				continue
			}
			if t.isRefused(m, s.span) { // probes look for others
				explained = append(explained, part)
				continue
			}
			allowed := t.allowedProbes(w, s, part)
			if allowed == 0 {
				continue
			}
			explained = append(explained, part)
			var waited time.Duration
			for _, gap := range s.hung.gaps(part) {
				waited += gap.length()
			}
			if waited > time.Duration(allowed)*probeInterval && !t.atLimit(part) {
				t.report(violation{rule: ruleProbes, route: t.route, message: m, during: part},
					"waits from %v to %v while no message gets through, which is time for more than %d probes", part.from, part.to, allowed)
			}
		}
	}
	return union(explained).gaps(parts...)
}

// allowedProbes returns how many timed probes a healthy message may wait for. With 0, the silence explains no wait.
//
// Guarantee 6: "is found within a few probes".
// Guarantee 6: "An older one is found by random probes".
func (t *timeline) allowedProbes(w wait, s *silence, part span) int {
	m, sender := w.call.message, w.call.by
	if s.search == nil {
		s.search = t.searchIn(s.span, w.call)
	}
	if len(s.search.refused) == 0 && !s.certain {
		return 0
	}
	tenant := t.tenantOf(m, sender)
	refused := s.search.refused[tenant]
	newestIsAcceptable := refused == nil || refused.newest < m.joins().from
	crowdedOut := t.plan.hasTinyMemory()                   // a few refused messages fill the memory
	if t.plan.Routes[t.route].Receiver.Placeholder != "" { // each destination keeps some
		crowdedOut = t.plan.window()/len(topics) <= keySlots
	}
	switch {
	case newestIsAcceptable && !s.certain && !crowdedOut && !t.mayNeedTrial(m, part.from):
		return 0 // some probes do not wait
	case newestIsAcceptable:
		return s.search.tenants * fewProbes
	}
	acceptable := map[string]bool{m.keyOrName(): true}
	for _, other := range t.waits {
		o := other.call.message
		alike := t.tenantOf(o, sender) == tenant && t.destination(t.route, o) == t.destination(t.route, m)
		if alike && other.from <= part.from && other.to >= part.to && !refused.keys[o.keyOrName()] {
			acceptable[o.keyOrName()] = true
		}
	}
	return s.search.tenants * probesPerRatio * (len(refused.keys) + len(acceptable)) / len(acceptable)
}

// mayNeedTrial reports whether a message may have been in flight when a relay crashed again. Trials come one at a
// time, so they wait for timed probes.
//
// Guarantee 5: "After two crashes in a row".
func (t *timeline) mayNeedTrial(m *message, at time.Duration) bool {
	crashes := t.faults(at)
	return crashes >= 2 && t.faults(m.tx.from) < crashes
}

// searchIn collects the messages that wait for the destination of a call at any time of a silence.
func (t *timeline) searchIn(during span, of call) *search {
	s := &search{refused: map[string]*refusedKeys{}}
	tenants := map[string]bool{}
	for _, m := range t.past.messages {
		unsent := span{m.joins().from, forever}
		if first := m.on[t.route].first; first != nil {
			unsent.to = first.to
		}
		if !m.committed() || !unsent.overlaps(during) || t.destination(t.route, m) != t.destination(t.route, of.message) {
			continue
		}
		tenant := t.tenantOf(m, of.by)
		tenants[tenant] = true
		if !t.isRefused(m, during) {
			continue
		}
		if s.refused[tenant] == nil {
			s.refused[tenant] = &refusedKeys{keys: map[string]bool{}}
		}
		r := s.refused[tenant]
		r.keys[m.keyOrName()], r.newest = true, max(r.newest, m.joins().to)
	}
	s.tenants = len(tenants)
	return s
}

// isRefused reports whether the destination may refuse this message in the given time, although it accepts others.
func (t *timeline) isRefused(m *message, during span) bool {
	return t.refusedByOutage(m, during) || slices.ContainsFunc(m.on[t.route].attempts, func(a *attempt) bool {
		return a.answer.refusal() && !a.blameless && a.to >= during.from
	})
}

func (t *timeline) refusedByOutage(m *message, during span) bool {
	return slices.ContainsFunc(t.past.routes[t.route].outages, func(o *refusing) bool {
		return o.selective() && o.Answer.refusal() && o.overlaps(during) && o.hits(m)
	})
}

// keyOrName treats each message without a key as a key of its own.
func (m *message) keyOrName() string { return cmp.Or(m.key, m.name) }

// silences returns the times in which a circuit breaker may have been open.
func (t *timeline) silences(b breaker) []silence {
	all, known := t.silentAt[b]
	if known {
		return all
	}
	for _, l := range t.past.relays {
		if b.relay != nil && l != b.relay {
			continue
		}
		calls := slices.DeleteFunc(slices.Clone(t.calls(t.route)), func(a call) bool {
			return a.by != l || t.destination(t.route, a.message) != b.destination
		})
		for _, s := range silencesIn(calls, l.to) {
			for _, held := range t.heldBy(l, b.shard).overlapping(s.span) {
				part := s
				part.span = s.within(held)
				all = append(all, part)
			}
		}
	}
	t.silentAt[b] = all
	return all
}

// heldBy returns when a relay had a shard, or was about to hand it over or to take it again.
func (t *timeline) heldBy(l *lifetime, shard int) cover {
	var all []span
	for _, held := range t.past.routes[t.route].tenures {
		if held.by == l && held.shard == shard {
			all = append(all, held.plus(handoverTime))
		}
	}
	return union(all)
}

// silencesIn finds the silences in the calls of one relay to one destination.
func silencesIn(calls []call, exit time.Duration) (all []silence) {
	slices.SortStableFunc(calls, func(a, b call) int { return cmp.Compare(a.to, b.to) })
	var open *silence
	for _, a := range calls {
		if a.batchFailed() { // it says nothing about the destination
			if open != nil {
				open.hung = union(open.hung, []span{a.within(open.span)})
			}
			continue
		}
		if !a.answer.refusal() {
			if open != nil && a.from >= open.from {
				open.to = a.to
				all, open = append(all, *open), nil
			}
			continue
		}
		if open == nil {
			open = &silence{span: span{a.to, exit}}
		} else if a.answer == hang {
			open.hung = union(open.hung, []span{a.within(open.span)})
		}
		open.certain = open.certain || !a.answer.ambiguous()
	}
	if open != nil {
		all = append(all, *open)
	}
	return all
}
