package admin

import (
	"maps"
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/text/phrase"
)

// kindReadOnly is storefindings.KindReadOnly, whose package imports this one.
const kindReadOnly Kind = "read_only"

var (
	onlyNewestRuns   = phrase.Fact("Of the times that a schedule has missed, only the newest gets a run.")
	fixScheduleError = phrase.Say("Fix the cause that the error names. For a missing privilege, run doctor with the relay's database role, " +
		"and then the GRANT that it prints. The relay tries again automatically.")
)

// scheduleFindings returns what is wrong with the schedules. Each cause has one finding, however many schedules it affects.
func (s *Status) scheduleFindings(maxAge time.Duration) (all []Finding) {
	var unserved, served []ScheduleStatus // of the overdue ones
	var ahead []string
	for _, one := range s.Schedules {
		switch {
		case one.reached.After(s.At.Add(schedules.ClockSlack)):
			ahead = append(ahead, phrase.Name(one.Topic))
		case Age(one.NextRun, s.At) <= maxAge:
		case len(one.Relays) == 0:
			unserved = append(unserved, one)
		default:
			served = append(served, one)
		}
	}
	if ahead != nil {
		all = append(all, schedulesAhead(ahead))
	}
	if unserved != nil {
		all = append(all, s.overdueWithoutRelay(unserved))
	}
	failing := slices.DeleteFunc(slices.Clone(s.Relays), func(r RelayStatus) bool { return r.ScheduleError == "" })
	if served != nil {
		f := s.overdueWithRelay(served, failing)
		all = append(all, f)
		failing = slices.DeleteFunc(failing, func(r RelayStatus) bool { return r.ScheduleError == f.Error })
	}
	if failing = slices.DeleteFunc(failing, s.showsOutageOf); len(failing) > 0 {
		all = append(all, cannotEnqueueRuns(failing))
	}
	return append(all, s.differentSchedules()...)
}

// overdueSchedules returns a Finding without a cause, and the schedule that has waited longest.
func (s *Status) overdueSchedules(overdue []ScheduleStatus) (Finding, ScheduleStatus) {
	oldest := slices.MinFunc(overdue, func(a, b ScheduleStatus) int { return a.NextRun.Compare(b.NextRun) })
	topic, age := phrase.Name(oldest.Topic), Short(Age(oldest.NextRun, s.At))
	f := Finding{Kind: KindSchedulesOverdue, Bad: true, Since: oldest.NextRun, Title: "the schedule of topic " + topic + " is overdue by " + age}
	if len(overdue) > 1 {
		f.Title = phrase.Count(len(overdue), "schedule") + " are overdue, that of topic " + topic + " by " + age
	}
	return f, oldest
}

func (s *Status) overdueWithoutRelay(overdue []ScheduleStatus) Finding {
	f, _ := s.overdueSchedules(overdue)
	f.describe(phrase.Fact("No relay or worker with "+phrase.Choose(len(overdue), "this schedule", "these schedules")+" is running."), onlyNewestRuns)
	f.advise(phrase.Say("Start the relay or worker that has the schedule. If another program starts it with --once, check that it still does."),
		phrase.Say("If you have removed the schedule, this ends when its relay or worker starts without it. "+
			"If you have removed its handler or route too, retire that with route remove."))
	return f
}

// overdueWithRelay names the cause for the schedule that has waited longest.
func (s *Status) overdueWithRelay(overdue []ScheduleStatus, failing []RelayStatus) Finding {
	f, oldest := s.overdueSchedules(overdue)
	if i := slices.IndexFunc(failing, func(r RelayStatus) bool { return slices.Contains(oldest.Relays, r.Owner) }); i >= 0 {
		f.Error = failing[i].ScheduleError
		f.describe(phrase.Fact("Relay "+failing[i].Owner+" cannot enqueue runs."), onlyNewestRuns)
		f.advise(fixScheduleError)
		return f
	}
	f.describe(phrase.Fact("Relay "+oldest.Relays[0]+" has the schedule, and reports no error about it."), onlyNewestRuns)
	f.advise(phrase.Say("If the relay has just started, look again in a few seconds."),
		phrase.Say("Otherwise look for database errors in its log. If there are none, restart it, because it may be frozen."))
	return f
}

