package health

import (
	"cmp"
	"time"
)

// An ambiguous error or a timeout can be the fault of the message or of the destination. Other messages decide:
//
//   - If none is accepted, the destination is down, and no message spends an attempt.
//   - If another message is accepted between two refusals of a message, that is a strike against this message.
//     Several strikes cost an attempt.
//   - A destination that accepts a message which it has refused before is flaky. Strikes prove less there, so an
//     attempt takes more of them.
//
// A single run is too short for several strikes, and the store keeps only attempts. So there a message that an earlier
// run has parked spends an attempt with its first strike. Any message that the run has delivered allows that strike,
// because it came after the earlier run's refusal.

const (
	// downAfter is how many different messages must be refused in a row before the destination
	// counts as down, while further messages wait.
	downAfter = 16
	// firstStrikes is how many strikes cost a message its first attempt. Each further one takes
	// one strike. Both numbers grow by strikesPerFlakiness for each unit of evidence.flakiness.
	firstStrikes        = 3
	strikesPerFlakiness = 3
	// flakinessHalfLife is the time after which a destination counts as half as flaky.
	flakinessHalfLife = time.Hour
	// StrikesApart is the minimum time between a strike and the refusal before it.
	StrikesApart = 500 * time.Millisecond
	// A parked suspect waits for suspectWait. If other messages are accepted, each further wait is twice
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
	CauseDestination Cause = iota // the error cannot be the message's fault, as when the destination says that it is unavailable
	CauseAmbiguous                // an answer that can mean the message or the destination
	CauseTimeout                  // no answer in time, which can mean the message or the destination
	CauseUnprepared               // the message could not be prepared, so the destination did not see it
)

// isAmbiguous reports whether the message may be at fault as well as the destination.
func (c Cause) isAmbiguous() bool { return c == CauseAmbiguous || c == CauseTimeout }

// Causes says which causes the errors of a call had.
type Causes [CauseUnprepared + 1]bool

// Refusal is one try of a message that ended with an error of outbox.ClassUnavailable.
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
	demoted        bool      // one of them was Demoted
	unprepared     bool      // the last one had CauseUnprepared
	othersAccepted bool      // another message was accepted between two of them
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
	StepLater               // it stays in flight, and is published again after StrikesApart
	StepPark                // it is parked as pending, and spends no attempt
	StepAttempt             // it spends an attempt
)

// Decision says what follows from a refusal, for the message and for the destination.
type Decision struct {
	Step Step
	Wait time.Duration // for StepPark
	Down bool          // the destination counts as down from now on
}

// evidence decides for one destination who is at fault. It does no I/O and has no lock.
type evidence struct {
	lastAccepted  uint64 // number of the latest call in which a message was accepted
	refusedInARow int    // messages that were refused for the first time since the last clear answer
	flakiness     int    // the most strikes of a suspect that was accepted after all, plus one
	flakinessAt   time.Time
}

// answered notes a clear answer about a message: it was accepted, or rejected for its own fault.
func (e *evidence) answered() { e.refusedInARow = 0 }

// accepted notes that a message was accepted, in the call with this number. s is nil unless it was refused before.
func (e *evidence) accepted(s *Suspect, call uint64, now time.Time) {
	e.lastAccepted = max(e.lastAccepted, call)
	if s != nil && s.ambiguous && s.strikes+1 >= e.flakinessNow(now) {
		e.flakiness = s.strikes + 1
		e.flakinessAt = now
	}
}

// flakinessNow returns the flakiness, halved for each flakinessHalfLife that has passed since it was set.
func (e *evidence) flakinessNow(now time.Time) int {
	return e.flakiness >> uint64(now.Sub(e.flakinessAt)/flakinessHalfLife)
}

// refused records a refusal in s, and decides what follows. The first step that applies to the message wins.
// TestRulesOfARefusal has an example of each rule.
func (e *evidence) refused(s *Suspect, refusal Refusal) Decision {
	f := e.compare(s, refusal)
	e.record(s, f)

	if f.isStrike() {
		spendsAttempt := e.addStrike(s, f.At)
		if spendsAttempt {
			return Decision{Step: StepAttempt}
		}
	}
	opensBreaker := e.blamesDestination(s, f)
	isDown := opensBreaker || f.Down
	switch {
	case s.staysForStrike(f, isDown):
		return Decision{Step: StepLater}
	case s.mustPark(f, isDown):
		return Decision{Step: StepPark, Wait: s.park(), Down: opensBreaker}
	}
	return Decision{Step: StepAgain, Down: opensBreaker}
}

// finding is a refusal, compared with the earlier ones of its message.
type finding struct {
	Refusal
	isFirst       bool // the message was not refused before, as far as this lease knows
	acceptedSince bool // another message was accepted since the previous refusal
	isSpaced      bool // the previous refusal is at least StrikesApart ago
	isExcused     bool // it is a 401 or 403 within deniedGrace
}

