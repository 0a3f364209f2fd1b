package health

import (
	"time"

	"github.com/postrider/postrider/internal/backoff"
)

const (
	// The wait between timed probes doubles from probeInitial to probeMax.
	probeInitial = 100 * time.Millisecond
	probeMax     = 10 * time.Second
	// restartWait is the longest wait after which a destination without a connection may just be restarting. A bad
	// message may have crashed it, so the rotation waits, and the first probe to arrive is the most promising one.
	restartWait = 1600 * time.Millisecond
	// probeOverdue is how long a timed probe may run before the next one begins beside it, because a handler may
	// have no timeout. That time doubles whenever it has passed, so that long timeouts cause few requests.
	probeOverdue = 3 * probeMax
)

// ProbeKind is the reason why a probe may begin now. The rotation chooses its message. One probe of each kind may run
// at a time.
type ProbeKind int8

// All kinds but ProbeTimed begin without a wait, and only while the outage is Unconfirmed.
const (
	ProbeTenant ProbeKind = iota // a tenant that was not refused has messages
	ProbeFresh                   // a message has just arrived
	ProbeCheck                   // other messages were not tried yet
	ProbeTimed                   // a growing wait is over
	ProbeKinds
)

// maxTokens is how many probes without a wait may fail. Each kind has its own tokens, so that a backlog of bad
// messages cannot use up those for new ones, nor a tenant those for the others.
var maxTokens = [ProbeTimed]int{ProbeTenant: 4, ProbeFresh: 4, ProbeCheck: 16}

// Probe identifies a running probe.
type Probe struct {
	Choice
	kind   ProbeKind
	outage uint64 // Destination.outages when it began
	began  time.Time
}

// Outage describes the error that opens a breaker.
type Outage struct {
	Certain   bool // no message is the cause
	Throttled bool // it is the answer "too many requests"
	Alarm     bool // an operator must act
}

// Failure describes a probe that was refused.
type Failure struct {
	Causes Causes
	Unsent bool // it has not reached the destination
}

// breaker is a circuit breaker. The zero value is closed.
type breaker struct {
	Outage     // according to the latest answer
	open       bool
	wasCertain bool            // at some time in this outage
	reached    bool            // a probe has reached the destination
	tokens     [ProbeTimed]int // probes without a wait that may still fail; see maxTokens
	running    [ProbeKinds]bool
	timed      int           // timed probes that have failed and moved the rotation
	timedAt    time.Time     // when the last timed probe began
	patience   time.Duration // how long a timed probe may run before it is overdue; see probeOverdue
	wait       time.Duration // between timed probes, without jitter
	probeAt    time.Time     // when the next timed probe is due
	freshAfter time.Time     // messages that arrive after this time allow a ProbeFresh
}

// Unconfirmed reports whether the breaker is open only because of errors that messages can cause.
func (d *Destination) Unconfirmed() bool { return d.breaker.open && !d.breaker.Certain }

// Searching reports whether probes need a choice among all waiting messages. A destination that claims to be
// unavailable may be wrong, but a short outage is not worth reading a backlog twice.
func (d *Destination) Searching() bool {
	b := &d.breaker
	return d.Unconfirmed() || (b.reached && b.wait == probeMax)
}

// Trip opens the breaker. It returns false if it was open already.
func (d *Destination) Trip(o Outage, now time.Time) (opened bool) {
	b := &d.breaker
	if b.open {
		if o.Alarm {
			b.Alarm = true
		}
		if o.Certain {
			b.Certain, b.wasCertain = true, true
			b.Throttled = o.Throttled
		}
		return false
	}
	*b = breaker{
		Outage:     o,
		open:       true,
		wasCertain: o.Certain,
		tokens:     maxTokens,
		patience:   probeOverdue,
		wait:       probeInitial,
		freshAfter: now,
	}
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
	b := &d.breaker
	switch {
	case !b.open:
		return false
	case kind != ProbeTimed:
		return !b.running[kind] && !b.Certain && b.tokens[kind] > 0
	case b.running[kind] && now.Before(d.OverdueAt()):
		return false
	}
	return !now.Before(b.probeAt)
}

// OverdueAt returns when the running timed probe no longer delays the next.
func (d *Destination) OverdueAt() time.Time { return d.breaker.timedAt.Add(d.breaker.patience) }

// WantsProbe reports whether a probe of any kind may begin.
func (d *Destination) WantsProbe(now time.Time) bool {
	for kind := range ProbeKinds {
		if d.Wants(kind, now) {
			return true
		}
	}
	return false
}

// IsFresh reports whether a message that arrived at the given time allows a ProbeFresh.
func (d *Destination) IsFresh(arrived time.Time) bool { return arrived.After(d.breaker.freshAfter) }

// ProbeBegan records that a probe is being published.
func (d *Destination) ProbeBegan(kind ProbeKind, c Choice, now time.Time) *Probe {
	b := &d.breaker
	switch kind {
	case ProbeFresh:
		b.freshAfter = now
	case ProbeTimed:
		if b.running[kind] {
			b.patience *= 2
		}
		b.timedAt = now
	}
	b.running[kind] = true
	return &Probe{Choice: c, kind: kind, outage: d.outages, began: now}
}

// IsCurrent reports whether p probes the current outage. p may be nil.
func (d *Destination) IsCurrent(p *Probe) bool { return p != nil && p.outage == d.outages }

// isReplaced reports whether another timed probe has begun because p was overdue.
func (d *Destination) isReplaced(p *Probe) bool {
	return p.kind == ProbeTimed && p.began.Before(d.breaker.timedAt)
}

// ProbeCancelled records that a probe has ended without a result. p may be nil.
func (d *Destination) ProbeCancelled(p *Probe) {
	if d.IsCurrent(p) && !d.isReplaced(p) {
		d.breaker.running[p.kind] = false
	}
}

// ProbeFailed records that a current probe was refused. If its message may be the cause, the outage is no
// longer certain.
func (d *Destination) ProbeFailed(p *Probe, f Failure, now time.Time) {
	d.ProbeCancelled(p)
	b := &d.breaker
	if f.Causes[CauseUnprepared] { // the destination did not see it
		return
	}
	if !f.Unsent {
		b.reached = true
		if !f.Causes[CauseDestination] {
			b.Certain, b.Throttled = false, false
		}
	}
	restarting := f.Unsent && b.wait <= restartWait
	if !restarting {
		d.rotate(p)
	}
	switch {
	case d.isReplaced(p):
	case p.kind == ProbeTimed:
		b.refill()
		b.wait = min(2*b.wait, probeMax)
		d.Postpone(now)
	case p.kind == ProbeCheck && f.Causes[CauseTimeout]:
		b.tokens[p.kind] = 0
	default:
		b.tokens[p.kind]--
	}
}

// rotate advances the rotation after p has failed, so that the next probe tries another message.
func (d *Destination) rotate(p *Probe) {
	if p.kind == ProbeTimed {
		d.breaker.timed++
	}
	switch {
	case p.Suspect:
		d.rotation.retry = p.At.otherEnd()
	case p.kind == ProbeFresh: // always the newest
		d.rotation.refused(p.Tenant)
	default:
		d.rotation.advance(p.Choice)
	}
}

// refill allows more probes without a wait, after a timed one has failed. An outage that was certain at some time is
// more likely real, so it gets only a ProbeFresh, after every second timed probe.
func (b *breaker) refill() {
	for kind := range ProbeTimed {
		rationed := kind == ProbeFresh && b.timed%2 == 0
		if !b.wasCertain || rationed {
			b.tokens[kind] = min(b.tokens[kind]+1, maxTokens[kind])
		}
	}
}
