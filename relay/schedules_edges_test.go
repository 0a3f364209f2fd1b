package relay_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/testkit/memstore"
	"github.com/postrider/postrider/relay"
)

func TestARemovedScheduleReturnsWithItsNextTime(t *testing.T) {
	for name, c := range map[string]struct {
		servedWithout bool
		away          time.Duration
		want          string
	}{
		"after months":              {true, 90 * 24 * time.Hour, ""},
		"after a brief rollback":    {true, 10 * time.Minute, "03:00"},
		"after an outage of months": {false, 90 * 24 * time.Hour, "Mar1 03:00"},
	} {
		t.Run(name, func(t *testing.T) {
			withSchedules(t, func(t *testing.T, f *scheduleFixture) {
				time.Sleep(175 * time.Minute)
				f.work("0 3 1 * *", time.Minute)
				if c.servedWithout {
					f.work("", time.Minute)
				}
				time.Sleep(c.away)
				f.work("0 3 1 * *", time.Minute)
				f.wantRuns(c.want)
			})
		})
	}
}

// The route audit takes the topic too, and comes first. Another worker keeps serving it while the job's worker is down.
func TestAnotherRouteOfTheTopicRemovesNoSchedule(t *testing.T) {
	for _, c := range []struct{ auditTakes, route string }{{"**", ""}, {"cleanup", "cleanup"}} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			config := f.config("0 3 * * *")
			audit := relay.Route{Name: "audit", Topics: []string{c.auditTakes}, Publisher: &timerFixture{}}
			config.Routes, config.Schedules[0].Route = []relay.Route{audit, config.Routes[0]}, c.route
			f.once(config)
			f.once(relay.Config{Store: f, Routes: []relay.Route{audit}, Logger: quiet})
			time.Sleep(4 * time.Hour)
			f.once(config)
			f.wantRuns("03:00")
		})
	}
}

func TestADeployMayChangeItsRoutesAndItsSchedule(t *testing.T) {
	// Each route takes the topic that is its name.
	for old, changed := range map[string]string{"orders": "mail orders", "orders mail": "orders users", "**": "cleanup **", "cleanup **": "**"} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			config := func(expression, topics string) relay.Config {
				config := f.config(expression)
				config.Routes = nil
				for topic := range strings.FieldsSeq(topics) {
					name := strings.ReplaceAll(topic, "**", "all")
					config.Routes = append(config.Routes, relay.Route{Name: name, Topics: []string{topic}, Publisher: &timerFixture{}})
				}
				return config
			}
			f.start(config("0 3 * * *", old))
			time.Sleep(10 * time.Second)
			if err := f.runFor(config("0 4 * * *", changed), time.Minute); err != nil {
				t.Errorf("from %s to %s: %v", old, changed, err)
			}
		})
	}
}

// namedConfig has one route for the topic cleanup with each of the names.
func (f *scheduleFixture) namedConfig(expression string, names ...string) relay.Config {
	config := f.config(expression)
	route := config.Routes[0]
	config.Routes = nil
	for _, name := range names {
		route.Name, route.Start = name, relay.StartNow
		if len(config.Routes) > 0 {
			route.Publisher = &timerFixture{}
		}
		config.Routes = append(config.Routes, route)
	}
	return config
}

// runFor returns the error of a relay that is stopped after a time.
func (f *scheduleFixture) runFor(config relay.Config, d time.Duration) error {
	_, stop := start(f.t, config)
	time.Sleep(d)
	return stop()
}

func TestOtherHandlersCannotGiveATopicAnotherSchedule(t *testing.T) {
	const yearly, minutely = "0 0 29 2 *", "* * * * *"
	for _, c := range []struct{ running, starting, want string }{{yearly, minutely, ""}, {minutely, yearly, "00:01, 00:02, 00:03"}} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			f.start(f.namedConfig(c.running, "first"))
			time.Sleep(10 * time.Second)
			err := f.runFor(f.namedConfig(c.starting, "second"), 3*time.Minute)
			for _, want := range []string{`topic "cleanup" has two schedules`, c.running + `" in UTC of "first" in the running relay`, c.starting + `" in UTC of "second"`} {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("the error is %v, want %s", err, want)
				}
			}
			f.wantRuns(c.want)
			f.wantProblem("")
		})
	}
}

