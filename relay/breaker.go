package relay

import (
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/postrider/postrider/outbox"
)

const (
	probeInitial = 100 * time.Millisecond
	probeMax     = 10 * time.Second
	// mostChecks is how many further messages are published without a wait, if the messages that
	// opened the breaker may themselves be the cause.
	mostChecks = 16
)

// breaker stops publishing to a destination that is away. While it is open, one message at
// a time is published as a probe, to find out whether the destination is back. The wait
// between probes grows. Once the destination is back it gets a new breaker. The route's mutex
// guards it.
type breaker struct {
	state   breakerState
	checks  int           // how many more checks may be made
	check   *item         // is being published as a check: a probe that is no suspect, and has not waited
	turn    int           // counts the probes
	wait    time.Duration // the wait before the next probe
	probeAt time.Time
	probing bool // a probe is being published
}

type breakerState int8

const (
	breakerClosed breakerState = iota // the destination works, as far as is known
	breakerDoubts                     // no message gets through, but the messages may be the cause
	breakerAway                       // the destination is certainly away
)

func (b *breaker) open() bool     { return b.state != breakerClosed }
func (b *breaker) inDoubt() bool  { return b.state == breakerDoubts }
func (b *breaker) mayCheck() bool { return b.inDoubt() && b.checks > 0 && b.check == nil }

// trip opens the breaker. It returns false if the breaker was already open. Without certain,
// the cause may be one of the messages.
func (b *breaker) trip(now time.Time, certain bool, wake func()) bool {
	opened := !b.open()
	if opened {
		b.state, b.checks, b.wait = breakerDoubts, mostChecks, probeInitial
		b.schedule(now, wake)
	}
	if certain {
		b.state = breakerAway
	}
	return opened
}

// probeFailed doubles the wait before the next probe, and allows one more check. A check that
// fails is used up, and one that times out uses up all. A message that could not be prepared has
// shown nothing.
func (b *breaker) probeFailed(it *item, seen causes, now time.Time, wake func()) {
	check := it == b.check
	b.probeEnded(it)
	switch {
	case seen[causeUnprepared]:
	case !check:
		b.wait, b.checks = min(2*b.wait, probeMax), min(b.checks+1, mostChecks)
		b.schedule(now, wake)
	case seen[causeSilence]:
		b.checks = 0
	default:
		b.checks--
	}
}

// schedule plans the next probe. A probe that is planned already only makes the destination
// look once more.
func (b *breaker) schedule(now time.Time, wake func()) {
	wait := jittered(b.wait)
	b.probeAt = now.Add(wait)
	time.AfterFunc(wait, wake)
}

// probeEnded notes that the item is no longer being published as a probe.
func (b *breaker) probeEnded(it *item) {
	if it == b.check {
		b.check = nil
	} else {
		b.probing = false
	}
}

// due reports whether the wait before the next probe is over.
func (b *breaker) due(now time.Time) bool { return !b.probing && !now.Before(b.probeAt) }

// wanted reports whether the open breaker needs a message for a probe now.
func (b *breaker) wanted(now time.Time) bool { return b.mayCheck() || b.due(now) }

// untilProbe is the wait that is left before the next probe; 0 if the breaker is closed.
func (b *breaker) untilProbe(now time.Time) time.Duration {
	if !b.open() {
		return 0
	}
	return b.probeAt.Sub(now)
}

// takeProbe returns the next probe, or nil if it is not time for one. Suspects and other messages
// take turns.
func (d *destination) takeProbe(now time.Time) *call {
	b := d.breaker
	if b.mayCheck() {
		if probe := d.pickProbe(now, (*outlet).pullReady); probe != nil {
			b.check = probe.items[0]
			return probe
		}
	}
	if !b.due(now) {
		return nil
	}
	if d.name != "" && !d.r.mayProbe() {
		b.schedule(now, d.wake)
		return nil
	}
	first, second := (*outlet).pullReady, (*outlet).pullSingle
	if b.inDoubt() {
		first = (*outlet).pullAny // a long run of bad messages may be at the front
	}
	if b.turn%2 == 1 {
		first, second = second, first
	}
	for _, pull := range []func(*outlet, time.Time) []*item{(*outlet).pullTrial, first, second} {
		if probe := d.pickProbe(now, pull); probe != nil {
			b.probing = true
			b.turn++
			return probe
		}
	}
	return nil
}

func (d *destination) pickProbe(now time.Time, pull func(*outlet, time.Time) []*item) *call {
	for range d.outlets {
		o := d.nextOutlet()
		if !o.w.mayCall(now) {
			continue
		}
		if items := pull(o, now); len(items) > 0 {
			return d.r.newCall(o, batch{items: items, probe: true}, now)
		}
	}
	return nil
}

// trip opens the breaker.
func (d *destination) trip(err error, certain bool, now time.Time) {
	if d.r.relay.publishing.Err() != nil {
		d.unreached = outbox.IsUnsent(err)
		return
	}
	if d.breaker.trip(now, certain, d.wake) {
		d.r.outages.begin(d.name, err, now)
		if d.r.relay.once == nil { // a single run reports the outage at its end
			d.watchVerdict(d.breaker, now)
		}
		d.r.noteStuck(d)
	}
	d.enqueue()
}

// available logs that the destination is back, and closes the breaker.
func (d *destination) available(now time.Time) {
	d.r.outages.end(d.name, now)
	d.closeBreaker()
}

func (d *destination) closeBreaker() {
	d.breaker = &breaker{}
	d.r.noteStuck(d)
	for _, o := range d.outlets {
		o.w.kick()
	}
	d.enqueue()
}

// wake makes the destination runnable when a probe is due.
func (d *destination) wake() {
	d.r.mu.Lock()
	defer d.r.mu.Unlock()
	d.enqueue()
	d.r.wakePublisher()
}

func (d *destination) logger() *slog.Logger {
	if d.name == "" {
		return d.r.log
	}
	return d.r.log.With("destination", describeName(d.name))
}

// jittered changes d randomly by up to a fifth, so that waiting callers do not all return
// at once.
func jittered(d time.Duration) time.Duration {
	return time.Duration(float64(d) * (0.8 + 0.4*rand.Float64()))
}
