package admin_test

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
)

func TestBacklogsOfRelaysAreMerged(t *testing.T) {
	for to, unordered := range map[string]bool{"sqs://q": true, "sns://{topic}-t": true, "sqs://q.fifo": false, "sqs://{topic}": false, "kafka://h/t": false} {
		s := admin.Status{Routes: []admin.RouteStatus{{Name: "r", Destinations: []string{to}}}}
		s.AddReport("a", time.Time{}, []byte(`{"backlogs": [{"route": "removed"}, {"route": "r", "limit_reached": true,
			"keys": [{"name": "k", "messages": 200}], "tenants": [{"name": "", "messages": 300}, {"name": "t", "messages": 200}]}]}`))
		s.AddReport("b", time.Time{}, []byte(`{"backlogs": [{"route": "r", "keys": [{"name": "k", "messages": 150}], "tenants": [{"name": "t", "messages": 150}]}]}`))
		s.AddReport("released", time.Time{}, []byte(`{}`))
		want := []storage.Backlog{{
			Route: "r", LimitReached: true, SuggestOrderNone: unordered,
			Keys: []storage.BacklogEntry{{Name: "k", Messages: 200}}, Tenants: []storage.BacklogEntry{{Name: "t", Messages: 350}, {Messages: 300}},
		}}
		if diff := cmp.Diff(want, s.Backlogs); diff != "" {
			t.Errorf("%s: %s", to, diff)
		}
	}
}

func TestOrderNoneIsSuggestedForARouteWithTheDefaultOnFailure(t *testing.T) {
	s := admin.Status{Routes: []admin.RouteStatus{{Name: "r", Destinations: []string{"sqs://q"}, OnFailure: "hold"}}}
	s.AddReport("a", time.Time{}, []byte(`{"backlogs": [{"route": "r", "keys": [{"name": "k", "messages": 200}]}]}`))
	if !s.Backlogs[0].SuggestOrderNone {
		t.Error("the queue keeps no order anyway")
	}
}

func TestDeniedKeysAreAFinding(t *testing.T) {
	now := time.Now()
	for age, bad := range map[time.Duration]bool{time.Second: false, time.Hour: true} {
		s := admin.Status{At: now, Routes: []admin.RouteStatus{{
			Name: "r", Pending: 1, OldestPending: now.Add(-age), Troubles: []storage.Trouble{{Class: "retryable", Alarm: true, Error: "403"}},
		}}}
		if all := s.Findings(time.Minute); len(all) != 1 || all[0].Bad != bad || !strings.Contains(all[0].Text, "their keys wait") || all[0].Error != "403" {
			t.Errorf("after %v: %+v", age, all)
		}
	}
}
