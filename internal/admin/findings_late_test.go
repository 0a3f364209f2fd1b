package admin_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func parkedFor(state outbox.State, n int64, age time.Duration) admin.StateCount {
	return admin.StateCount{State: state, Count: n, Oldest: noon.Add(-age)}
}

// The kind decides which alert fires: late messages page, and the errors of single messages only warn.
func TestOnlyAnErrorOfTheirAgeExplainsBlockedMessages(t *testing.T) {
	const retrying, failed = outbox.StateRetrying, outbox.StateFailed
	type kinds = []admin.Kind
	for name, c := range map[string]struct {
		blockedFor time.Duration
		held       int64
		other      admin.StateCount
		want       kinds
	}{
		"a young retry with young followers": {time.Second, 0, parkedFor(retrying, 1, time.Second), nil},
		"a young retry":                      {time.Hour, 0, parkedFor(retrying, 1, time.Second), kinds{admin.KindStuck}},
		"a retry that is barely younger":     {70 * time.Second, 0, parkedFor(retrying, 1, 50*time.Second), kinds{admin.KindStuck}},
		"a late, but much younger retry":     {time.Hour, 0, parkedFor(retrying, 1, 2*time.Minute), kinds{admin.KindStuck, admin.KindRetrying}},
		"a retry of their age":               {time.Hour, 0, parkedFor(retrying, 1, time.Hour-time.Second), kinds{admin.KindRetrying}},
		"a young failure":                    {time.Hour, 1, parkedFor(failed, 1, time.Second), kinds{admin.KindStuck, admin.KindFailed}},
		"a failure of their age":             {time.Hour, 300, parkedFor(failed, 1, time.Hour), kinds{admin.KindFailed}},
		"a failure that holds no key":        {time.Hour, 0, parkedFor(failed, 1, time.Hour), kinds{admin.KindStuck, admin.KindFailed}},
	} {
		s := parkedLook(0, 0, 0, parkedFor(outbox.StateBlocked, 300, c.blockedFor), c.other)
		s.Routes[0].Held = admin.Held{Keys: min(c.held, 1), Messages: c.held}
		var got kinds
		for _, f := range s.Findings(0) {
			if f.Bad {
				got = append(got, f.Kind)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// The backlog has no estimate here, because its oldest part or a hot key does not seem to move.
func TestOnlyARouteThatSendsNothingIsToldToRestart(t *testing.T) {
	for name, late := range map[string]func(*admin.RouteStatus){
		"pending": func(r *admin.RouteStatus) { r.Pending, r.OldestPending = 900, noon.Add(-time.Hour) },
		"blocked": func(r *admin.RouteStatus) { r.Parked = []admin.StateCount{parkedAs(outbox.StateBlocked, 900)} },
		"overdue": func(r *admin.RouteStatus) { r.OldestDue = noon.Add(-time.Hour) },
	} {
		for _, c := range []struct {
			growth, rate float64
			restart      bool
		}{{growth: -159}, {growth: -159, rate: 160}, {rate: 160}, {restart: true}} {
			s := parkedLook(0, 0, 0)
			r := &s.Routes[0]
			late(r)
			r.Trend, r.Traffic[0].Rate = &admin.Trend{PerSecond: c.growth}, c.rate
			f := s.Findings(0)[0]
			if !f.Bad || strings.Contains(strings.ToLower(fmt.Sprint(f.Next)), "restart") != c.restart {
				t.Errorf("%s, %+v: %s\n%s", name, c, f.Text, f.Next)
			}
		}
	}
}

func TestANewErrorLeavesADrainingBacklogItsEstimate(t *testing.T) {
	now := parkedLook(10, 1590, 0, parkedAs(outbox.StateBlocked, 3409), parkedFor(outbox.StateRetrying, 1, 0))
	now.SetTrends(parkedLook(0, 0, 0, parkedAs(outbox.StateBlocked, 5000)))
	if all := now.Findings(0); !all[0].CatchingUp {
		t.Errorf("%+v", all)
	}
}

func TestADrainingBacklogNamesTheMostFrequentErrors(t *testing.T) {
	now := parkedLook(10, 1590, 0, parkedAs(outbox.StateBlocked, 3409))
	now.SetTrends(parkedLook(0, 0, 0, parkedAs(outbox.StateBlocked, 5000)))
	now.Routes[0].Troubles = []storage.Trouble{
		{Destination: "a", Class: "retryable", Error: "500", Count: 1, Since: now.At, LastAt: now.At},
		{Destination: "b", Class: "retryable", Error: "502", Count: 900, Since: now.At, LastAt: now.At},
	}
	if f := now.Findings(0)[0]; !f.CatchingUp || f.Error != "502" || !strings.Contains(f.Text, "900 errors") || strings.Contains(fmt.Sprint(f.Next), "Wait.") {
		t.Errorf("%+v", f)
	}
}

func TestShortOutagesLeaveADrainingBacklogItsEstimate(t *testing.T) {
	now := parkedLook(10, 1590, 0, parkedAs(outbox.StateBlocked, 3409))
	now.SetTrends(parkedLook(0, 0, 0, parkedAs(outbox.StateBlocked, 5000)))
	now.Routes[0].Troubles = []storage.Trouble{{Class: "intermittent", Error: "503", Count: 2, Since: now.At, LastAt: now.At}}
	if all := now.Findings(0); !all[0].CatchingUp {
		t.Errorf("%+v", all)
	}
}
