//go:build unix

package contract

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/outbox"
	"github.com/postrider/postrider/test/internal/programs"
)

var withCron = everyVariant.except("a handler enqueues a task that is to run on a schedule", task)

// kolkata has no daylight saving, and differs from UTC in its minutes too.
var kolkata = time.FixedZone("Asia/Kolkata", (5*60+30)*60)

// daily describes a worker whose handler cleanup has a run at that time of each day.
func daily(at time.Time, steps ...step) description {
	h := handler{Name: "cleanup", Cron: at.In(kolkata).Format("4 15 * * *"), TimeZone: kolkata.String()}
	return description{Handlers: []handler{h}, RunSteps: steps}
}

// A run fails for good. The next one arrives once, although two workers have its schedule.
func TestEachTimeOfAScheduleHasOneRun(t *testing.T) {
	eachAlsoOnMySQLAndSQLite(t, withCron, func(t *testing.T, v variant, db *database) {
		first := time.Now().Add(-3 * time.Hour).Truncate(time.Minute)
		failing := v.start(db, daily(first, reject("the disk is full")))
		failing.awaitReady() // list refuses a route that has not begun
		db.await(1, "SELECT count(*) FROM @cron")
		failing.stop()
		db.setScheduleBack()
		failing.start()
		db.awaitRuns(outbox.StateFailed)
		failing.stop()
		expectRun(first, failing)

		// A worker would take a changed expression to start now. One that the table has already goes on from the first run.
		second := first.Add(time.Hour)
		next := daily(second, insert)
		db.execute(fmt.Sprintf("UPDATE %scron SET expression = '%s'", db.prefix, next.Handlers[0].Cron))
		workers := []*worker{v.start(db, next), v.start(db, next)}
		for _, w := range workers {
			w.awaitReady()
		}
		db.awaitRuns(outbox.StateFailed, outbox.StateSent)
		for _, w := range workers {
			w.stop()
		}
		expectRun(second, workers...)
		db.expectTotal("cleanup", 1)
	})
}

// setScheduleBack makes the next start find that no worker has run for days.
func (db *database) setScheduleBack() {
	reached := fmt.Sprint(time.Now().AddDate(0, 0, -3).UnixMicro())
	if db.isPostgres() {
		reached = "now() - interval '3 days'"
	}
	db.execute(fmt.Sprintf("UPDATE %scron SET reached = %s", db.prefix, reached))
}

// awaitRuns waits until the messages of the handler cleanup have these states, in any order.
func (db *database) awaitRuns(want ...outbox.State) {
	db.t.Helper()
	eventually(db.t, "the runs", func() error {
		var got []outbox.State
		for _, item := range db.list("--route", "cleanup") {
			got = append(got, item.Standing.State)
		}
		slices.Sort(got)
		return programs.Unless(slices.Equal(got, slices.Sorted(slices.Values(want))), "they are %v, want %v", got, want)
	})
}

// expectRun checks the only call that the workers have made. They must have stopped.
func expectRun(at time.Time, workers ...*worker) {
	t := workers[0].t
	t.Helper()
	var got []receipt
	for _, w := range workers {
		got = append(got, w.receipts("cleanup")...)
	}
	if want := at.UTC().Format(time.RFC3339); len(got) != 1 || got[0].At != want || got[0].Key != "cleanup" {
		t.Errorf("the handler got %+v, want one run for %s, with its topic as the key", got, want)
	}
}

// The running worker is not disturbed, and the other does not try again and again.
func TestAnotherHandlersScheduleStopsTheStart(t *testing.T) {
	each(t, withCron, func(t *testing.T, v variant) {
		db := v.postgres(t)
		running := v.start(db, description{Handlers: []handler{{Name: "leap", Topic: "cleanup", Cron: "0 0 29 2 *"}}})
		running.awaitReady()
		w := v.start(db, description{Wait: true, Handlers: []handler{{Name: "often", Topic: "cleanup", Cron: "* * * * *"}}})
		if code := w.exitCode(); code <= 0 {
			t.Errorf("exit code %d, want a failure", code)
		}
		if len(w.events.linesWith("raised", "has two schedules", "leap", "often")) == 0 {
			t.Error("no error names both handlers")
		}
		running.stop()
	})
}

// Waiting for the database must not hide the mistake, or repeat the start.
func TestABadExpressionStopsTheStart(t *testing.T) {
	each(t, withCron, func(t *testing.T, v variant) {
		w := v.start(v.postgres(t), description{Wait: true, Handlers: []handler{{Name: "cleanup", Cron: "0 3 * *"}}})
		if code := w.exitCode(); code <= 0 {
			t.Errorf("exit code %d, want a failure", code)
		}
		if len(w.events.linesWith("raised", "cleanup", "0 3 * *", "it needs 5 fields")) == 0 {
			t.Error("no error names the handler, the expression and what is wrong with it")
		}
		for _, file := range must(filepath.Glob(filepath.Join(w.pids, "*"))) {
			if children := strings.Fields(string(must(os.ReadFile(file)))); len(children) > 1 {
				t.Errorf("the worker has started the children %v", children)
			}
		}
	})
}
