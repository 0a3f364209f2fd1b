package health

import (
	"testing"
	"time"
)

// refuse records an ambiguous refusal of so many messages.
func (f *fixture) refuse(messages int) {
	for range messages {
		f.Refused(&Suspect{}, Refusal{Cause: CauseAmbiguous, At: f.now, OthersWaiting: true})
	}
}

func TestState(t *testing.T) {
	alarm := Outage{Alarm: true}
	for _, c := range []struct {
		name    string
		worked  bool
		refused int
		outages []Outage
		probes  []Failure
		want    State
	}{
		{name: "refusals alone", refused: downAfter, want: Up},
		{name: "a certain error", worked: true, outages: []Outage{certain}, want: Down},
		{name: "some refusals", worked: true, refused: downAfter - 1, outages: []Outage{unconfirmed}, want: Uncertain},
		{name: "many refusals", worked: true, refused: downAfter, outages: []Outage{unconfirmed}, want: Down},
		{name: "never worked, one refusal", refused: 1, outages: []Outage{unconfirmed}, want: Uncertain},
		{name: "never worked, two refusals", refused: 2, outages: []Outage{unconfirmed}, want: Down},
		{name: "never worked, an alarm at first", outages: []Outage{alarm, unconfirmed}, want: Down},
		{name: "never worked, an alarm later", outages: []Outage{unconfirmed, alarm}, want: Down},
		{name: "an alarm after it worked", worked: true, outages: []Outage{alarm}, want: Uncertain},
		{name: "throttled", outages: []Outage{throttled}, probes: []Failure{unavailable}, want: Throttled},
		{name: "throttled after an outage", outages: []Outage{certain, throttled}, want: Throttled},
		{name: "an outage after throttling", outages: []Outage{throttled, certain}, want: Down},
		{name: "a refused probe after throttling", outages: []Outage{throttled}, probes: []Failure{ambiguous}, want: Uncertain},
	} {
		f := working()
		if c.worked {
			f.refuse(downAfter)
			f.Accepted(nil, 1, f.now)
		}
		f.refuse(c.refused)
		for _, o := range c.outages {
			f.Trip(o, f.now)
		}
		f.fail(ProbeTimed, c.probes...)
		if got := f.State(); got != c.want {
			t.Errorf("%s: verdict %d, want %d", c.name, got, c.want)
		}
		f.Recovered(false)
		if got := f.State(); got != Up {
			t.Errorf("%s: verdict %d after the recovery", c.name, got)
		}
	}
}

func TestOutageExpiresWithoutMessages(t *testing.T) {
	const grace = time.Minute
	f := working()
	expiresAfter := func(wait time.Duration) bool {
		f.now = f.now.Add(wait)
		return f.NoMessagesLeft(f.now, grace)
	}
	if expiresAfter(0) || expiresAfter(grace) {
		t.Error("a verdict has expired without an outage")
	}
	f.refuse(downAfter)
	f.Trip(unconfirmed, f.now)
	if expiresAfter(0) || expiresAfter(grace-1) {
		t.Error("the verdict has expired early")
	}
	f.HasMessages()
	if expiresAfter(1) || expiresAfter(grace-1) {
		t.Error("a message has not restarted the wait")
	}
	if !expiresAfter(1) || f.State() != Up {
		t.Error("the verdict has not expired")
	}
	f.Trip(unconfirmed, f.now)
	if f.State() != Uncertain {
		t.Error("the refusals of the expired outage still count")
	}
}

func TestAcceptedMessageIsAnAnswerAndAllowsAStrike(t *testing.T) {
	f := working()
	var s Suspect
	var last Decision
	for call := range uint64(firstStrikes + 1) {
		f.now = f.now.Add(StrikesApart)
		f.Accepted(nil, call, f.now)
		last = f.Refused(&s, Refusal{Cause: CauseAmbiguous, At: f.now, Calls: call, Alone: true})
	}
	if last.Step != StepAttempt || f.Answers() != firstStrikes+1 {
		t.Errorf("%+v after %d answers", last, f.Answers())
	}
}

func TestNeverReachedNeedsAnUnsentCallAndNoAnswer(t *testing.T) {
	for _, c := range []struct{ unsent, answered, want bool }{
		{unsent: true, want: true},
		{unsent: true, answered: true},
		{},
	} {
		var d Destination
		if c.answered {
			d.Answered()
		}
		d.Interrupted(c.unsent)
		if d.NeverReached() != c.want {
			t.Errorf("%+v: got %t", c, d.NeverReached())
		}
	}
}

func TestManyRejectionsPointToTheRelay(t *testing.T) {
	if Rejections(downAfter-1).Many() || !Rejections(downAfter).Many() {
		t.Errorf("many does not begin at %d", downAfter)
	}
}