func TestContradictingRelaysThatStartTogetherDoNotBothRun(t *testing.T) {
	withSchedules(t, func(t *testing.T, f *scheduleFixture) {
		_, stopFirst := start(t, f.namedConfig("0 0 29 2 *", "first"))
		_, stopSecond := start(t, f.namedConfig("* * * * *", "second"))
		time.Sleep(time.Second)
		if first, second := stopFirst(), stopSecond(); first == nil && second == nil {
			t.Error("both have run")
		}
	})
}

func TestSchedulesThatDoNotContradict(t *testing.T) {
	for name, c := range map[string]struct {
		expression string
		routes     []string
	}{
		"another handler with the same schedule": {"0 3 * * *", []string{"other"}},
		"another handler without a schedule":     {"", []string{"other"}},
		"a changed expression":                   {"0 4 * * *", []string{"first", "audit"}},
		"a change that adds a handler":           {"0 4 * * *", []string{"other", "first", "audit"}},
		"a change that drops a handler":          {"0 4 * * *", []string{"audit"}},
	} {
		withSchedules(t, func(t *testing.T, f *scheduleFixture) {
			f.start(f.namedConfig("0 3 * * *", "first", "audit"))
			time.Sleep(10 * time.Second)
			if err := f.runFor(f.namedConfig(c.expression, c.routes...), time.Minute); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

// wrongClock is a table of schedules whose clock can be set, and whose row can be deleted.
type wrongClock struct {
	relay.Store
	mu    sync.Mutex
	ahead time.Duration
	table schedules.Table
}

func (c *wrongClock) set(ahead time.Duration, table schedules.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ahead, c.table = ahead, table
}

func (c *wrongClock) get() (time.Duration, schedules.Table) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ahead, c.table
}

func (c *wrongClock) Schedules() schedules.Table { return c }

func (c *wrongClock) Read(ctx context.Context) ([]schedules.Row, time.Time, error) {
	ahead, table := c.get()
	rows, now, err := table.Read(ctx)
	return rows, now.Add(ahead), err
}

func (c *wrongClock) Declare(ctx context.Context, rows []schedules.Row) error {
	_, table := c.get()
	return table.Declare(ctx, rows)
}

func (c *wrongClock) Withdraw(context.Context, []string, []string) error { return nil }

func (c *wrongClock) Enqueue(ctx context.Context, runs []schedules.Run) error {
	_, table := c.get()
	return table.Enqueue(ctx, runs)
}

// status advises to correct the clock, and to delete the row. An empty table stands for that.
func TestAScheduleGoesOnAfterAClockThatWasAhead(t *testing.T) {
	for name, c := range map[string]struct {
		expression         string
		right, wrong, wait time.Duration // how long the worker runs before, during and after the fault
		want               string
	}{
		"a start during the fault": {"* * * * *", 0, 30 * time.Second, 2 * time.Minute, "00:01, 00:02"},
		"a daily job":              {"30 0 * * *", 0, 10 * time.Minute, 25 * time.Minute, "00:30"},
		"a fault after a run":      {"5 0,8 * * *", 6 * time.Minute, 10 * time.Minute, 10 * time.Minute, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withSchedules(t, func(t *testing.T, f *scheduleFixture) {
				first := memstore.New(memstore.Options{}).Schedules()
				clock := &wrongClock{Store: f, table: first}
				config := f.config(c.expression)
				config.Store = clock
				if c.right > 0 {
					f.start(config)
					time.Sleep(c.right)
					config = relay.Config{Store: f, Routes: []relay.Route{orders(&timerFixture{})}} // its start causes a check
				}
				clock.set(8*time.Hour, first)
				f.start(config)
				time.Sleep(c.wrong)
				clock.set(0, first)
				time.Sleep(c.wait / 5)
				clock.set(0, f.Store.Schedules())
				time.Sleep(c.wait * 4 / 5)
				f.wantRuns(c.want)
			})
		})
	}
}
