// Package health decides whether a destination can be sent to, and whether an error is the fault of a
// message or of its destination. Events go in, and a state and a wake-up time come out. It reads no
// clock, starts no goroutine and has no lock.
package health

import "time"

// OutageLifetime is how long an outage is reported without a message to probe with. It exceeds
// suspectWaitMax with its jitter, so a parked suspect comes back in time.
const OutageLifetime = 40 * time.Second

// State is whether a destination can be sent to.
type State int8

// The states of a destination. In each but Up, the circuit breaker is open.
const (
	Up        State = iota // it works, as far as is known
	Throttled              // it limits the rate, which would hold for another relay, too
	Uncertain              // no message gets through, but the messages may be the cause
	Down                   // this relay cannot send to it
)

// Destination is the health of one destination. The zero value is one that works.
type Destination struct {
	breaker      breaker
	evidence     evidence
	rotation     rotation
	backlogProbe backlogProbe
	outages      uint64    // how many have ended; identifies the current one
	answers      uint64    // see Answers
	acceptedAt   time.Time // when a message last got through
	idleSince    time.Time // since when there is no message to probe with; zero: there is one
	selectivity  int       // how many calls with demoted messages must succeed to end Selective
	sawBurst     bool      // a demoted message was refused since the breaker closed
	unreached    bool      // the last call that a stop has ended had sent nothing
}

// State returns the destination's current state.
func (d *Destination) State() State {
	b := &d.breaker
	// With few keys, downAfter is never reached. A wrong secret shows from the first message on.
	neverWorked := d.answers == 0 && (d.evidence.refusedInARow > 1 || b.Alarm)
	switch {
	case !b.open:
		return Up
	case b.Throttled:
		return Throttled
	case b.Certain || d.evidence.refusedInARow >= downAfter || neverWorked:
		return Down
	}
	return Uncertain
}

// Answers counts the clear answers about single messages.
func (d *Destination) Answers() uint64 { return d.answers }

// Answered records a clear answer: a message was accepted, or rejected for its own fault.
func (d *Destination) Answered() {
	d.answers++
	d.rotation.tenants = nil
	d.evidence.answered()
}

// Accepted records that a message got through, in the call with this number. s may be nil.
func (d *Destination) Accepted(s *Suspect, call uint64, now time.Time) {
	d.Answered()
	d.acceptedAt = now
	d.evidence.accepted(s, call, now)
}

// Refused records a refusal in s, and decides what happens to the message.
func (d *Destination) Refused(s *Suspect, f Refusal) Decision {
	if !f.Unsent {
		d.rotation.refused(f.Tenant)
	}
	if f.Demoted {
		s.demoted = true
	}
	// A demoted message's refusal is excused only while the destination is known to accept other messages.
	f.Demoted = s.demoted && d.expectsRefusals() && f.At.Sub(d.acceptedAt) < selectiveLifetime
	return d.evidence.refused(s, f)
}

// Recovered closes the breaker after a clear answer. wasSuspect means that the destination has refused the answered
// message before. If it has not, and the outage was unconfirmed, the refused messages may have been the cause, so the
// destination becomes Selective. Otherwise it stops being Selective.
func (d *Destination) Recovered(wasSuspect bool) {
	if d.Unconfirmed() && !wasSuspect {
		d.selectivity = max(d.selectivity, 1)
	} else {
		d.selectivity = 0
	}
	d.close()
}

// HasMessages records that messages are left which can show whether an outage is over.
func (d *Destination) HasMessages() { d.idleSince = time.Time{} }

// NoMessagesLeft records that there is nothing to probe with. Once that has lasted for grace, the outage expires and
// the breaker closes. If the destination is still unavailable, the next message opens it again.
func (d *Destination) NoMessagesLeft(now time.Time, grace time.Duration) (expired bool) {
	if d.idleSince.IsZero() {
		d.idleSince = now
	}
	if !d.breaker.open || now.Sub(d.idleSince) < grace {
		return false
	}
	d.evidence.answered()
	d.close()
	return true
}

// close ends the outage. Probes that are still running are no longer current.
func (d *Destination) close() {
	d.breaker, d.rotation, d.backlogProbe = breaker{}, rotation{}, backlogProbe{}
	d.sawBurst = false
	d.outages++
}

// Interrupted records that a stop has ended a call. unsent means that the call had sent nothing.
func (d *Destination) Interrupted(unsent bool) { d.unreached = unsent }

// NeverReached reports whether the relay stopped before its first attempt to connect had ended.
func (d *Destination) NeverReached() bool { return d.unreached && d.answers == 0 }

// Rejections counts failures across a route that may have a common cause: messages that have spent their first
// attempt since one got through, or outages of the route's named destinations.
type Rejections int

// Many reports whether the relay is a more likely cause than the messages or destinations.
func (r Rejections) Many() bool { return r >= downAfter }

const (
	// selectiveLifetime is how long after an accepted message the refusal of a demoted one is no sign of an outage.
	selectiveLifetime = time.Minute
	// maxSelectivity is the most calls with demoted messages that must succeed in a row to end Selective.
	maxSelectivity = 4
)

// backlogProbe is the call that goes on probing after the breaker has closed, while the other calls work through the
// demoted messages from the oldest on. It stays at a position as long as messages get through there.
type backlogProbe struct {
	atRandom bool // its position is Random, and not Newest
	refused  bool // it was refused, and pauses until a call with the oldest demoted messages ends
}

// Selective reports whether the destination seems to refuse a burst of messages and accept others. The messages that
// were waiting when it became selective are demoted: they get only some of the calls, and their refusals do not open
// the breaker.
func (d *Destination) Selective() bool { return d.selectivity > 0 }

// DemotedCallEnded records the result of a call with the oldest demoted messages. After a real outage, the first such
// call succeeds, which ends Selective. Once one was refused, each later refusal makes the destination selective
// again, because the backlog may have several bursts.
func (d *Destination) DemotedCallEnded(refused bool) {
	d.backlogProbe.refused = false
	switch {
	case refused && d.expectsRefusals():
		d.selectivity = min(d.selectivity+1, maxSelectivity)
		d.sawBurst = true
	case !refused && d.Selective():
		d.selectivity--
	}
}

// expectsRefusals reports whether the refusal of a demoted message is no sign of an outage.
func (d *Destination) expectsRefusals() bool { return d.Selective() || d.sawBurst }

// NextBacklogProbe returns where the backlog probe takes its next message, and whether it may begin now.
func (d *Destination) NextBacklogProbe() (at Position, ready bool) {
	at = Newest
	if d.backlogProbe.atRandom {
		at = Random
	}
	return at, d.Selective() && !d.backlogProbe.refused
}

// BacklogProbeEnded records the result of the backlog probe. After a refusal, the probe switches between Newest and
// Random, and pauses until the next DemotedCallEnded.
func (d *Destination) BacklogProbeEnded(refused bool) {
	if refused {
		d.backlogProbe = backlogProbe{atRandom: !d.backlogProbe.atRandom, refused: true}
	}
}
