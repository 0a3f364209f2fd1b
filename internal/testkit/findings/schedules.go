package findings

import (
	"time"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/schedules"
)

var nightly = schedules.Times{Cron: "0 3 * * *", TimeZone: "Europe/Berlin"}

// missed adds a schedule whose time came an hour ago. relay-1 reports it, unless its route is orphaned.
func missed(topic string) func(*admin.Status) {
	return func(s *admin.Status) {
		if r := s.Route(topic); r == nil || !r.Orphaned {
			s.Relays[0].Schedules = append(s.Relays[0].Schedules, schedules.Report{Topic: topic, Times: nightly})
		}
		s.AddSchedules([]schedules.Row{{Topic: topic, Times: nightly, Route: topic, Reached: ago(25 * time.Hour), LastRun: ago(25 * time.Hour)}})
	}
}

func runsDenied(s *admin.Status) { s.Relays[0].ScheduleError = "permission denied for table cron" }

func scheduleExamples() []Example {
	return []Example{
		example("schedules: the worker is down", route("cleanup", handler, orphaned)).with(missed("cleanup")),
		example("schedules: no relay is running", route("digest", orphaned), route("invoices", orphaned)).
			with(missed("digest")).with(missed("invoices")).with(noRelay),
		example("schedules: overdue without an error").with(missed("purge")),
		example("schedules: overdue after an error").with(missed("export")).with(runsDenied),
		example("schedules: a relay reports an error").with(runsDenied),
		example("schedules: the clock was ahead", route("cleanup", handler, orphaned)).with(func(s *admin.Status) {
			s.AddSchedules([]schedules.Row{{Topic: "cleanup", Times: nightly, Route: "cleanup", Reached: ago(-48 * time.Hour)}})
		}),
		example("schedules: relays disagree").with(func(s *admin.Status) {
			s.Relays[0].Schedules = []schedules.Report{{Topic: "backup", Times: nightly}}
			s.Relays = append(s.Relays, admin.RelayStatus{
				Owner: "relay-2", JoinedAt: ago(time.Hour),
				Schedules: []schedules.Report{{Topic: "backup", Times: schedules.Times{Cron: nightly.Cron, TimeZone: "UTC"}}},
			})
		}),
	}
}
