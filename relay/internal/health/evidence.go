package health

import (
	"cmp"
	"time"
)

// Some errors can mean the message or the destination. Other messages decide:
//
//   - If none gets through, the destination is down, and no message spends an attempt.
//   - If another message gets through between two refusals of a message, that is a strike
//     against this message. Several strikes cost an attempt.
//   - A destination that accepts a message which it has refused before is flaky. Strikes prove
//     less there, so an attempt takes more of them.
//
// A single run is too short for several strikes, and the store keeps only attempts. So there a message
// that an earlier run has parked spends an attempt with its first strike. Any message that gets through
// in the run is a witness, because it came after the earlier run's refusal.

const (
	// downAfter is how many different messages must be refused in a row before the destination
	// counts as down, while further messages wait.
	downAfter = 16
	// firstStrikes is how many strikes cost a message its first attempt. Each further one takes
	// one strike. Both numbers grow by strikesPerFlakiness for each of evidence.flakinessNow.
	firstStrikes        = 3
	strikesPerFlakiness = 3
	// flakinessHalfLife is the time after which half of the flukes are forgotten.
	flakinessHalfLife = time.Hour
	// StrikesApart is the minimum time between a strike and the refusal before it.
	StrikesApart = 500 * time.Millisecond
	// A parked suspect waits for suspectWait. If others get through, each further wait is twice
	// as long, up to suspectWaitMax.
	suspectWait    = time.Second
	suspectWaitMax = 30 * time.Second
	// While the destination is down, a message that is tried again and again is parked after some
	// time, so that an operator can discard it. A short outage causes no writes.
	parkAmbiguousAfter = 3 * time.Second
	parkAnyAfter       = time.Minute
	// deniedGrace is how long a key waits for somebody to fix a credential or a permission.
	deniedGrace = 24 * time.Hour
)

// Cause is what an error of outbox.ClassUnavailable says.
type Cause int8

const (
	CauseDestination Cause = iota // the destination says that it is unavailable
	CauseAmbiguous                // an answer that can mean the message or the destination
	CauseTimeout                  // no answer in time, which can also mean both
	CauseUnprepared               // the message could not be prepared, so the destination did not see it
)

// Causes says which causes the errors of a call had.
type Causes [CauseUnprepared + 1]bool

// Refusal is one try of a message that ended with such an error.
type Refusal struct {
	Cause          Cause
	At             time.Time
	Tenant         string
	Calls          uint64 // how many calls the route had begun by then
	Unsent         bool   // it has not reached the destination
	Alone          bool   // its call had no other message
	OthersAnswered bool   // the destination gave a clear answer about another message during the call
	OthersWaiting  bool   // messages that are no suspects wait, or are being published
	Down           bool   // the destination already counts as down

	// Denied marks a 401 or 403 that costs no attempt during deniedGrace.
	Denied bool
	// Demoted marks a message that waited behind a burst of refusals; see Destination.Selective.
	Demoted bool
}

// Suspect is what is known of a message that was refused. The zero value is a message that was not.
type Suspect struct {
	first, last    time.Time // of its refusals
	since          time.Time // when its refusals began, as far as is known
	calls          uint64    // Refusal.Calls of the last one
	ambiguous      bool      // one of them could mean the message
	demoted        bool      // one of them was Doubted
	unprepared     bool      // the last one had CauseUnprepared
	othersAccepted bool      // another message got through between two of them
	inherited      bool      // an earlier single run has parked it, and it has had no strike in this one
	parked         bool      // it was parked because of them
	waits          int       // how often its wait has doubled since its last attempt
	strikes        int
	spent          int // strikes that have cost an attempt
}

// Inherit returns the Suspect for a message that was parked before. Earlier refusals of it or its key are not
// stored, so they count from the time when it became due.
func Inherit(due time.Time, singleRun bool) *Suspect {
	return &Suspect{since: due, inherited: singleRun}
}

// WasParked reports whether the message was parked because of its refusals. s may be nil.
func (s *Suspect) WasParked() bool { return s != nil && s.parked }

// WasUnprepared reports whether its last refusal had CauseUnprepared. s may be nil.
func (s *Suspect) WasUnprepared() bool { return s != nil && s.unprepared }

// Step is what happens next to a message that was refused.
type Step int8

