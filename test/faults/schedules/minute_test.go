package schedules

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/postrider/postrider/relay"
)

// These tests wait for the next real minute, all at the same time.

const everyMinute = "* * * * *"

// awaitRuns waits until each of so many topics has a run, and returns the first run of each, in the order of arrival.
func (r *rig) awaitRuns(topics int) (first []run) {
	r.Helper()
	r.await("each topic has a run", func() bool {
		first = nil
		for _, one := range r.runs() {
			if !slices.ContainsFunc(first, func(other run) bool { return other.topic == one.topic }) {
				first = append(first, one)
			}
		}
		return len(first) == topics
	})
	return first
}

// expectNoRepeats checks that no time has come twice or early. Call it when the relays have stopped.
func (r *rig) expectNoRepeats() {
	r.Helper()
	_, err := r.newRelay(nil).RunOnce(r.Context()) // it sends what they have left
	must(r, err)
	last := map[string]time.Time{}
	for _, one := range r.runs() {
		if !one.at.After(last[one.topic]) || one.arrival.Before(one.at) {
			r.Errorf("%s has a run for %v at %v, after one for %v", one.topic, one.at, one.arrival, last[one.topic])
		}
		last[one.topic] = one.at
	}
}

func TestAHundredSchedulesWakeARelay(t *testing.T) {
	each(t, func(r *rig) {
		var own []relay.Schedule
		for i := range 100 {
			own = append(own, relay.Schedule{Topic: fmt.Sprint("job", i), Cron: everyMinute})
		}
		began := time.Now()
		stop := r.start(own...)
		runs := r.awaitRuns(len(own))
		first, last := runs[0], runs[len(runs)-1]
		r.Logf("after %v of silence, the runs came %v to %v after their time",
			first.at.Sub(began).Round(time.Second), first.arrival.Sub(first.at), last.arrival.Sub(last.at))
		stop()
		r.expectNoRepeats()
	})
}

// In a deploy, each time of either expression gets one run.
func TestTwoExpressionsSideBySide(t *testing.T) {
	each(t, func(r *rig) {
		daily := dailyAt(thisMorning).Cron
		stopOld := r.start(relay.Schedule{Topic: "both", Cron: everyMinute},
			relay.Schedule{Topic: "old", Cron: everyMinute}, relay.Schedule{Topic: "new", Cron: daily})
		r.await("the old relay has saved its schedules", func() bool { return len(r.rows()) == 3 })
		stopNew := r.start(relay.Schedule{Topic: "both", Cron: "0-59 * * * *"},
			relay.Schedule{Topic: "old", Cron: daily}, relay.Schedule{Topic: "new", Cron: everyMinute})
		r.awaitRuns(3)
		stopOld()
		stopNew()
		r.expectNoRepeats()
	})
}
