package findings

import (
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/admin/storefindings"
	"github.com/postrider/postrider/internal/storage/timers"
)

var timer = admin.Item{ID: uuid.MustParse("019ad2a8-5c00-7000-8000-000000004711"), Topic: "orders", Key: "4711", Type: "payment.overdue"}

// overdue adds timers that should have fired 7 minutes ago. report is what the relay says about firing.
func overdue(n int64, report string) func(*admin.Status) {
	return func(s *admin.Status) {
		s.Timers = admin.TimerStatus{Waiting: n + 20, Overdue: n, OverdueSince: ago(7 * time.Minute), FirstOverdue: timer}
		s.Relays[0].Timers = report
	}
}

func noRelay(s *admin.Status) { s.Relays, s.RelaySeen = nil, ago(12*time.Minute) }

func timerExamples() []Example {
	broken := timer
	broken.Error = `new row for relation "log_2" violates check constraint "small_payload"`
	transaction := storefindings.Transaction{PID: 6120, VirtualID: "5/77", Session: `pid 6120, application "shop" of shop, idle in transaction`}
	connection := storefindings.Connection{ID: 612, User: "shop", Host: "10.0.4.2:51844"}
	return []Example{
		example("timers: no relay reports on them").with(overdue(3, "")),
		example("timers: a transaction holds one").with(overdue(1, timers.ReportFiring)),
		found("timers: a known transaction holds one", storefindings.PostgresTimerHolder(transaction)).with(overdue(1, timers.ReportFiring)),
		found("timers: a known connection holds one", storefindings.MySQLTimerHolder(connection)).with(overdue(1, timers.ReportFiring)),
		example("timers: a burst is being fired").with(overdue(timers.CountLimit, timers.ReportBehind)),
		example("timers: the relay lacks a privilege").with(overdue(3, timers.ReportDenied)),
		example("timers: the relay fails").with(overdue(3, timers.ReportFailing)).with(func(s *admin.Status) {
			s.Relays[0].TimerError = "canceling statement due to statement timeout"
		}),
		example("timers: a relay has just started").with(overdue(3, "")).with(func(s *admin.Status) { s.Relays[0].JoinedAt = ago(time.Second) }),
		example("timers: no relay has a route").with(overdue(3, "")).with(noRelay),
		example("timers: no relay is running", route("reminders", orphaned), route("timeouts", orphaned)).with(overdue(3, "")).with(noRelay),
		found("timers: the database is read-only", storefindings.PostgresReadOnly()).with(overdue(3, timers.ReportFiring)),
		example("timers: some are broken").with(func(s *admin.Status) {
			s.Timers = admin.TimerStatus{Waiting: 20, Broken: 2, FirstBroken: broken}
		}),
		example("timers: they cannot be read").with(func(s *admin.Status) {
			s.Unknown, s.Timers.Error = []admin.Figure{admin.FigureTimers}, `relation "postrider.timer" does not exist`
		}),
	}
}
