package schedules

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/relay"
)

// These times are far from the next day's, so no test meets one.
var (
	thisMorning = time.Now().UTC().Add(-12 * time.Hour).Truncate(time.Minute)
	thisNoon    = thisMorning.Add(6 * time.Hour)
)

func dailyAt(at time.Time) relay.Schedule {
	return relay.Schedule{Topic: "cleanup", Cron: fmt.Sprintf("%d %d * * *", at.Minute(), at.Hour())}
}

func TestAnAbsenceEndsWithOneRun(t *testing.T) {
	var ids sync.Map
	each(t, func(r *rig) {
		nightly := dailyAt(thisMorning)
		r.runOnce(0, nightly)
		r.beDownForThreeDays()
		for _, sent := range []uint64{1, 0} {
			// NextDue is late by the time that the database's answer took.
			late := r.runOnce(sent, nightly).NextDue.Sub(thisMorning.AddDate(0, 0, 1))
			if late < -time.Second || late > time.Minute {
				r.Errorf("NextDue is %v after the next time", late)
			}
		}
		got := r.runs()[0]
		if !got.at.Equal(thisMorning) {
			r.Errorf("the run is for %v, want %v", got.at, thisMorning)
		}
		if other, taken := ids.LoadOrStore(got.id, r.Name()); taken {
			r.Errorf("the run has the same ID as that of %v", other)
		}
	})
}

func TestRestartsAddNoRun(t *testing.T) {
	each(t, func(r *rig) {
		nightly := dailyAt(thisMorning)
		r.runOnce(0, nightly)
		r.beDownForThreeDays()
		stop, stopOther := r.start(nightly), r.start(nightly)
		r.await("the run arrives", func() bool { return len(r.runs()) > 0 })
		stop()
		stopOther()
		for range 3 {
			r.runOnce(0, nightly)
		}
		if runs := r.runs(); len(runs) != 1 {
			r.Errorf("the runs are %v, want one", runs)
		}
	})
}

func TestAChangedExpressionGivesNoExtraRun(t *testing.T) {
	each(t, func(r *rig) {
		r.runOnce(0, dailyAt(thisMorning))
		r.beDownForThreeDays()
		r.runOnce(1, dailyAt(thisMorning))
		next := r.runOnce(0, dailyAt(thisNoon)).NextDue
		if !next.After(thisNoon.AddDate(0, 0, 1).Add(-time.Second)) {
			r.Errorf("NextDue is %v, want a day after %v", next, thisNoon)
		}
		r.runOnce(0, dailyAt(thisMorning)) // a rollback
	})
}

func TestARemovedScheduleHasNoFurtherRun(t *testing.T) {
	each(t, func(r *rig) {
		r.runOnce(0, dailyAt(thisMorning))
		r.beDownForThreeDays()
		if next := r.runOnce(0).NextDue; !next.IsZero() {
			r.Errorf("NextDue is %v", next)
		}
		if row := r.rows()[0]; row.Route != "" || !row.LastRun.IsZero() {
			r.Errorf("the row is %+v, want it withdrawn", row)
		}
	})
}

func TestARemovedScheduleReturnsWithoutItsSkippedTimes(t *testing.T) {
	each(t, func(r *rig) {
		r.runOnce(0, dailyAt(thisMorning))
		r.runOnce(0)
		r.beDownForThreeDays()
		r.runOnce(0, dailyAt(thisMorning))
	})
}

// Each database gets the same row, as from a template or a dump.
func TestCopiesOfADatabaseHaveTheirOwnRuns(t *testing.T) {
	var ids sync.Map
	nightly := dailyAt(thisMorning)
	row := schedules.Row{Topic: nightly.Topic, ID: uuid.New(), Cron: nightly.Cron, TimeZone: "UTC", Route: "all", Reached: thisMorning.Add(-time.Hour)}
	for _, name := range []string{"template", "copy"} {
		t.Run(name, func(t *testing.T) {
			each(t, func(r *rig) {
				must(r, r.store.Schedules().Declare(r.Context(), []schedules.Row{row}))
				r.runOnce(1, nightly)
				r.beDownForThreeDays() // like a restore
				r.runOnce(1, nightly)
				runs := r.runs()
				if runs[0].id != runs[1].id {
					r.Errorf("the run has had the IDs %v and %v", runs[0].id, runs[1].id)
				}
				if other, taken := ids.LoadOrStore(runs[0].id, r.Name()); taken {
					r.Errorf("the run has the same ID as that of %v", other)
				}
			})
		})
	}
}
