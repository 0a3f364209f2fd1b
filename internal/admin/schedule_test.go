package admin

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
)

var (
	noon   = time.Date(2027, 1, 8, 12, 0, 0, 0, time.UTC)
	atNine = schedules.Times{Cron: "0 9 * * *", TimeZone: "UTC"}
	atTen  = schedules.Times{Cron: "0 11 * * *", TimeZone: "Europe/Berlin"}
)

// addRelay adds a relay that has a schedule for the topic cleanup.
func addRelay(s *Status, owner string, age time.Duration, times schedules.Times, failure string) {
	s.Relays = append(s.Relays, RelayStatus{Owner: owner, JoinedAt: s.At.Add(-age)})
	s.AddReport(owner, s.At, fmt.Appendf(nil, `{"schedules": [{"topic": "cleanup", "cron": %q, "time_zone": %q}], "schedule_error": %q}`,
		times.Cron, times.TimeZone, failure))
}

func TestWhichSchedulesAreListed(t *testing.T) {
	s := Status{At: noon, Routes: []RouteStatus{{Name: "down", Orphaned: true}, {Name: "up"}}}
	addRelay(&s, "new", time.Hour, atTen, "")
	addRelay(&s, "old", time.Hour, atNine, "")
	s.AddSchedules([]schedules.Row{
		{Topic: "cleanup", Times: atTen, Reached: noon, LastRun: noon.Add(-2 * time.Hour)},
		{Topic: "of a removed route", Times: atTen, Route: "gone", Reached: noon},
		{Topic: "of a route that runs without it", Times: atTen, Route: "up", Reached: noon},
		{Topic: "unreadable", Times: schedules.Times{Cron: "@daily", TimeZone: "Mars/Gale"}, Route: "down", Reached: noon},
		{Topic: "waiting", Times: atTen, Route: "down", Reached: noon.Add(-48 * time.Hour)},
		{Topic: "withdrawn", Times: atTen, Reached: noon},
	})
	const want = `[{"topic":"cleanup","cron":"0 9 * * *","time_zone":"UTC","last_run_at":"2027-01-08T10:00:00Z","next_run_at":"2027-01-09T09:00:00Z","relays":["new","old"]},` +
		`{"topic":"unreadable","cron":"@daily","time_zone":"Mars/Gale","relays":[]},` +
		`{"topic":"waiting","cron":"0 11 * * *","time_zone":"Europe/Berlin","next_run_at":"2027-01-07T10:00:00Z","relays":[]}]`
	if got, _ := json.Marshal(s.Schedules); string(got) != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

// A relay of an earlier release may run what today's would refuse.
func TestAnAmbiguousScheduleHasTheTimesOfItsRelay(t *testing.T) {
	for times, want := range map[schedules.Times]string{
		{Cron: "0 4 15 * */1", TimeZone: "UTC"}:    "01-09 04:00",
		{Cron: "0 8 ? * 3", TimeZone: "UTC"}:       "01-13 08:00",
		{Cron: "0 9 * 7 *", TimeZone: "EST"}:       "07-01 14:00",
		{Cron: "0 9 * * *", TimeZone: "Etc/GMT+1"}: "01-09 10:00",
	} {
		for _, isRunning := range []bool{true, false} {
			s := Status{At: noon, Routes: []RouteStatus{{Name: "jobs", Orphaned: !isRunning}}}
			if isRunning {
				addRelay(&s, "old", time.Hour, times, "")
			}
			s.AddSchedules([]schedules.Row{{Topic: "cleanup", Times: times, Route: "jobs", Reached: noon}})
			if got, found := s.Schedules[0].NextRun.Format("01-02 15:04"), s.scheduleFindings(0); got != want || len(found) > 0 {
				t.Errorf("%v: the next run is at %s, want %s; findings: %+v", times, got, want, found)
			}
		}
	}
}

func TestScheduleFindings(t *testing.T) {
	healthy := func(s *Status) { addRelay(s, "a", time.Hour, atNine, "") }
	denied := func(s *Status) { addRelay(s, "a", time.Hour, atNine, "denied") }
	second := func(age time.Duration) func(*Status) {
		return func(s *Status) { healthy(s); addRelay(s, "b", age, atTen, "") }
	}
	for name, c := range map[string]struct {
		stage  func(*Status)
		missed bool // the time at 09:00
		maxAge time.Duration
		kind   Kind
		text   string
	}{
		"on time":            {stage: healthy},
		"within the max age": {stage: healthy, missed: true, maxAge: 3 * time.Hour},
		"no relay":           {stage: func(*Status) {}, missed: true, kind: KindSchedulesOverdue, text: "is overdue by 3h. No relay or worker with this schedule"},
		"a silent relay":     {stage: healthy, missed: true, kind: KindSchedulesOverdue, text: "reports no error"},
		"overdue and denied": {stage: denied, missed: true, kind: KindSchedulesOverdue, text: "Error: denied"},
		"denied":             {stage: denied, kind: KindSchedulesFailing, text: "Error: denied"},
		"a full disk":        {stage: func(s *Status) { denied(s); s.Found = []Finding{{Kind: KindDisk, Bad: true}} }},
		"a stalled shard": {stage: func(s *Status) {
			denied(s)
			s.Routes[0].Orphaned, s.Routes[0].Troubles = false, []storage.Trouble{{Relay: "a", Class: "store", Shard: new(0)}}
		}},
		"different handlers": {kind: KindSchedulesMixed, text: `b has "0 11 * * *"`, stage: func(s *Status) {
			second(time.Second)(s)
			s.Relays[0].Schedules[0].Routes, s.Relays[1].Schedules[0].Routes = []string{"jobs"}, []string{"chores"}
		}},
		"a rollout":       {stage: second(9 * time.Minute)},
		"after a rollout": {stage: second(11 * time.Minute), kind: KindSchedulesMixed, text: `a has "0 9 * * *" in UTC, b has "0 11 * * *" in Europe/Berlin`},
	} {
		s := Status{At: noon, Routes: []RouteStatus{{Name: "jobs", Orphaned: true}}}
		c.stage(&s)
		row := schedules.Row{Topic: "cleanup", Times: atNine, Route: "jobs", Reached: noon}
		if c.missed {
			row.Reached = noon.Add(-4 * time.Hour)
		}
		s.AddSchedules([]schedules.Row{row})
		got := slices.DeleteFunc(s.Findings(c.maxAge), func(f Finding) bool { return !strings.HasPrefix(string(f.Kind), "schedules_") })
		if c.kind == "" && len(got) == 0 {
			continue
		}
		if len(got) != 1 || got[0].Kind != c.kind || !got[0].Bad || !strings.Contains(got[0].Text, c.text) {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
