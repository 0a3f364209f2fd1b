package health

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// Each word of a story is one event, and its last letter is the tenant:
//
//	a   a check fails     fa  a fresh probe fails      sa  the probe of a suspect fails
//	ra  another call is refused      +  a clear answer      up  the breaker closes
//
// The result has the tenants a, b and c in the order of their turns, each with its next position.
func TestProbesRotateOverTenantsAndPositions(t *testing.T) {
	for _, c := range []struct{ name, story, want string }{
		{"the newest goes first", "", "a:newest b:newest c:newest"},
		{"then a random one", "a", "b:random c:random a:random"},
		{"of any tenant, which costs it the turn", "a b", "c:oldest a:oldest b:oldest"},
		{"then the oldest", "a a", "b:oldest c:oldest a:oldest"},
		{"then the newest again", "a a a", "b:oldest c:oldest a:newest"},
		{"first probes alternate across tenants", "a a b", "c:newest a:oldest b:newest"},
		{"every third is random", "a a a a", "b:random c:random a:random"},
		{"a refusal costs the turn", "rb ra", "c:newest b:newest a:newest"},
		{"a refusal keeps the position", "a a b ra", "c:newest b:newest a:oldest"},
		{"a fresh probe costs only the turn", "fa", "b:newest c:newest a:newest"},
		{"a suspect costs nothing", "sa", "a:newest b:newest c:newest"},
		{"a clear answer makes all tenants equal", "rb ra +", "a:newest b:newest c:newest"},
		{"the next outage begins anew", "b a up", "a:newest b:newest c:newest"},
	} {
		f := tripped(unconfirmed)
		for word := range strings.FieldsSeq(c.story) {
			event, tenant := word[:len(word)-1], word[len(word)-1:]
			switch {
			case word == "+":
				f.Answered()
			case word == "up":
				f.Recovered(false)
			case event == "r":
				f.Refused(&Suspect{}, Refusal{Cause: CauseAmbiguous, At: f.now, Tenant: tenant})
			case event == "f":
				f.ProbeFailed(f.begin(ProbeFresh, Choice{Tenant: tenant}), ambiguous, f.now)
			default:
				f.ProbeFailed(f.begin(ProbeCheck, Choice{Tenant: tenant, At: f.Position(tenant), Suspect: event == "s"}), ambiguous, f.now)
			}
		}
		if got := describeTurns(&f.Destination); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

var positionNames = map[Position]string{Newest: "newest", Random: "random", Oldest: "oldest"}

func describeTurns(d *Destination) string {
	tenants := []string{"a", "b", "c"}
	slices.SortStableFunc(tenants, func(a, b string) int { return cmp.Compare(d.LastTried(a), d.LastTried(b)) })
	for i, tenant := range tenants {
		tenants[i] += ":" + positionNames[d.Position(tenant)]
	}
	return strings.Join(tenants, " ")
}

func TestOverlappingProbesSkipNoPosition(t *testing.T) {
	f := tripped(unconfirmed)
	first, second := f.begin(ProbeTenant, Choice{At: Newest}), f.begin(ProbeCheck, Choice{At: Newest})
	f.ProbeFailed(first, ambiguous, f.now)
	f.ProbeFailed(second, ambiguous, f.now)
	if got := f.Position(""); got != Random {
		t.Errorf("the next one is %s", positionNames[got])
	}
}

func TestTenantKeepsItsTurnIfTheDestinationHasNotSeenItsMessage(t *testing.T) {
	f := working()
	f.Refused(&Suspect{}, Refusal{Cause: CauseDestination, Unsent: true, At: f.now, Tenant: "a"})
	if f.LastTried("a") != 0 {
		t.Error("it counts as tried")
	}
}

func TestSuspectsAreRetriedFromBothEnds(t *testing.T) {
	f := tripped(unconfirmed)
	for _, want := range []Position{Newest, Oldest, Newest} {
		if got := f.SuspectPosition(); got != want {
			t.Fatalf("%s, want %s", positionNames[got], positionNames[want])
		}
		f.ProbeFailed(f.begin(ProbeTimed, Choice{At: want, Suspect: true}), ambiguous, f.now)
	}
}

func TestRotationWaitsForARestart(t *testing.T) {
	const duringRestart = 5 // the waits up to restartWait
	for _, c := range []struct {
		name   string
		probes []Failure
		want   Position
	}{
		{"the destination may be restarting", times(duringRestart, noConnection), Newest},
		{"it takes too long for a restart", times(duringRestart+1, noConnection), Random},
		{"it answers", []Failure{unavailable}, Random},
	} {
		f := tripped(certain)
		f.fail(ProbeTimed, c.probes...)
		if got := f.Position(""); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, positionNames[got], positionNames[c.want])
		}
	}
}

func TestRotationRemembersALimitedNumberOfTenants(t *testing.T) {
	var d Destination
	for i := range maxTenants {
		d.rotation.refused(fmt.Sprint(i))
	}
	if d.LastTried("0") == 0 {
		t.Error("the first tenant was forgotten early")
	}
	d.rotation.refused("one more")
	if d.LastTried("0") != 0 || d.LastTried("one more") == 0 {
		t.Error("the rotation has not started again")
	}
}
