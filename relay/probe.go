package relay

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/health"
)

// This file chooses the messages that probe a destination whose circuit breaker is open. The breaker decides only
// when. One rule decides which: the tenant that was tried longest ago, at the next position of its rotation. Only
// the first message of a key waits in a line, so a probe overtakes nothing.
//
// Everything in this file needs the route's mutex.

// takeProbe returns the next probe, or nil if it is not time for one.
func (d *destination) takeProbe(now time.Time) *call {
	for kind := range health.ProbeKinds {
		if !d.health.Wants(kind, now) {
			continue
		}
		if kind == health.ProbeTimed && d.name != "" && !d.r.mayProbe() {
			d.health.Postpone(now)
			d.wakeForProbe(now)
			break
		}
		o, b := d.pullProbe(kind, now)
		if o == nil {
			continue
		}
		b.probe = d.health.ProbeBegan(kind, health.Choice{Tenant: b.flow.Tenant, Suspect: b.flow == suspects}, now)
		if kind == health.ProbeTimed {
			time.AfterFunc(health.ProbeOverdue, d.wake)
		}
		return d.r.newCall(o, b, now)
	}
	return nil
}

// pullProbe takes a message that has not expired. The outlet is nil if there is none.
func (d *destination) pullProbe(kind health.ProbeKind, now time.Time) (*outlet, batch) {
	for {
		at := d.chooseProbe(kind, now)
		if at.line == nil {
			return nil, batch{}
		}
		o, flow := at.line.Shard(), at.line.Flow()
		items := o.pullAt(at.line, at.index, now)
		if len(items) > 0 {
			return o, batch{items: items, flow: flow}
		}
		for _, it := range o.remove(func(it *item) bool { return o.w.expired(it, now) }, o.queue.Lines()...) {
			o.w.endExpired(it)
		}
	}
}

// chooseProbe returns the message for a probe of this kind, if there is one.
func (d *destination) chooseProbe(kind health.ProbeKind, now time.Time) spot {
	var lines, suspectLines []*line
	for _, l := range d.lines() {
		switch {
		case !l.Shard().w.mayCall(now):
		case l.Flow() == suspects:
			suspectLines = append(suspectLines, l)
		default:
			lines = append(lines, l)
		}
	}
	untried := d.untried(suspectLines)
	switch kind {
	case health.ProbeTenant:
		return d.chooseNext(slices.DeleteFunc(lines, d.wasTried), untried)
	case health.ProbeFresh:
		return d.chooseFresh(lines, untried)
	case health.ProbeCheck:
		return d.chooseNext(lines, untried)
	}

	for _, l := range suspectLines {
		at := slices.Index(l.Items(), l.Shard().w.trials.running())
		if at >= 0 { // other messages wait for the end of its trial
			return spot{l, at}
		}
	}
	if len(suspectLines) > 0 && (len(lines) == 0 || d.health.RetriesSuspect()) {
		return spot{line: suspectLines[rand.IntN(len(suspectLines))]}
	}
	if at := d.chooseNext(lines, untried); at.line != nil {
		return at
	}
	return d.chooseNext(lines, anyItem)
}

func (d *destination) wasTried(l *line) bool { return d.health.LastTried(l.Flow().Tenant) > 0 }

// untried returns a filter for the messages that were not refused. Without key order, it also leaves out the
// other messages of a suspect's key, which could use up all probes.
func (d *destination) untried(suspectLines []*line) filter {
	refusedKeys := map[string]bool{}
	if !d.r.keyed {
		for _, l := range suspectLines {
			for _, it := range l.Items() {
				refusedKeys[it.delivery.Message.Key] = true
			}
		}
		delete(refusedKeys, "")
	}
	return func(w *worker, it *item) bool {
		return !w.suspects[it.delivery.Seq].WasRejected() && !refusedKeys[it.delivery.Message.Key]
	}
}

// chooseNext applies the rule.
func (d *destination) chooseNext(lines []*line, eligible filter) spot {
	lines = d.nextTenants(lines, eligible)
	if len(lines) == 0 {
		return spot{}
	}
	return choose(lines, d.health.Position(lines[0].Flow().Tenant), eligible)
}

// chooseFresh chooses the newest message of the next tenant, among those that have just arrived.
func (d *destination) chooseFresh(lines []*line, untried filter) spot {
	fresh := func(w *worker, it *item) bool { return d.health.IsFresh(it.page.at) && untried(w, it) }
	lines = slices.DeleteFunc(lines, isDoubted)
	return choose(d.nextTenants(lines, fresh), health.Newest, fresh)
}

// nextTenants returns the lines with an eligible message whose tenants were tried longest ago. These are the lines
// of one tenant, or of all that were not tried.
func (d *destination) nextTenants(lines []*line, eligible filter) (next []*line) {
	earliest := uint64(math.MaxUint64)
	for _, l := range lines {
		tried := d.health.LastTried(l.Flow().Tenant)
		if tried > earliest || firstEligible(l, 0, eligible).line == nil {
			continue
		}
		if tried < earliest {
			earliest, next = tried, next[:0]
		}
		next = append(next, l)
	}
	return next
}