// compare relates a refusal to what is known of its message. It changes nothing.
func (e *evidence) compare(s *Suspect, refusal Refusal) finding {
	f := finding{
		Refusal:  refusal,
		isFirst:  s.first.IsZero(),
		isSpaced: refusal.At.Sub(s.last) >= StrikesApart,
	}
	since := cmp.Or(s.since, refusal.At)
	f.isExcused = refusal.Denied && refusal.At.Sub(since) < deniedGrace
	switch {
	case f.isFirst:
	case s.inherited: // each call of this run came after the refusal in the earlier run
		f.acceptedSince = e.lastAccepted > 0
	default: // a call that began before the previous refusal shows nothing: the destination may have gone down in between
		f.acceptedSince = e.lastAccepted > s.calls
	}
	return f
}

// record adds a refusal to the history of its message, and to that of the destination.
func (e *evidence) record(s *Suspect, f finding) {
	if f.isFirst {
		s.first = f.At
		s.since = cmp.Or(s.since, f.At)
	}
	s.last = f.At
	s.calls = f.Calls
	s.unprepared = f.Cause == CauseUnprepared
	if f.Cause.isAmbiguous() {
		s.ambiguous = true
	}
	if f.acceptedSince {
		s.othersAccepted = true
	}
	if f.isExcused { // no strike can come in this run, so the message need not stay for one
		s.inherited = false
	}
	// The refusal of a demoted message is expected, so it is no sign of an outage.
	if f.isFirst && f.Cause.isAmbiguous() && !f.Demoted {
		e.refusedInARow++
	}
}

// isStrike reports whether the refusal counts against the message.
func (f finding) isStrike() bool {
	switch {
	case !f.Cause.isAmbiguous(): // the error says that the message is not at fault
		return false
	case !f.acceptedSince: // the destination may be down
		return false
	case !f.Alone: // another message of the call may be the cause
		return false
	case !f.isSpaced: // one short disturbance may have caused both refusals
		return false
	}
	return !f.isExcused
}

// addStrike counts a strike against the message, and reports whether that costs it an attempt.
func (e *evidence) addStrike(s *Suspect, now time.Time) (spendsAttempt bool) {
	s.strikes++
	needed := firstStrikes
	if s.spent > 0 || s.inherited {
		needed = 1
	}
	needed += strikesPerFlakiness * e.flakinessNow(now)
	s.inherited = false
	if s.strikes-s.spent < needed {
		return false
	}
	s.spent = s.strikes
	s.waits = 0
	return true
}

// blamesDestination reports whether the refusal opens the destination's circuit breaker.
func (e *evidence) blamesDestination(s *Suspect, f finding) bool {
	switch {
	case f.Cause == CauseDestination: // the message cannot be the cause
		return true
	case f.Cause == CauseUnprepared: // it has not seen the message
		return false
	case f.OthersAnswered || s.othersAccepted: // it works for other messages
		return false
	case f.Demoted: // it is known to refuse such messages, and to accept others
		return false
	case f.Cause == CauseTimeout: // trying other messages would take a timeout each
		return true
	case e.refusedInARow >= downAfter: // so many messages are unlikely to be bad
		return true
	}
	return !f.isFirst && !f.OthersWaiting // there is no other message to compare it with
}

// staysForStrike reports whether a message that an earlier single run has parked stays in flight, so that it can get its
// strike. If it were parked again, each run would end without one, and the message would never fail.
func (s *Suspect) staysForStrike(f finding, isDown bool) bool {
	if !s.inherited || !f.Cause.isAmbiguous() || isDown {
		return false
	}
	return f.isFirst || f.OthersWaiting || f.acceptedSince
}

// mustPark reports whether the message waits in the store for its next try, where an operator can see and discard it.
func (s *Suspect) mustPark(f finding, isDown bool) bool {
	if s.parked || s.unprepared { // an immediate try would fail again
		return true
	}
	// While other messages may get through, a message that is refused again must not take their calls.
	isRefusedAgain := f.Cause.isAmbiguous() && !f.isFirst
	if isRefusedAgain && (s.othersAccepted || !isDown) {
		return true
	}
	// In an outage it stays in memory at first, so that a short one causes no writes.
	limit := parkAnyAfter
	if f.Cause == CauseAmbiguous {
		limit = parkAmbiguousAfter
	}
	return f.At.Sub(s.first) >= limit
}

// park records that the message is parked, and returns for how long.
func (s *Suspect) park() time.Duration {
	s.parked = true
	wait := min(suspectWait<<s.waits, suspectWaitMax)
	if wait < suspectWaitMax && (s.othersAccepted || s.unprepared) {
		s.waits++
	}
	return wait
}
