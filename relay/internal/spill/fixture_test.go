package spill

import (
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/relay/internal/schedule"
)

// limits is the fixture of most tests. Slow owners share 100 slots, and 10 returned messages. The patience is
// 200 ms, and 800 ms with a crowd.
var limits = Limits{Slots: 800, Bytes: 8000, Page: 80, Calls: 4, Parked: 1000, Fragments: ParkFragments}

var now = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

var (
	live     = schedule.Flow{Class: schedule.Live}
	replays  = schedule.Flow{Class: schedule.Replay}
	demoted  = schedule.Flow{Class: schedule.Demoted}
	suspects = schedule.Flow{Class: schedule.Suspect}
)

// Destinations whose calls are all busy, unless they are idle or down.
var (
	sole        = &Target{InFlight: true, Waiting: 4}
	sibling     = &Target{InFlight: true, Waiting: 4, Siblings: true}
	selective   = &Target{InFlight: true, Waiting: 4, Selective: true}
	idle        = &Target{Underused: true}
	down        = &Target{InFlight: true, Unavailable: true}
	siblingDown = &Target{InFlight: true, Unavailable: true, Siblings: true}
	searching   = &Target{InFlight: true, Unavailable: true, Searching: true}
)

var (
	forTurn    = Reason{Cause: Turn, Destination: "a"}
	forOutage  = Reason{Cause: Outage, Destination: "a", Flow: AnyFlow}
	forRefusal = Reason{Cause: Refusal, Destination: "a", Flow: AnyFlow}
)

// planCase is a row of a table test of Plan.
type planCase struct {
	name  string
	usage Usage
	want  []Move
}

func checkPlans(t *testing.T, l Limits, cases []planCase) {
	t.Helper()
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			checkSlice(t, "moves", Plan(c.usage, l, now), c.want)
		})
	}
}

func withTenants(l Limits) Limits {
	l.Tenants = true
	return l
}

// listOf returns a list of messages without a key.
func listOf(o Owner, seqs ...int64) *List {
	var b Backlog
	b.Prepend(o, refs("", seqs...))
	return b.Lists()[o]
}

func refs(key string, seqs ...int64) (all []Ref) {
	for _, seq := range seqs {
		all = append(all, Ref{Seq: seq, Key: key})
	}
	return all
}

func check[T comparable](t *testing.T, what string, got, want T) {
	if got != want {
		t.Helper()
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}

func checkSlice[T comparable](t *testing.T, what string, got, want []T) {
	if !slices.Equal(got, want) {
		t.Helper()
		t.Errorf("%s: got %+v, want %+v", what, got, want)
	}
}
