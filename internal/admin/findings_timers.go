package admin

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/text/cmdline"
	"github.com/postrider/postrider/internal/text/phrase"
)

// firstReportWithin is how long a relay that has joined may take for its first report.
const firstReportWithin = 10 * time.Second

// timerFindings returns what is wrong with the timers.
func (s *Status) timerFindings(maxAge time.Duration) (all []Finding) {
	t := &s.Timers
	if t.Error != "" {
		all = append(all, t.unreadable())
	}
	if t.Overdue > 0 && Age(t.OverdueSince, s.At) > maxAge {
		all = append(all, s.overdueTimers())
	}
	if t.Broken > 0 {
		all = append(all, t.broken())
	}
	return all
}

func (t *TimerStatus) unreadable() Finding {
	f := Finding{Kind: KindUnknown, Bad: true, Title: "the timers could not be read", Error: t.Error}
	f.describe(phrase.Fact("Overdue and broken timers may be hidden."))
	f.advise(phrase.Say("Fix the cause that the error names."), phrase.Run("doctor", "checks for common causes"))
	return f
}

// overdueTimers names the likely cause. One relay that can fire is enough, so the others are a cause only without it.
func (s *Status) overdueTimers() Finding {
	t := &s.Timers
	f := Finding{Kind: KindTimersOverdue, Bad: true, Since: t.OverdueSince}
	f.Title = timerCount(t.Overdue) + phrase.Choose(t.Overdue, " is overdue by ", " are overdue, the oldest by ") + Short(Age(t.OverdueSince, s.At))
	kept := phrase.Fact("Timers are kept until they fire.")
	behind := s.relaysThatReport(timers.ReportBehind)
	failing := s.relaysThatReport(timers.ReportFailing)
	denied := s.relaysThatReport(timers.ReportDenied)
	firing := s.relaysThatReport(timers.ReportFiring)
	holder := slices.IndexFunc(s.Found, namesTimerHolder)
	switch {
	case len(s.Relays) == 0:
		f.describe(phrase.Fact("No relay or worker is running."), kept)
		f.advise(phrase.Say("Start the service that normally runs the relay or worker. If a schedule runs relay --once, check that it still runs."))
	case len(behind) > 0:
		f.CatchingUp = true
		f.describe(phrase.Fact("Many were due at once, and relay " + behind[0].Owner + " is firing them."))
		f.advise(phrase.Say("Wait. The oldest timers fire first."))
	case len(firing) > 0 && holder >= 0:
		f.Mend, f.Next = s.Found[holder].Mend, s.Found[holder].Next
		f.describe(phrase.Fact(phrase.Capital(s.Found[holder].Text)), phrase.Fact("Until it ends, "+describeTimer(t.FirstOverdue)+" cannot fire."))
		f.advise(listTimer(t.FirstOverdue))
	case len(failing) > 0:
		f.Error = failing[0].TimerError
		f.describe(phrase.Fact("Relay "+failing[0].Owner+" fails to fire timers."), kept)
		f.advise(phrase.Say("Fix the cause that the error names. The relay tries again automatically."))
	case len(firing) > 0:
		f.describe(phrase.Fact("Relays are firing timers, so an open transaction has probably replaced or cancelled "+describeTimer(t.FirstOverdue)+"."),
			phrase.Fact("Its session is not known. On MySQL, that needs the privileges to see locks."))
		f.advise(phrase.Say("Let the transaction that has changed this timer commit or roll back. It need not be the oldest one."),
			phrase.Say("If there is none, restart the relay, which may be frozen."), listTimer(t.FirstOverdue))
	case slices.ContainsFunc(s.relaysThatReport(""), s.hasJustStarted):
		f.describe(phrase.Fact("A relay has just started, and has not reported whether it fires timers."), kept)
		f.advise(phrase.Say("Look again in a few seconds."))
	case len(denied) > 0:
		f.describe(phrase.Fact("Relay "+denied[0].Owner+" lacks the database privileges to fire timers."), kept)
		f.advise(phrase.Say("Run doctor with the relay's database role, and then the GRANT that it prints. The relay notices that within a minute."))
	default:
		f.describe(phrase.Fact("No running relay or worker fires timers, as far as their reports show."), kept)
		f.advise(phrase.Say("Look for database errors in their logs. If there are none, restart one, which may be frozen."))
	}
	return f
}

// namesTimerHolder reports whether a store's finding says who has locked the first overdue timer.
func namesTimerHolder(f Finding) bool { return f.Kind == KindTimersOverdue }

func (s *Status) relaysThatReport(state string) []RelayStatus {
	return slices.DeleteFunc(slices.Clone(s.Relays), func(r RelayStatus) bool { return r.Timers != state })
}

// hasJustStarted reports whether the relay's first report may still be missing. Each report has traffic.
func (s *Status) hasJustStarted(relay RelayStatus) bool {
	for i := range s.Routes {
		if slices.ContainsFunc(s.Routes[i].Traffic, func(t RelayTraffic) bool { return t.Relay == relay.Owner }) {
			return false
		}
	}
	return Age(relay.JoinedAt, s.At) < firstReportWithin
}

func (t *TimerStatus) broken() Finding {
	first := t.FirstBroken
	f := Finding{Kind: KindTimersBroken, Bad: true, Title: timerCount(t.Broken) + " cannot fire", Error: first.Error}
	f.describe(phrase.Fact("The message of "+describeTimer(first)+" could not be enqueued."), phrase.Fact("Such a timer is kept and tried again every minute, and delays no other."))
	f.advise(phrase.Say("Fix the cause that the error names, or let the application schedule the timer again."), listTimer(first),
		phrase.Run("discard --state timer "+cmdline.Flag("key", first.Key)+" "+first.ID.String(), "instead, if nobody needs it: it is never sent, and there is no undo"))
	return f
}

func timerCount(n int64) string {
	if n >= timers.CountLimit {
		return "at least " + phrase.Count(n, "timer")
	}
	return phrase.Count(n, "timer")
}

func describeTimer(t Item) string {
	return "the timer with topic " + phrase.Name(t.Topic) + " and key " + phrase.Name(t.Key)
}

func listTimer(t Item) phrase.Step {
	return phrase.Run("list --state timer "+cmdline.Flag("key", t.Key), "shows the timers of that key")
}
