package health

import (
	"strings"
	"testing"
	"time"
)

// selective returns a destination that has accepted a message after it refused others.
func selective() *fixture {
	f := tripped(unconfirmed)
	f.Accepted(nil, 1, f.now)
	f.Recovered(false)
	return f
}

// A story begins with a selective destination. Each word is one event:
//
//	o+ o-         the oldest demoted messages get through, or are refused
//	s+ s-         the backlog probe gets through, or is refused
//	new, suspect  an unconfirmed outage opens the breaker, and such a message closes it
//	certain       a certain outage opens the breaker, and a new message closes it
//
// The result has the backlog probe's next step after each event, or "over" if the destination is not selective.
func TestSelectiveDestinationAndItsBacklogProbe(t *testing.T) {
	for _, c := range []struct{ name, story, want string }{
		{"a success of the oldest ends selectivity", "o+", "over"},
		{"each refusal takes one more success", "o- o+ o+", "newest newest over"},
		{"four successes always suffice", "o- o- o- o- o- o+ o+ o+ o+", strings.Repeat("newest ", 8) + "over"},
		{"a late refusal does not renew selectivity", "o+ o-", "over over"},
		{"a late success is not saved up", "o+ o+ o+ new", "over over over newest"},
		{"the backlog probe stays while it succeeds", "s+ s- o- s+ s+", "newest waits random random random"},
		{"the backlog probe changes sides after a refusal", "s- o- s- o-", "waits random waits newest"},
		{"the backlog probe begins anew after an outage", "s- new", "waits newest"},
		{"selectivity outlasts an outage", "o- new o+ o+", "newest newest newest over"},
		{"a suspect shows that the outage was real", "suspect", "over"},
		{"so does a certain error", "certain", "over"},
	} {
		f := selective()
		var got []string
		for word := range strings.FieldsSeq(c.story) {
			switch word {
			case "o+", "o-":
				f.DemotedCallEnded(word == "o-")
			case "s+", "s-":
				f.BacklogProbeEnded(word == "s-")
			default:
				f.Trip(Outage{Certain: word == "certain"}, f.now)
				f.Recovered(word == "suspect")
			}
			got = append(got, describeBacklogProbe(&f.Destination))
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func describeBacklogProbe(d *Destination) string {
	at, ready := d.NextBacklogProbe()
	switch {
	case ready:
		return positionNames[at]
	case d.Selective():
		return "waits"
	}
	return "over"
}

func TestDemotedMessagesDoNotOpenTheBreaker(t *testing.T) {
	for _, c := range []struct {
		name    string
		f       *fixture
		after   time.Duration // since a message got through
		demoted []bool        // for each refusal
		down    bool
	}{
		{"demoted", selective(), selectiveLifetime - 1, []bool{true}, false},
		{"demoted before it was parked", selective(), 0, []bool{true, false}, false},
		{"not demoted", selective(), 0, []bool{false}, true},
		{"nothing got through for long", selective(), selectiveLifetime, []bool{true}, true},
		{"no longer selective", working(), 0, []bool{true}, true},
	} {
		c.f.Accepted(nil, 1, c.f.now)
		var s Suspect
		for _, demoted := range c.demoted {
			r := c.f.Refused(&s, Refusal{Cause: CauseTimeout, At: c.f.now.Add(c.after), Calls: 2, Demoted: demoted})
			if r.Down != c.down {
				t.Errorf("%s: %+v", c.name, r)
			}
		}
	}
}

func TestSecondBurstMakesTheDestinationSelectiveAgain(t *testing.T) {
	f := tripped(unconfirmed)
	f.Recovered(false)
	f.DemotedCallEnded(true)
	for f.Selective() {
		f.DemotedCallEnded(false)
	}
	f.DemotedCallEnded(true)
	if !f.Selective() {
		t.Error("the second burst counts as an outage")
	}
	f.Trip(certain, f.now)
	f.Recovered(false)
	f.DemotedCallEnded(true)
	if f.Selective() {
		t.Error("the burst is remembered after a later outage")
	}
}
