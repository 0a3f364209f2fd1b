package relay_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/internal/testkit/testsize"
	"github.com/postrider/postrider/relay"
)

func TestEachTimeRunsOnceWhileRelaysComeAndGo(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		stops := []func(){f.start(f.config("* * * * *")), f.start(f.config("* * * * *")), f.start(f.config("* * * * *"))}
		for i := range 50 {
			time.Sleep(5 * time.Second)
			stops[i%3]()
			stops[i%3] = f.start(f.config("* * * * *"))
		}
		f.wantRuns("00:01, 00:02, 00:03, 00:04")
	})
}

func TestFrequentRestartsPostponeNoRun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		for range 16 {
			f.work("*/5 * * * *", 41*time.Second)
		}
		f.wantRuns("00:05, 00:10")
	})
}

func TestOnlyTheNewestMissedTimeRuns(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		config := f.config("0 3 * * *")
		if r := f.once(config); r.Sent != 0 || r.More || time.Until(r.NextDue) != 3*time.Hour {
			t.Errorf("the first result is %+v", r)
		}
		time.Sleep(76 * time.Hour)
		for _, sent := range []uint64{1, 0} {
			if r := f.once(config); r.Sent != sent || r.More || r.NextDue.UTC().Format("Jan2 15:04:05") != "Jan5 03:00:00" {
				t.Errorf("the result is %+v, want %d sent", r, sent)
			}
		}
		f.wantRuns("Jan4 03:00")
	})
}

func TestATimeThatComesDuringASingleRunIsLeftForTheNext(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.job = func(string) error { time.Sleep(10 * time.Second); return nil }
		f.once(f.config("* * * * *"))
		time.Sleep(115 * time.Second)
		if r := f.once(f.config("* * * * *")); r.Sent != 1 || !r.More {
			t.Errorf("the result is %+v", r)
		}
		f.once(f.config("* * * * *"))
		f.wantRuns("00:01, 00:02")
	})
}

func TestAYearHas365DailyRuns(t *testing.T) {
	testsize.Slow(t)
	for zone, expression := range map[string]string{
		"Europe/Berlin": "30 2 * * *", "America/New_York": "30 1 * * *", "America/Santiago": "0 0 * * *", "America/Havana": "30 0 * * *",
		"Australia/Lord_Howe": "15 2 * * *", "Antarctica/Troll": "0 2 * * *",
	} {
		t.Run(zone, func(t *testing.T) {
			withSchedules(t, func(t *testing.T, f *scheduleFixture) {
				location, _ := time.LoadLocation(zone)
				begin := time.Date(2026, 12, 31, 23, 59, 0, 0, location)
				time.Sleep(time.Until(begin))
				config := f.config(expression)
				config.Schedules[0].TimeZone = zone
				for time.Now().Before(begin.AddDate(1, 0, 0)) {
					time.Sleep(time.Until(f.once(config).NextDue))
				}
				if len(f.began) != 365 || f.latest > time.Second {
					t.Errorf("%d runs, up to %v late", len(f.began), f.latest)
				}
			})
		})
	}
}

func TestTwoExpressionsInADeployRunEachTimeOnce(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		stopOld := f.start(f.config("*/2 * * * *"))
		time.Sleep(30 * time.Second)
		f.start(f.config("*/3 * * * *"))
		time.Sleep(6 * time.Minute)
		stopOld()
		time.Sleep(4 * time.Minute)
		f.wantRuns("00:02, 00:03, 00:04, 00:06, 00:09")
	})
}

func TestAChangeLooksBackOnlyAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		expression, zone string
		want             string
	}{
		"an earlier time": {"0 9 * * *", "", "Jan2 09:00"},
		"another zone":    {"0 3 * * *", "America/New_York", "Jan2 08:00"},
		"a time of both":  {"0 3,20 * * *", "", "20:00, Jan2 03:00"},
	} {
		t.Run(name, func(t *testing.T) {
			withSchedules(t, func(t *testing.T, f *scheduleFixture) {
				time.Sleep(4 * time.Hour)
				f.once(f.config("0 3 * * *"))
				time.Sleep(16*time.Hour + 30*time.Second)
				changed := f.config(c.expression)
				changed.Schedules[0].TimeZone = c.zone
				f.once(changed)
				time.Sleep(15 * time.Hour)
				f.once(changed)
				f.wantRuns(c.want)
			})
		})
	}
}

func TestAChangeCancelsNoRunThatIsOwed(t *testing.T) {
	for changed, want := range map[string]string{"0 3,15 * * *": "03:00", "00 03 * * *": "03:00", "0 1,9 * * *": "", "10 3 * * *": "03:10"} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			f.once(f.config("0 3 * * *"))
			time.Sleep(210 * time.Minute)
			f.once(f.config(changed))
			f.wantRuns(want)
		})
	}
}

// The canary has a route of its own, so that no lease moves.
func TestACanaryLeavesNothingInTheTable(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		stop := f.start(f.config("0 1 * * *"))
		time.Sleep(10 * time.Minute)
		canary := f.config("20 1 * * *")
		canary.Routes[0] = orders(&timerFixture{})
		stopCanary := f.start(canary)
		time.Sleep(time.Minute)
		stopCanary()
		time.Sleep(47 * time.Minute)
		stop()
		time.Sleep(10 * time.Minute)
		f.wantProblem("is overdue")
		f.work("0 1 * * *", time.Minute)
		f.wantRuns("01:00")
	})
}

