package health

import (
	"slices"
	"testing"
	"time"
)

var (
	ambiguous    = Failure{Causes: Causes{CauseAmbiguous: true}}
	timedOut     = Failure{Causes: Causes{CauseTimeout: true}}
	unavailable  = Failure{Causes: Causes{CauseDestination: true}}
	noConnection = Failure{Causes: Causes{CauseDestination: true}, Unsent: true}
	unprepared   = Failure{Causes: Causes{CauseUnprepared: true}, Unsent: true}

	unconfirmed = Outage{}
	certain     = Outage{Certain: true}
	throttled   = Outage{Certain: true, Throttled: true}
)

// fixture is a destination with a clock.
type fixture struct {
	Destination
	now time.Time
}

func working() *fixture { return &fixture{now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)} }

func tripped(o Outage) *fixture {
	f := working()
	f.Trip(o, f.now)
	return f
}

// begin begins a probe. A timed one waits until it is due.
func (f *fixture) begin(kind ProbeKind, c Choice) *Probe {
	if kind == ProbeTimed {
		f.now = f.WakeAt()
	}
	return f.ProbeBegan(kind, c, f.now)
}

// fail lets one probe fail for each failure.
func (f *fixture) fail(kind ProbeKind, failures ...Failure) {
	for _, failure := range failures {
		f.ProbeFailed(f.begin(kind, Choice{}), failure, f.now)
	}
}

func times(n int, f Failure) []Failure { return slices.Repeat([]Failure{f}, n) }

// immediate counts the probes of each kind that need no wait.
type immediate [ProbeTimed]int

// exhaust lets probes fail until only a timed one is left.
func (f *fixture) exhaust() (probes immediate) {
	const endless = 100
	for kind := range ProbeTimed {
		for f.Wants(kind, f.now) && probes[kind] < endless {
			f.fail(kind, ambiguous)
			probes[kind]++
		}
	}
	return probes
}

// waits reports whether the next timed probe is due after this time, with its jitter.
func (f *fixture) waits(want time.Duration) bool {
	return (f.WakeAt().Sub(f.now) - want).Abs() <= want/5
}

func TestClosedBreakerWantsNoProbe(t *testing.T) {
	f := working()
	if f.WantsProbe(f.now) || f.Unconfirmed() || f.Searching() || !f.WakeAt().IsZero() {
		t.Errorf("%+v", f.breaker)
	}
}

func TestOnlyTheFirstErrorOpensTheBreaker(t *testing.T) {
	f := working()
	if !f.Trip(unconfirmed, f.now) {
		t.Error("the first error has not opened it")
	}
	due := f.WakeAt()
	if f.Trip(certain, f.now.Add(time.Minute)) || !f.WakeAt().Equal(due) {
		t.Error("the second error has opened it again")
	}
}

func TestTimedProbesBackOff(t *testing.T) {
	f := tripped(certain)
	for _, ms := range []time.Duration{100, 200, 400, 800, 1600, 3200, 6400, 10_000, 10_000} {
		want := ms * time.Millisecond
		if !f.waits(want) {
			t.Fatalf("it waits %v, want about %v", f.WakeAt().Sub(f.now), want)
		}
		if f.WantsProbe(f.WakeAt().Add(-1)) || !f.WantsProbe(f.WakeAt()) {
			t.Fatalf("after %v, the probe is not due at its wake-up time", want)
		}
		f.fail(ProbeTimed, unavailable)
	}
}

