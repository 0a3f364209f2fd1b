package doctor

import (
	"fmt"
	"time"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/text/phrase"
)

// checkZones has one result for each zone in which the database's rules would move a run.
func checkZones(f *facts) (found []Result) {
	if f.nextRuns.err != nil {
		return cannotTell(f.nextRuns.err)
	}
	reported := map[string]bool{}
	for _, run := range f.nextRuns.is {
		zone := run.times.Zone.String()
		if reported[zone] || run.agrees() {
			continue
		}
		reported[zone] = true
		text := fmt.Sprintf("this machine and the database have different rules for %s. The next run of topic %s is at %s UTC, "+
			"which is %s there by this machine's rules, and %s by the database's. With outdated rules, a relay runs it at the wrong time.",
			zone, phrase.Name(run.topic), run.at.Format("2006-01-02 15:04"), run.at.In(run.times.Zone).Format("15:04"), run.reading.Format("15:04"))
		found = append(found, warning(text,
			phrase.Say("Update the package tzdata or the image, here and wherever relays and workers run, and restart them."),
			phrase.Say("If this remains, the database has the older rules, which move no run. Update its time zone data."))...)
	}
	if len(found) == 0 && len(f.nextRuns.is) > 0 {
		return fine("this machine and the database agree on the local times of the next runs")
	}
	return found
}

// agrees reports whether the run is also due by the database's rules. An hourly one is, although the offsets differ by an hour.
func (r nextRun) agrees() bool {
	if r.at.In(r.times.Zone).Format(time.DateTime) == r.reading.Format(time.DateTime) {
		return true
	}
	readings := cron.Schedule{Expression: r.times.Expression, Zone: time.UTC}
	return readings.Next(r.reading.Add(-time.Second)).Equal(r.reading)
}
