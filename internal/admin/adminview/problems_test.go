package adminview

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/outbox"
)

func TestCausesComeFirstAndOnce(t *testing.T) {
	now := time.Date(2026, 11, 30, 3, 0, 0, 0, time.UTC)
	ago := func(minutes time.Duration) time.Time { return now.Add(-minutes * time.Minute) }
	parked := func(s outbox.State, n int64) []admin.StateCount {
		return []admin.StateCount{{State: s, Count: n, Oldest: ago(90)}}
	}
	away := func(err string, since time.Time) []storage.Trouble {
		return []storage.Trouble{{Relay: "one", Class: "unavailable", Error: err, Since: since, Count: 1}}
	}
	group := func(route string, n int64, err string, first time.Time) admin.Group {
		return admin.Group{Route: route, State: outbox.StateFailed, Count: n, Error: err, First: first}
	}
	relays := []admin.RelayStatus{{Owner: "one"}}
	for name, c := range map[string]struct {
		status admin.Status
		groups admin.Groups
		want   []string // Bad, kind, route, age, parts, and a part of the text
	}{
		"no relay": {
			status: admin.Status{RelaySeen: ago(1), Routes: []admin.RouteStatus{
				{Name: "a", Orphaned: true}, {Name: "b", Orphaned: true, OldestPending: ago(9), Parked: parked(outbox.StateRetrying, 2)},
				{Name: "c", Orphaned: true, Parked: parked(outbox.StateFailed, 1)},
			}},
			want: []string{"true orphaned c 1m0s 3|A relay was last seen 1m ago", "true failed c 1h30m0s 0|route c: 1 message failed"},
		},
		"some routes lack a relay": {
			status: admin.Status{Relays: relays, RelaySeen: ago(1), Routes: []admin.RouteStatus{
				{Name: "a", Orphaned: true, OldestPending: ago(9)}, {Name: "b", Orphaned: true, OldestPending: ago(8), Shards: []admin.ShardStatus{{LeaseUntil: ago(2)}}},
			}},
			want: []string{"true orphaned a 0s 0|", "true orphaned b 2m0s 0|"},
		},
		"a fresh pause": {
			status: admin.Status{Relays: relays, Routes: []admin.RouteStatus{
				{Name: "a", Parked: parked(outbox.StateFailed, 1)}, {Name: "b", Paused: true, PausedAt: now, Parked: parked(outbox.StateRetrying, 1400)},
				{Name: "c", Paused: true, PausedAt: ago(5)},
			}},
			want: []string{"true paused b 0s 0|1,400 messages will wait until you resume it", "true failed a 1h30m0s 0|", "false paused c 5m0s 0|No messages are waiting yet"},
		},
		"one broker for two routes": {
			status: admin.Status{Relays: relays, Routes: []admin.RouteStatus{
				{Name: "a", OldestPending: ago(50)}, {Name: "b", Troubles: away("refused", ago(3))}, {Name: "c", Troubles: away("refused", ago(4))},
				{Name: "d", Troubles: away("no queue", ago(2))},
			}},
			want: []string{"true away c 4m0s 2|2 routes cannot send", "true away d 2m0s 0|no queue", "true stuck a 50m0s 0|"},
		},
		"three causes": {
			status: admin.Status{Relays: relays, Routes: []admin.RouteStatus{{Name: "a", LastError: "rare", Parked: parked(outbox.StateFailed, 10)}}},
			groups: admin.Groups{Groups: []admin.Group{group("b", 50, "elsewhere", ago(80)), group("a", 6, "often", ago(5)), group("a", 3, "seldom", ago(7)), group("a", 1, "rare", ago(1))}},
			want:   []string{"true failed a 7m0s 0|The most frequent of 3 causes, with 6 messages: often"},
		},
	} {
		c.status.At = now
		findings := c.status.Findings(0)
		before := slices.Clone(findings)
		got := Problems(&c.status, findings, c.groups)
		if !reflect.DeepEqual(findings, before) || len(got) != len(c.want) {
			t.Fatalf("%s: the findings %+v become %+v", name, findings, got)
		}
		for i, p := range got {
			text := p.Heading() + ". " + p.Detail() + " " + p.ErrorLabel() + ": " + p.Error
			facts, end, _ := strings.Cut(c.want[i], "|")
			if is := fmt.Sprint(p.Bad, " ", p.Kind, " ", p.Route, " ", admin.Age(p.Since, now), " ", len(p.Parts)); is != facts || !strings.Contains(text, end) {
				t.Errorf("%s: %s|%s, want %s", name, is, text, c.want[i])
			}
		}
	}
}

func TestWaitingSaysHowExactItIs(t *testing.T) {
	old := time.Unix(1, 0)
	for want, r := range map[string]admin.RouteStatus{
		"":                     {Pending: 5},
		"5 messages":           {Pending: 5, OldestPending: old},
		"about 5 messages":     {Pending: 5, PendingEstimated: 4, OldestPending: old},
		"more than 7 messages": {Pending: 5, OldestPending: old, Parked: []admin.StateCount{{State: outbox.StateRetrying, Count: 2, AtLeast: true}}},
	} {
		if got := Waiting(&r); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

// The doctor's TestEveryKindOfFindingHasAnExample checks that the examples have each declared kind.
func TestEveryKindOfFindingHasTraits(t *testing.T) {
	shown := map[admin.Kind]bool{}
	for _, e := range findings.Examples() {
		for _, f := range e.Status.Findings(0) {
			shown[f.Kind] = true
		}
	}
	for kind := range shown {
		if _, listed := kinds[kind]; !listed {
			t.Errorf("the kind %q would come first: add it to kinds in problems.go, with its depth", kind)
		}
	}
	for kind := range kinds {
		if !shown[kind] {
			t.Errorf("the kind %q has no example in internal/testkit/findings", kind)
		}
	}
}
