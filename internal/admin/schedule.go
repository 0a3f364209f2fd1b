package admin

import (
	"time"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// ScheduleStatus is the state of one topic's schedule.
type ScheduleStatus struct {
	Topic string `json:"topic"`
	// Cron and TimeZone are those of its relays. If they differ, they are the ones that give NextRun.
	Cron     string `json:"cron"`
	TimeZone string `json:"time_zone"`
	// LastRun is the time for which the newest run was enqueued. It is zero before the first run.
	LastRun time.Time `json:"last_run_at,omitzero"`
	// NextRun is the first time that has no run yet, so it is in the past if the schedule is overdue. It is zero if this
	// program cannot read the expression or the zone.
	NextRun time.Time `json:"next_run_at,omitzero"`
	// Relays are the running relays that have the schedule.
	Relays []string `json:"relays"`

	reached time.Time
}

// AddSchedules fills in Schedules. Call it after AddReport, while the routes have their stored names.
//
// A store never deletes a row. So one that no relay reports counts as removed, unless its route is waiting for a relay.
func (s *Status) AddSchedules(rows []schedules.Row) {
	orphaned := map[string]bool{}
	for i := range s.Routes {
		orphaned[s.Routes[i].Name] = s.Routes[i].Orphaned
	}
	reported, parsed := s.reportedSchedules(), parsedTimes{}
	for _, row := range rows {
		reports := reported[row.Topic]
		if len(reports) == 0 && !orphaned[row.Route] {
			continue
		}
		one := ScheduleStatus{Topic: row.Topic, LastRun: row.LastRun.UTC(), Relays: []string{}, reached: row.Reached}
		consider := func(times schedules.Times) {
			if next := parsed.next(times, &row); one.NextRun.IsZero() || (!next.IsZero() && next.Before(one.NextRun)) {
				one.Cron, one.TimeZone, one.NextRun = times.Cron, times.TimeZone, next
			}
		}
		for _, report := range reports {
			one.Relays = append(one.Relays, report.relay)
			consider(report.Times)
		}
		if len(reports) == 0 {
			consider(row.Times)
		}
		s.Schedules = append(s.Schedules, one)
	}
}

// reportedSchedule is what one running relay has for a topic.
type reportedSchedule struct {
	relay string
	schedules.Report
}

// reportedSchedules returns the schedules of the running relays, by topic.
func (s *Status) reportedSchedules() map[string][]reportedSchedule {
	all := map[string][]reportedSchedule{}
	for _, relay := range s.Relays {
		for _, report := range relay.Schedules {
			all[report.Topic] = append(all[report.Topic], reportedSchedule{relay.Owner, report})
		}
	}
	return all
}

// parsedTimes parses each expression once, however many relays and topics have it.
type parsedTimes map[schedules.Times]cron.Schedule

// next returns the first time that a row has not reached. It is zero for what only a newer relay can read.
func (p parsedTimes) next(times schedules.Times, row *schedules.Row) time.Time {
	schedule, known := p[times]
	if !known {
		var err error
		if schedule, err = cron.ParseStored(times.Cron, times.TimeZone); err != nil {
			return time.Time{}
		}
		p[times] = schedule
	}
	return schedule.Next(schedule.Reached(row.Reached, row.LastLocal))
}
