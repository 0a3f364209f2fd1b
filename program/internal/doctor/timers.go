package doctor

import (
	"github.com/postrider/postrider/internal/db/timers"
	"github.com/postrider/postrider/internal/text/admintext"
)

// lacksTimers follows the name of a role or user.
const lacksTimers = " lacks privileges on timers. A relay that connects with it sends messages, but fires no timers. That matters only if your applications schedule timers."

// checkTimers counts the timers, unless there are none. checkRoutes reports their problems.
func checkTimers(f *facts) []Finding {
	s := &f.status.is
	if f.status.err != nil || s.Timers.Waiting == 0 || s.Timers.Overdue+s.Timers.Broken > 0 {
		return nil
	}
	return fine(admintext.WaitingTimers(s) + ", and none is overdue")
}

// timerSeemsHeld reports whether a timer is overdue although a relay fires timers, and none is behind.
func (f *facts) timerSeemsHeld() bool {
	s := &f.status.is
	reported := map[string]bool{}
	for _, r := range s.Relays {
		reported[r.Timers] = true
	}
	return s.Timers.Overdue > 0 && reported[timers.ReportFiring] && !reported[timers.ReportBehind]
}

// seeTimers takes the place of the oldest transaction, which an operator would take for the timer's holder.
func seeTimers() []Finding {
	return warning("an open transaction seems to hold an overdue timer, and it need not be the oldest one.", "Follow the steps for the timers below. Then run doctor again.")
}
