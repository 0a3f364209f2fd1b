package pacing

import (
	"math"
	"time"
)

const (
	// A refusal lowers the rate to paceFactor of what the destination has accepted in a second.
	// The accepted calls count as at least paceGuess, because little is known after an idle period.
	paceFactor = 0.75
	paceGuess  = 16
	// slowestPace is the lowest rate. Below it, the backoff of the breaker spaces the calls.
	slowestPace = 1
	// paceDoubles is how many seconds of accepted calls double the rate. It rises slowly at first,
	// near the rate that was refused, and then faster and faster.
	paceDoubles = 4
	// paceLasts is how long after the last refusal there is a limit at all.
	paceLasts = time.Minute
	// paceSlack is how late a timer may be without lowering the rate.
	paceSlack = 10 * time.Millisecond
)

// Pace limits the calls per second to a destination that has answered "too many requests". The
// zero value sets no limit. It does no I/O and has no lock.
type Pace struct {
	lowered  time.Time // when the rate was last lowered
	round    int       // how often the rate was lowered
	base     float64   // the rate to which it was last lowered
	progress float64   // seconds of accepted calls since the rate was last lowered
	next     time.Time // when the next call may begin

	second        time.Time // when the current second began
	count, before float64   // accepted calls in the current second, and in the previous one
}

// rate returns the calls per second that are allowed now.
func (p *Pace) rate(now time.Time) float64 {
	if p.round == 0 || now.Sub(p.lowered) >= paceLasts {
		return math.Inf(1)
	}
	x := p.progress / paceDoubles
	return p.base * math.Exp2(x*x)
}

// Wait returns the time until the next call may begin. It is not positive if one may begin now.
func (p *Pace) Wait(now time.Time) time.Duration { return p.next.Sub(now) }

// Began notes that a call begins. It returns the round, for Refused.
func (p *Pace) Began(now time.Time) (round int) {
	earliest := now.Add(-paceSlack)
	if p.next.Before(earliest) {
		p.next = earliest
	}
	p.next = p.next.Add(time.Duration(float64(time.Second) / p.rate(now)))
	return p.round
}

// Accepted notes that a call was accepted, which raises the rate.
func (p *Pace) Accepted(now time.Time) {
	p.tick(now)
	p.count++
	p.progress += 1 / p.rate(now)
}

// Refused lowers the rate after the answer "too many requests". round is what Began has returned for the call, so
// that calls which ran at the same time lower the rate only once.
func (p *Pace) Refused(round int, now time.Time) {
	if round != p.round {
		return
	}
	p.tick(now)
	accepted := max(p.count, p.before, paceGuess)
	p.base = max(paceFactor*min(p.rate(now), accepted), slowestPace)
	p.lowered = now
	p.progress = 0
	p.round++
}

// tick advances the one-second window in which accepted calls are counted.
func (p *Pace) tick(now time.Time) {
	switch age := now.Sub(p.second); {
	case age >= 2*time.Second:
		p.second = now
		p.before, p.count = 0, 0
	case age >= time.Second:
		p.second = p.second.Add(time.Second)
		p.before, p.count = p.count, 0
	}
}