func TestStatusExpectsWhatTheLastWorkerHad(t *testing.T) {
	for _, c := range []struct{ stays, leaves, problem string }{{"*/10 * * * *", "", "is overdue"}, {"", "*/10 * * * *", ""}} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			stop := f.start(f.config(c.stays))
			time.Sleep(time.Minute)
			f.work(c.leaves, time.Minute)
			time.Sleep(time.Minute)
			stop()
			time.Sleep(time.Hour)
			f.wantProblem(c.problem)
		})
	}
}

func TestAClockThatWasAheadIsAProblemUntilItsRowIsDeleted(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.start(f.config("* * * * *"))
		time.Sleep(time.Second)
		rows, now, _ := f.Store.Schedules().Read(t.Context())
		if err := f.Store.Schedules().Enqueue(t.Context(), []schedules.Run{schedules.RunOf(&rows[0], "", now.Add(24*time.Hour))}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(130 * time.Second)
		f.wantProblem("is ahead of the database's clock")
		// The store cannot delete a row, so this enqueues the run that would follow.
		enqueue(t, f.Store, schedules.RunOf(&rows[0], "", now.Add(119*time.Second)).Message())
		time.Sleep(time.Second)
		f.wantRuns("Jan2 00:00, 00:02")
	})
}

func TestARemovedScheduleDoesNotRunAgain(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		f.work("* * * * *", 90*time.Second)
		other := f.config("")
		other.Routes[0] = orders(&timerFixture{})
		for _, c := range []struct {
			config relay.Config
			route  string
		}{{other, "cleanup"}, {f.config(""), ""}} {
			stop := f.start(c.config)
			time.Sleep(2 * time.Minute)
			stop()
			if rows, _, _ := f.Store.Schedules().Read(t.Context()); rows[0].Route != c.route {
				t.Errorf("the schedule has the route %q, want %q", rows[0].Route, c.route)
			}
		}
		f.wantRuns("00:01")
	})
}

func TestARelayAsksNothingUntilATimeComes(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		config := f.config("20 * * * *")
		for i := range 99 {
			config.Schedules = append(config.Schedules, relay.Schedule{Topic: fmt.Sprint("other", i), Cron: "20 * * * *"})
		}
		time.Sleep(1234 * time.Millisecond)
		f.start(config)
		time.Sleep(10 * time.Second)
		before := f.calls.Load()
		time.Sleep(19 * time.Minute)
		if calls := f.calls.Load() - before; calls > 0 {
			t.Errorf("the idle relay has read the schedules %d times", calls)
		}
		time.Sleep(time.Minute)
		f.wantRuns("00:20")
		if len(f.log.with("count=100 next_topic=cleanup next_time=2000-01-01T00:20:00Z time_zone=UTC")) != 1 {
			t.Errorf("the log is %q", f.log.with(""))
		}
		if f.latest > 100*time.Millisecond {
			t.Errorf("the run began %v late", f.latest)
		}
	})
}

func TestARouteThatStartsNowGetsTheFirstRun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		other := f.config("0 * * * *")
		other.Routes[0] = orders(&timerFixture{})
		f.once(other)
		time.Sleep(90 * time.Minute)
		config := f.config("0 * * * *")
		config.Store, config.Routes[0].Start = &timerFixture{Store: f.Store, slowAcquire: 3 * time.Second}, relay.StartNow
		f.start(config)
		time.Sleep(time.Minute)
		f.wantRuns("01:00")
	})
}

func TestAnErrorIsReportedOnceAndDelaysTheRun(t *testing.T) {
	for _, fault := range []error{errTest, schedules.ErrDenied} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			f.start(f.config("*/5 * * * *"))
			time.Sleep(time.Minute)
			f.fault.Store(&fault)
			reported := func() (all string) {
				reports, _ := f.Reports(t.Context())
				for _, report := range reports {
					all += string(report)
				}
				return all
			}
			time.Sleep(6 * time.Minute)
			if want := `"schedules":[{"topic":"cleanup","cron":"*/5 * * * *","time_zone":"UTC","routes":["cleanup"]}],"schedule_error":"` + fault.Error(); !strings.Contains(reported(), want) {
				t.Errorf("the report is %s", reported())
			}
			f.fault.Store(nil)
			time.Sleep(2 * time.Minute)
			f.wantRuns("00:05")
			if len(f.log.with("cannot be enqueued")) != 1 || len(f.log.with("schedules can run again")) != 1 || strings.Contains(reported(), "schedule_error") {
				t.Errorf("the log is %q, and the report %s", f.log.with(""), reported())
			}
		})
	}
}

func TestBadSchedulesStopTheStart(t *testing.T) {
	config := relay.Config{Store: memstore.New(memstore.Options{}), Routes: []relay.Route{orders(&timerFixture{})}, Schedules: []relay.Schedule{
		{Topic: "equal", Cron: "0 3 * * *"}, {Topic: "equal", Cron: "0  3 * * *", TimeZone: "UTC"},
	}}
	if _, err := relay.New(config); err != nil {
		t.Errorf("equal schedules: %v", err)
	}
	config.Schedules = []relay.Schedule{
		{Topic: "a", Cron: "0 3 * * *"}, {Topic: "b", Cron: "0 22-2 * * *", TimeZone: "Berlin"}, {Topic: "a", Cron: "0 9 * * *"}, {Cron: "@daily"},
		{Topic: "c", Cron: "@daily", Route: "order"},
	}
	_, err := relay.New(config)
	for _, want := range []string{
		`topic "a" has two schedules, "0 3 * * *" in UTC and "0 9 * * *" in UTC`, `schedule of topic "b": cron expression "0 22-2 * * *"`,
		`time zone "Berlin" is unknown`, `topic is empty`, `schedule of topic "c": the relay has no route "order"`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error is %v, want %s", err, want)
		}
	}
}
