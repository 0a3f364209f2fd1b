package health

import (
	"strings"
	"testing"
	"time"
)

// selective returns a destination that has accepted a message after it refused others.
func selective() *fixture {
	f := tripped(doubtful)
	f.Passed(nil, 1, f.now)
	f.Recovered(false)
	return f
}

// A story begins with a selective destination. Each word is one event:
//
//	o+ o-  the oldest doubted messages get through, or are refused
//	s+ s-  the same for the scout
//	new, suspect  the breaker opens in doubt, and such a message closes it
//	certain       the breaker opens for certain, and a new message closes it
//
// The result says what the scout does after each event, or that the doubt is over.
func TestDoubtAndItsScout(t *testing.T) {
	for _, c := range []struct{ name, story, want string }{
		{"the oldest end the doubt", "o+", "over"},
		{"each refusal takes one more success", "o- o+ o+", "newest newest over"},
		{"four successes always suffice", "o- o- o- o- o- o+ o+ o+ o+", strings.Repeat("newest ", 8) + "over"},
		{"a late refusal does not renew the doubt", "o+ o-", "over over"},
		{"a late success is not saved up", "o+ o+ o+ new", "over over over newest"},
		{"the scout stays while it succeeds", "s+ s- o- s+ s+", "newest waits random random random"},
		{"the scout changes sides after a refusal", "s- o- s- o-", "waits random waits newest"},
		{"the scout begins anew after an outage", "s- new", "waits newest"},
		{"the distrust outlasts an outage", "o- new o+ o+", "newest newest newest over"},
		{"a suspect shows that the outage was real", "suspect", "over"},
		{"so does a certain error", "certain", "over"},
	} {
		f := selective()
		var got []string
		for word := range strings.FieldsSeq(c.story) {
			switch word {
			case "o+", "o-":
				f.TriedDoubted(word == "o-")
			case "s+", "s-":
				f.Scouted(word == "s-")
			default:
				f.Trip(Outage{Certain: word == "certain"}, f.now)
				f.Recovered(word == "suspect")
			}
			got = append(got, describeScout(&f.Destination))
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func describeScout(d *Destination) string {
	at, ready := d.Scout()
	switch {
	case ready:
		return positionNames[at]
	case d.Selective():
		return "waits"
	}
	return "over"
}

func TestDoubtedMessagesDoNotOpenTheBreaker(t *testing.T) {
	for _, c := range []struct {
		name    string
		f       *fixture
		after   time.Duration // since a message got through
		doubted []bool        // for each refusal
		down    bool
	}{
		{"doubted", selective(), selectiveLifetime - 1, []bool{true}, false},
		{"doubted before it was parked", selective(), 0, []bool{true, false}, false},
		{"not doubted", selective(), 0, []bool{false}, true},
		{"nothing got through for long", selective(), selectiveLifetime, []bool{true}, true},
		{"the doubt is over", working(), 0, []bool{true}, true},
	} {
		c.f.Passed(nil, 1, c.f.now)
		var s Suspect
		for _, doubted := range c.doubted {
			r := c.f.Refused(&s, Refusal{Cause: CauseSilence, At: c.f.now.Add(c.after), Calls: 2, Doubted: doubted})
			if r.Down != c.down {
				t.Errorf("%s: %+v", c.name, r)
			}
		}
	}
}

func TestSecondBurstBringsTheDoubtBack(t *testing.T) {
	f := tripped(doubtful)
	f.Recovered(false)
	f.TriedDoubted(true)
	for f.Selective() {
		f.TriedDoubted(false)
	}
	f.TriedDoubted(true)
	if !f.Selective() {
		t.Error("the second burst counts as an outage")
	}
	f.Trip(certain, f.now)
	f.Recovered(false)
	f.TriedDoubted(true)
	if f.Selective() {
		t.Error("the burst is remembered after a later outage")
	}
}