const (
	StepAgain   Step = iota // it stays in flight, and is published again
	StepLater               // the same, after StrikesApart
	StepPark                // it is parked as pending, and spends no attempt
	StepAttempt             // it spends an attempt
)

// Decision is the result of a refusal.
type Decision struct {
	Step Step
	Wait time.Duration // for StepPark
	Down bool          // the destination counts as down from now on
}

// evidence decides for one destination who is at fault. It does no I/O and has no lock.
type evidence struct {
	lastAccepted  uint64 // number of the latest call in which a message got through
	refusedInARow int    // messages that were refused for the first time since the last clear answer
	flakiness     int    // the most strikes of a message that got through after all, plus one
	flakinessAt   time.Time
}

// answered notes a clear answer about a message: it was accepted, or rejected for its own fault.
func (e *evidence) answered() { e.refusedInARow = 0 }

// accepted notes that a message got through, in the call with this number. s may be nil.
func (e *evidence) accepted(s *Suspect, call uint64, now time.Time) {
	e.lastAccepted = max(e.lastAccepted, call)
	if s != nil && s.ambiguous && s.strikes+1 >= e.flakinessNow(now) {
		e.flakiness, e.flakinessAt = s.strikes+1, now
	}
}

// flakinessNow returns the flukes that still count.
func (e *evidence) flakinessNow(now time.Time) int {
	return e.flakiness >> uint64(now.Sub(e.flakinessAt)/flakinessHalfLife)
}

// refused notes a refusal in s, and decides what follows.
func (e *evidence) refused(s *Suspect, f Refusal) Decision {
	first := s.first.IsZero()
	// A call that began before the last refusal shows nothing: the destination may have gone down
	// in between.
	witnessed := !first && (e.lastAccepted > s.calls || s.inherited && e.lastAccepted > 0)
	ambiguous := f.Cause == CauseAmbiguous || f.Cause == CauseTimeout
	strike := ambiguous && witnessed && f.Alone && f.At.Sub(s.last) >= StrikesApart
	if first {
		s.first, s.since = f.At, cmp.Or(s.since, f.At)
	}
	if f.Denied && f.At.Sub(s.since) < deniedGrace {
		strike, s.inherited = false, false
	}
	if first && ambiguous && !f.Demoted {
		e.refusedInARow++
	}
	s.last, s.calls, s.unprepared = f.At, f.Calls, f.Cause == CauseUnprepared
	s.ambiguous, s.othersAccepted = s.ambiguous || ambiguous, s.othersAccepted || witnessed
	if strike && e.strike(s, f.At) {
		return Decision{Step: StepAttempt}
	}

	r := Decision{Down: f.Cause == CauseDestination}
	if ambiguous && !f.OthersAnswered && !s.othersAccepted && !f.Demoted {
		r.Down = f.Cause == CauseTimeout || e.refusedInARow >= downAfter || !first && !f.OthersWaiting
	}
	if s.inherited && ambiguous && !r.Down && !f.Down && (first || f.OthersWaiting || witnessed) {
		return Decision{Step: StepLater} // if it were parked, the run would end without a strike
	}
	patience := parkAnyAfter
	if f.Cause == CauseAmbiguous {
		patience = parkAmbiguousAfter
	}
	aside := ambiguous && !first && (s.othersAccepted || !r.Down && !f.Down)
	if aside || s.unprepared || s.parked || f.At.Sub(s.first) >= patience {
		r.Step, r.Wait = StepPark, s.park()
	}
	return r
}

// strike adds a strike. It reports whether the message spends an attempt.
func (e *evidence) strike(s *Suspect, now time.Time) bool {
	s.strikes++
	needed := firstStrikes
	if s.spent > 0 || s.inherited {
		needed = 1
	}
	s.inherited = false
	if s.strikes-s.spent < needed+strikesPerFlakiness*e.flakinessNow(now) {
		return false
	}
	s.spent, s.waits = s.strikes, 0
	return true
}

// park returns how long the message stays parked.
func (s *Suspect) park() time.Duration {
	s.parked = true
	wait := min(suspectWait<<s.waits, suspectWaitMax)
	if wait < suspectWaitMax && (s.othersAccepted || s.unprepared) {
		s.waits++
	}
	return wait
}