func TestProbesWithoutAWaitAreLimited(t *testing.T) {
	all := immediate{ProbeTenant: 4, ProbeFresh: 4, ProbeCheck: 16}
	for _, c := range []struct {
		name   string
		outage Outage
		before func(*fixture)
		want   immediate
	}{
		{"messages may be the cause", unconfirmed, func(*fixture) {}, all},
		{"no message is the cause", certain, func(*fixture) {}, immediate{}},
		{"a later error is certain", unconfirmed, func(f *fixture) { f.Trip(certain, f.now) }, immediate{}},
		{"a later error is ambiguous, but is no probe's", certain, func(f *fixture) { f.Trip(unconfirmed, f.now) }, immediate{}},
		{"a probe's error is ambiguous", certain, func(f *fixture) { f.fail(ProbeTimed, ambiguous) }, all},
		{"timed probes save none up", unconfirmed, func(f *fixture) { f.fail(ProbeTimed, times(3, ambiguous)...) }, all},
		{"unprepared messages use none", unconfirmed, func(f *fixture) { f.fail(ProbeCheck, times(3, unprepared)...) }, all},
		{"a time-out ends only the checks", unconfirmed, func(f *fixture) {
			for kind := range ProbeTimed {
				f.fail(kind, timedOut)
			}
		}, immediate{ProbeTenant: 3, ProbeFresh: 3}},
	} {
		f := tripped(c.outage)
		c.before(f)
		if got := f.exhaust(); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestTimedProbesAllowMoreWithoutAWait(t *testing.T) {
	oneEach := immediate{ProbeTenant: 1, ProbeFresh: 1, ProbeCheck: 1}
	rationed := []immediate{{ProbeFresh: 1}, {}, {ProbeFresh: 1}, {}}
	for _, c := range []struct {
		name    string
		outages []Outage
		want    []immediate
	}{
		{"never confirmed", []Outage{unconfirmed, unconfirmed}, []immediate{oneEach, oneEach, oneEach}},
		{"confirmed at first", []Outage{certain}, rationed},
		{"confirmed later", []Outage{unconfirmed, certain}, rationed},
	} {
		f := working()
		for _, o := range c.outages {
			f.Trip(o, f.now)
		}
		f.fail(ProbeTimed, ambiguous)
		f.exhaust()
		for i, want := range c.want {
			f.fail(ProbeTimed, ambiguous)
			if got := f.exhaust(); got != want {
				t.Errorf("%s, round %d: %v, want %v", c.name, i, got, want)
			}
		}
	}
}

func TestOneProbeOfEachKindRunsAtATime(t *testing.T) {
	for running := range ProbeKinds {
		f := tripped(unconfirmed)
		f.now = f.WakeAt()
		p := f.begin(running, Choice{})
		for kind := range ProbeKinds {
			if got := f.Wants(kind, f.now); got != (kind != running) {
				t.Errorf("beside kind %d, kind %d may begin: %t", running, kind, got)
			}
		}
		f.ProbeCancelled(p)
		if !f.Wants(running, f.now) {
			t.Errorf("a cancelled probe of kind %d has no successor", running)
		}
	}
}

func TestOverdueProbeGetsASuccessor(t *testing.T) {
	f := tripped(certain)
	f.now = f.WakeAt()
	var hung []*Probe
	for _, patience := range []time.Duration{probeOverdue, 2 * probeOverdue} {
		hung = append(hung, f.ProbeBegan(ProbeTimed, Choice{}, f.now))
		f.now = f.now.Add(patience)
		if f.WantsProbe(f.now.Add(-1)) || !f.WantsProbe(f.now) {
			t.Fatalf("the next probe is not due after %v", patience)
		}
	}
	f.Postpone(f.now)
	if f.WantsProbe(f.now) {
		t.Error("it is due although it was postponed")
	}
	f.ProbeBegan(ProbeTimed, Choice{}, f.now)
	f.ProbeFailed(hung[0], unavailable, f.now)
	if f.WantsProbe(f.now.Add(2 * probeMax)) {
		t.Error("the end of a replaced probe allows another")
	}
}

func TestProbeOfAnEarlierOutageChangesNothing(t *testing.T) {
	f := tripped(certain)
	earlier := f.begin(ProbeTimed, Choice{})
	f.Recovered(false)
	f.Trip(certain, f.now)
	current := f.begin(ProbeTimed, Choice{})
	if f.IsCurrent(nil) || f.IsCurrent(earlier) || !f.IsCurrent(current) {
		t.Error("the wrong probe is current")
	}
	f.ProbeCancelled(nil)
	f.ProbeCancelled(earlier)
	if f.WantsProbe(f.now) {
		t.Error("another probe may begin beside the current one")
	}
}

func TestMessagesAreFreshUntilTheNextFreshProbe(t *testing.T) {
	f := tripped(unconfirmed)
	arrival := f.now.Add(1)
	if f.IsFresh(f.now) || !f.IsFresh(arrival) {
		t.Error("messages are not fresh from the beginning of the outage on")
	}
	f.fail(ProbeTimed, ambiguous)
	f.fail(ProbeCheck, ambiguous)
	if !f.IsFresh(arrival) {
		t.Error("other probes have made a message stale")
	}
	f.fail(ProbeFresh, ambiguous)
	if f.IsFresh(arrival) || !f.IsFresh(f.now.Add(1)) {
		t.Error("messages are not fresh from the last fresh probe on")
	}
}

func TestBacklogIsSearchedIfMessagesMayBeTheCause(t *testing.T) {
	const untilLongestWait = 7
	for _, c := range []struct {
		name                   string
		outage                 Outage
		probes                 []Failure
		unconfirmed, searching bool
	}{
		{"an ambiguous error", unconfirmed, nil, true, true},
		{"an ambiguous error after a certain one", certain, []Failure{ambiguous}, true, true},
		{"no answer after a certain error", certain, []Failure{timedOut}, true, true},
		{"a time-out before it was sent", certain, []Failure{{Causes: timedOut.Causes, Unsent: true}}, false, false},
		{"an unprepared message", certain, []Failure{unprepared}, false, false},
		{"unavailable for a short time", certain, times(untilLongestWait-1, unavailable), false, false},
		{"unavailable for a long time", certain, times(untilLongestWait, unavailable), false, true},
		{"no connection for a long time", certain, times(2*untilLongestWait, noConnection), false, false},
	} {
		f := tripped(c.outage)
		f.fail(ProbeTimed, c.probes...)
		if f.Unconfirmed() != c.unconfirmed || f.Searching() != c.searching {
			t.Errorf("%s: in doubt: %t, searching: %t", c.name, f.Unconfirmed(), f.Searching())
		}
	}
}

func TestEveryThirdTimedProbeIsASuspect(t *testing.T) {
	f := tripped(unconfirmed)
	for i, want := range []bool{false, false, true, false, false, true} {
		if f.RetriesSuspect() != want {
			t.Errorf("probe %d should be a suspect: %t", i, want)
		}
		f.fail(ProbeCheck, ambiguous, ambiguous)
		f.fail(ProbeTimed, ambiguous)
	}
}
