package cli

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/outbox"
)

func TestCommandsShowBacklogs(t *testing.T) {
	f := newFailing(t, 0)
	_, err := f.store.Acquire(t.Context(), storage.Claim{Route: "queue", Owner: "o", TTL: time.Hour, Topics: []string{"**"}, To: "sqs://q"})
	_, joinErr := f.store.Look(t.Context(), storage.Member{Owner: "o", Routes: []string{"r", "queue"}}, time.Hour)
	report := storage.Report{Backlogs: []storage.Backlog{{
		Route: "queue", LimitReached: true,
		Keys: []storage.BacklogEntry{{Name: "hot\x1b", Messages: 500}}, Tenants: []storage.BacklogEntry{{Name: "acme", Messages: 700}, {Messages: 100}},
	}}}
	if err := errors.Join(err, joinErr, f.store.Report(t.Context(), "o", report)); err != nil {
		t.Fatal(err)
	}
	for command, texts := range map[string][]string{
		"status --check":     {`key hot\x1b`, "500+", "tenant acme", "no tenant", "order: none", "NOTE: route queue: a large backlog delays", "raise limits.parked_pending"},
		"status --json":      {`"acme"`, `"limit_reached"`, `"fairness"`},
		"keys --route queue": {"no blocked keys", `key hot\x1b`, "order: none"},
		"keys --json":        {`"total"`, `"acme"`, `"suggest_order_none"`},
	} {
		out := f.run(0, nil, strings.Fields(command)...)
		for _, text := range texts {
			if !strings.Contains(out, text) {
				t.Errorf("%s lacks %q: %s", command, text, out)
			}
		}
	}
	for _, filter := range []string{"--route=r", "--key=cold"} {
		if out := f.run(0, nil, "keys", filter); out != "no blocked keys\n" {
			t.Errorf("%s: %s", filter, out)
		}
	}
}

func TestListShowsDueTimes(t *testing.T) {
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		state outbox.State
		in    time.Duration
		wide  bool
		want  string
	}{
		{outbox.StateScheduled, time.Hour, false, "scheduled (due in 1h)"},
		{outbox.StateScheduled, time.Hour, true, "scheduled (due 2030-01-01T01:00:00Z)"},
		{outbox.StateScheduled, -time.Hour, false, "scheduled (due 1h ago)"},
		{outbox.StatePending, time.Hour, false, "pending (due in 1h)"},
		{outbox.StateDiscarded, time.Hour, false, "discarded"},
	} {
		m := admin.Item{NotBefore: now.Add(c.in), Standing: admin.Standing{State: c.state, DueAt: now.Add(c.in)}}
		if got := messageCells(&m, admin.Layout{Now: now}, c.wide)[2]; got != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}
