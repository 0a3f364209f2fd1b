package health

import (
	"testing"
	"time"
)

// Each case is one rule of evidence.refused, for a single refusal. TestEvidence has whole series of them.
func TestRulesOfARefusal(t *testing.T) {
	now := time.Unix(1_000_000, 0)
	const previousCall = 5

	// What is known of the message.
	refusedAgo := func(ago time.Duration) Suspect {
		at := now.Add(-ago)
		return Suspect{first: at, last: at, since: at, calls: previousCall, ambiguous: true}
	}
	with := func(s Suspect, change func(*Suspect)) Suspect {
		change(&s)
		return s
	}
	fresh := Suspect{}
	refusedOnce := refusedAgo(time.Second)
	twoStrikes := with(refusedOnce, func(s *Suspect) { s.strikes = 2 })
	fromEarlierRun := *Inherit(now.Add(-time.Hour), true)

	// What is known of the destination.
	noSuccess := evidence{}
	successSince := evidence{lastAccepted: previousCall + 1}

	alone := Refusal{Cause: CauseAmbiguous, Alone: true}
	amongOthers := Refusal{Cause: CauseAmbiguous, Alone: true, OthersWaiting: true}
	denied := Refusal{Cause: CauseAmbiguous, Alone: true, Denied: true}

	attempt := Decision{Step: StepAttempt}
	again := Decision{Step: StepAgain}
	later := Decision{Step: StepLater}
	park := Decision{Step: StepPark, Wait: suspectWait}
	down := Decision{Step: StepAgain, Down: true}
	parkAndDown := Decision{Step: StepPark, Wait: suspectWait, Down: true}

	for _, c := range []struct {
		rule        string
		message     Suspect
		destination evidence
		refusal     Refusal
		want        Decision
	}{
		// isStrike and addStrike
		{"the third strike costs an attempt", twoStrikes, successSince, alone, attempt},
		{"an earlier strike is free", refusedOnce, successSince, alone, park},
		{"after an attempt, each strike costs one", with(refusedOnce, func(s *Suspect) { s.strikes, s.spent = 3, 3 }), successSince, alone, attempt},
		{"a timeout can be a strike", twoStrikes, successSince, Refusal{Cause: CauseTimeout, Alone: true}, attempt},
		{"an unavailable destination causes no strike", twoStrikes, successSince, Refusal{Cause: CauseDestination, Alone: true}, down},
		{"no strike without a success", twoStrikes, noSuccess, amongOthers, park},
		{"no strike by a success that began earlier", twoStrikes, evidence{lastAccepted: previousCall}, amongOthers, park},
		{"no strike in a call with other messages", twoStrikes, successSince, Refusal{Cause: CauseAmbiguous}, park},
		{"no strike right after a refusal", with(twoStrikes, func(s *Suspect) { s.last = now }), successSince, alone, park},
		{"no strike for a 401 or 403 on the first day", twoStrikes, successSince, denied, park},
		{"a 401 or 403 is a strike after a day", with(twoStrikes, func(s *Suspect) { s.since = now.Add(-deniedGrace) }), successSince, denied, attempt},
		{"a flaky destination needs more strikes", twoStrikes, evidence{lastAccepted: previousCall + 1, flakiness: 1, flakinessAt: now}, alone, park},

		// blamesDestination
		{"a destination that says so is down", fresh, noSuccess, Refusal{Cause: CauseDestination}, down},
		{"one ambiguous error shows nothing", fresh, noSuccess, alone, again},
		{"one timeout opens the breaker", fresh, noSuccess, Refusal{Cause: CauseTimeout}, down},
		{"not if other messages were answered", fresh, noSuccess, Refusal{Cause: CauseTimeout, OthersAnswered: true}, again},
		{"not for a demoted message", fresh, noSuccess, Refusal{Cause: CauseTimeout, Demoted: true}, again},
		{"many refused messages open the breaker", fresh, evidence{refusedInARow: downAfter - 1}, amongOthers, down},
		{"the only message opens it when it is refused twice", refusedOnce, noSuccess, alone, down},

		// staysForStrike
		{"a message of an earlier run stays for its strike", fromEarlierRun, noSuccess, alone, later},
		{"that strike costs an attempt", with(refusedOnce, func(s *Suspect) { s.inherited = true }), evidence{lastAccepted: 1}, alone, attempt},
		{"it does not stay in an outage", fromEarlierRun, noSuccess, Refusal{Cause: CauseAmbiguous, Down: true}, again},
		{"it does not stay for an excused 401 or 403", fromEarlierRun, noSuccess, denied, again},

		// mustPark
		{"a message that cannot be prepared is parked at once", fresh, noSuccess, Refusal{Cause: CauseUnprepared}, park},
		{"a message that is refused again makes way for others", refusedOnce, noSuccess, amongOthers, park},
		{"a parked message is parked again", with(refusedOnce, func(s *Suspect) { s.parked = true }), noSuccess, alone, parkAndDown},
		{"in an outage, an ambiguous error parks it soon", refusedAgo(parkAmbiguousAfter), noSuccess, alone, parkAndDown},
		{"another error does not", refusedAgo(parkAmbiguousAfter), noSuccess, Refusal{Cause: CauseDestination}, down},
		{"until the outage has lasted long", refusedAgo(parkAnyAfter), noSuccess, Refusal{Cause: CauseDestination}, parkAndDown},
	} {
		c.refusal.At = now
		if got := c.destination.refused(&c.message, c.refusal); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.rule, got, c.want)
		}
	}
}
