package cron

import (
	"strings"
	"time"
)

// Hosts with different zone data put the same reading of a clock at different moments. So a run records its reading, and
// a host whose data makes that reading later does not run it again.

// Local returns a time with its offset and zone, as in RFC 9557. It is empty if the schedule has every hour, and so
// must not pause for one.
func (s Schedule) Local(at time.Time) string {
	if s.everyHour {
		return ""
	}
	return at.In(s.Zone).Format(time.RFC3339) + s.zoneSuffix()
}

func (s Schedule) zoneSuffix() string { return "[" + s.Zone.String() + "]" }

// Reached returns the time after which the schedule goes on. That is reached, unless this host's zone data puts lastLocal,
// a result of Local, later than the host that wrote it.
func (s Schedule) Reached(reached time.Time, lastLocal string) time.Time {
	text, isSameZone := strings.CutSuffix(lastLocal, s.zoneSuffix())
	last, err := time.Parse(time.RFC3339, text)
	if err != nil || !isSameZone {
		return reached
	}
	_, theirs := last.Zone()
	_, ours := last.In(s.Zone).Zone()
	if theirs <= ours {
		return reached
	}
	return latest(reached, last.Add(time.Duration(theirs-ours)*time.Second))
}