func cannotEnqueueRuns(failing []RelayStatus) Finding {
	f := Finding{Kind: KindSchedulesFailing, Bad: true, Error: failing[0].ScheduleError}
	f.Title = "relay " + failing[0].Owner + " cannot enqueue the runs of its schedules"
	if len(failing) > 1 {
		f.Title = phrase.Count(len(failing), "relay") + ", such as " + failing[0].Owner + ", cannot enqueue the runs of their schedules"
	}
	f.describe(phrase.Fact("A schedule gets no runs unless another relay has it."), onlyNewestRuns)
	f.advise(fixScheduleError)
	return f
}

func schedulesAhead(topics []string) Finding {
	f := Finding{Kind: KindSchedulesFailing, Bad: true}
	f.Title = phrase.Choose(len(topics), "the schedule of topic ", "the schedules of the topics ") + phrase.List(topics) +
		phrase.Choose(len(topics), " is", " are") + " ahead of the database's clock"
	f.describe(phrase.Fact("The clock has been ahead, or is behind now."), phrase.Fact("Times up to the recorded one get no run."))
	f.advise(phrase.Say("Correct the clock. If this remains, delete the topic's row from the table cron, or postrider_cron on MySQL and SQLite. " +
		"The schedule continues with its next time."))
	return f
}

// showsOutageOf reports whether another finding says that the database does not take the relay's writes.
func (s *Status) showsOutageOf(relay RelayStatus) bool {
	for i := range s.Routes {
		if slices.ContainsFunc(s.Routes[i].Troubles, func(t storage.Trouble) bool {
			return t.Relay == relay.Owner && (t.Class == "store" || t.Class == "disk")
		}) {
			return true
		}
	}
	return slices.ContainsFunc(s.Found, func(f Finding) bool {
		return f.Bad && f.Route == "" && (f.Kind == KindDisk || f.Kind == KindLocked || f.Kind == kindReadOnly)
	})
}

// differentSchedules returns a Finding if relays contradict each other about a topic's schedule, or have had different ones
// for longer than a rollout takes.
func (s *Status) differentSchedules() []Finding {
	f := Finding{Kind: KindSchedulesMixed, Bad: true}
	var topics []string
	var example string
	reported := s.reportedSchedules()
	for _, topic := range slices.Sorted(maps.Keys(reported)) {
		reports := reported[topic]
		isContradicted := slices.ContainsFunc(reports, func(a reportedSchedule) bool {
			return slices.ContainsFunc(reports, func(b reportedSchedule) bool { return a.Contradicts(b.Report) })
		})
		if !isContradicted && !slices.ContainsFunc(reports, func(r reportedSchedule) bool { return r.Times != reports[0].Times }) {
			continue
		}
		var settings []setting
		for _, r := range reports {
			schedule := r.Definition().String()
			settings = append(settings, setting{r.relay, schedule, "has " + schedule})
		}
		if relays, since := s.differ(settings); isContradicted || Age(since, s.At) > longestRollout {
			if topics = append(topics, phrase.Name(topic)); len(topics) == 1 {
				f.Since, example = since, relays
			}
		}
	}
	if topics == nil {
		return nil
	}
	f.Title = "relays have different schedules for " + phrase.Choose(len(topics), "topic ", "the topics ") + phrase.List(topics)
	f.describe(phrase.Fact("The times of each of them get a run."), phrase.Fact("For "+topics[0]+", "+example+"."))
	f.advise(phrase.Say("Give all relays and workers the same schedule for a topic, or stop the one that does not belong."),
		phrase.Say("If both schedules are intended, give each a topic of its own."))
	return []Finding{f}
}
