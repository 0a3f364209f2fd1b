package health

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

const (
	probeInitial = 100 * time.Millisecond
	probeMax     = 10 * time.Second
)

// ProbeKind says why a message is published while the breaker is open. One probe of each kind may run
// at a time.
type ProbeKind int8

// Only a breaker that is InDoubt has the first two kinds.
const (
	ProbeFresh ProbeKind = iota // a message that has just arrived, without a wait
	ProbeCheck                  // a message that was not tried yet, without a wait
	ProbeTimed                  // any message, after a growing wait
	ProbeKinds
)

// maxTokens is how many probes without a wait may fail. Each timed probe allows one more. Fresh messages
// have their own tokens, so that a backlog of bad messages cannot use them up.
var maxTokens = [ProbeTimed]int{ProbeFresh: 4, ProbeCheck: 16}

// Probe identifies a running probe.
type Probe struct {
	kind   ProbeKind
	outage uint64
}

// Outage describes the error that opens a breaker.
type Outage struct {
	Certain   bool // no message is the cause
	Throttled bool // it is the answer "too many requests"
	Alarm     bool // an operator must act
}

// breaker is a circuit breaker. The zero value is closed.
type breaker struct {
	Outage
	open       bool
	tokens     [ProbeTimed]int
	running    [ProbeKinds]bool
	begun      [ProbeKinds]int
	wait       time.Duration // before the next timed probe
	probeAt    time.Time
	freshAfter time.Time
}

// InDoubt reports whether the breaker is open only because of errors that messages can cause.
func (d *Destination) InDoubt() bool { return d.breaker.open && !d.breaker.Certain }

// Trip opens the breaker. It returns false if it was open already.
func (d *Destination) Trip(o Outage, now time.Time) (opened bool) {
	if b := &d.breaker; b.open {
		b.Certain, b.Alarm = b.Certain || o.Certain, b.Alarm || o.Alarm
		return false
	}
	d.breaker = breaker{Outage: o, open: true, tokens: maxTokens, wait: probeInitial, freshAfter: now}
	d.HasMessages()
	d.Postpone(now)
	return true
}

// WakeAt returns when the next timed probe is due. It is zero if the breaker is closed.
func (d *Destination) WakeAt() time.Time { return d.breaker.probeAt }

// Postpone restarts the wait for the next timed probe.
func (d *Destination) Postpone(now time.Time) {
	d.breaker.probeAt = now.Add(backoff.Jittered(d.breaker.wait))
}

// Wants reports whether a probe of this kind may begin.
func (d *Destination) Wants(kind ProbeKind, now time.Time) bool {
	switch b := &d.breaker; {
	case !b.open || b.running[kind]:
		return false
	case kind == ProbeTimed:
		return !now.Before(b.probeAt)
	default:
		return !b.Certain && b.tokens[kind] > 0
	}
}

// WantsProbe reports whether a probe of any kind may begin.
func (d *Destination) WantsProbe(now time.Time) bool {
	return d.Wants(ProbeFresh, now) || d.Wants(ProbeCheck, now) || d.Wants(ProbeTimed, now)
}

// IsFresh reports whether a message that arrived at the given time may be a ProbeFresh.
func (d *Destination) IsFresh(arrived time.Time) bool { return arrived.After(d.breaker.freshAfter) }

// Probes counts the probes of a kind in the present outage.
func (d *Destination) Probes(kind ProbeKind) int { return d.breaker.begun[kind] }

// ProbeBegan records that a probe is being published.
func (d *Destination) ProbeBegan(kind ProbeKind, now time.Time) *Probe {
	b := &d.breaker
	b.running[kind] = true
	if b.begun[kind]++; kind == ProbeFresh {
		b.freshAfter = now
	}
	return &Probe{kind, d.outages}
}

// IsCurrent reports whether p probes the present outage. p may be nil.
func (d *Destination) IsCurrent(p *Probe) bool { return p != nil && p.outage == d.outages }

// ProbeCancelled records that a probe has ended without a result. p may be nil.
func (d *Destination) ProbeCancelled(p *Probe) {
	if d.IsCurrent(p) {
		d.breaker.running[p.kind] = false
	}
}

// ProbeFailed records that a current probe was refused.
func (d *Destination) ProbeFailed(p *Probe, seen Causes, now time.Time) {
	d.ProbeCancelled(p)
	switch b := &d.breaker; {
	case seen[CauseUnprepared]: // the destination did not see it
	case p.kind == ProbeTimed:
		for kind, limit := range maxTokens {
			b.tokens[kind] = min(b.tokens[kind]+1, limit)
		}
		b.wait = min(2*b.wait, probeMax)
		d.Postpone(now)
	case seen[CauseSilence] && p.kind == ProbeCheck:
		b.tokens[p.kind] = 0
	default:
		b.tokens[p.kind]--
	}
}
