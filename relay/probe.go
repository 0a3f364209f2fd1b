package relay

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/postrider/postrider/relay/internal/health"
)

// This file chooses the messages that probe a destination whose circuit breaker is open. Everything in it
// needs the route's mutex.

// picker returns the place of a waiting message among some lines, or a nil line.
type picker func([]*line) (*line, int)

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
		for _, pick := range d.pickers(kind) {
			if o, b := d.pickProbe(pick, now); o != nil {
				b.probe = d.health.ProbeBegan(kind, now)
				return d.r.newCall(o, b, now)
			}
		}
	}
	return nil
}

// pickers returns where to look for the next probe. Bad messages come in bursts, so probes come from
// both ends and from in between. Suspects get every second timed probe.
func (d *destination) pickers(kind health.ProbeKind) []picker {
	even, other := d.health.Probes(kind)%2 == 0, pickFirst
	if d.health.InDoubt() {
		other = pickRandom
	}
	switch {
	case kind == health.ProbeFresh:
		refused := d.refusedKeys()
		return []picker{pickNewest(func(it *item) bool {
			return !it.isDoubted() && d.health.IsFresh(it.page.at) && !refused[it.delivery.Message.Key]
		})}
	case kind == health.ProbeCheck && even:
		return []picker{pickNewest(func(*item) bool { return true })}
	case kind == health.ProbeCheck:
		return []picker{pickOtherKey(d.refusedKeys()), pickFirst}
	case even:
		return []picker{pickTrial, other, pickSuspect}
	}
	return []picker{pickTrial, pickSuspect, other}
}

// refusedKeys returns the keys of the waiting suspects. Without key order, their other messages could use
// up all probes.
func (d *destination) refusedKeys() map[string]bool {
	if d.r.keyed {
		return nil
	}
	refused := map[string]bool{}
	for _, o := range d.outlets {
		for _, it := range o.queue.Line(suspects).Items() {
			refused[it.delivery.Message.Key] = true
		}
	}
	delete(refused, "")
	return refused
}

// pickProbe takes a message that has not expired. The outlet is nil if there is none.
func (d *destination) pickProbe(pick picker, now time.Time) (*outlet, batch) {
	for {
		var lines []*line
		for _, o := range d.outlets {
			if o.w.mayCall(now) {
				lines = append(lines, o.queue.Lines()...)
			}
		}
		l, i := pick(lines)
		if l == nil {
			return nil, batch{}
		}
		o := l.Shard()
		if items := o.pullAt(l, i, now); len(items) > 0 {
			at := slices.Index(d.outlets, o)
			d.outlets = append(slices.Delete(d.outlets, at, at+1), o) // the next probe prefers another shard
			return o, batch{items: items, flow: l.Flow()}
		}
		for _, it := range o.remove(func(it *item) bool { return o.w.expired(it, now) }, o.queue.Lines()...) {
			o.w.endExpired(it)
		}
	}
}

func isSuspects(l *line) bool { return l.Flow() == suspects }

func pickWhere(lines []*line, match func(*line) bool) (*line, int) {
	if at := slices.IndexFunc(lines, match); at >= 0 {
		return lines[at], 0
	}
	return nil, 0
}

func pickFirst(lines []*line) (*line, int) {
	return pickWhere(lines, func(l *line) bool { return !isSuspects(l) })
}

func pickOtherKey(refused map[string]bool) picker {
	return func(lines []*line) (*line, int) {
		for _, l := range slices.DeleteFunc(lines, isSuspects) {
			if at := slices.IndexFunc(l.Items(), func(it *item) bool { return !refused[it.delivery.Message.Key] }); at >= 0 {
				return l, at
			}
		}
		return nil, 0
	}
}

func pickSuspect(lines []*line) (*line, int) { return pickWhere(lines, isSuspects) }

// pickTrial prefers the line with the running trial, because other messages wait for its end.
func pickTrial(lines []*line) (*line, int) {
	return pickWhere(lines, func(l *line) bool { return isSuspects(l) && slices.Contains(l.Items(), l.Shard().w.trials.running()) })
}

func pickRandom(lines []*line) (*line, int) {
	l, _ := pickFirst(lines)
	if l == nil {
		return nil, 0
	}
	return l, rand.IntN(len(l.Items()))
}

func pickNewest(eligible func(*item) bool) picker {
	return func(lines []*line) (newest *line, at int) {
		for _, l := range slices.DeleteFunc(lines, isSuspects) {
			for i, it := range l.Items() {
				if eligible(it) && (newest == nil || !it.olderThan(newest.Items()[at])) {
					newest, at = l, i
				}
			}
		}
		return newest, at
	}
}
