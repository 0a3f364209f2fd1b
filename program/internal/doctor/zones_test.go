package doctor

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/testkit/findings"
	"github.com/postrider/postrider/internal/testkit/mysqltest"
	"github.com/postrider/postrider/internal/testkit/pgtest"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

func zoneExamples() []example {
	hoursEast := func(hours time.Duration) func(*facts) {
		return func(f *facts) {
			times, _ := cron.Parse("0 9 * * *", "Asia/Tokyo")
			at := times.Next(findings.Now)
			f.nextRuns.is = []nextRun{{"digest", times, at, at.Add(hours * time.Hour)}}
		}
	}
	return []example{{onPostgres, "zones", hoursEast(9)}, {onPostgres, "zones", hoursEast(10)}}
}

func TestOtherZoneRulesMatterIfTheyMoveARun(t *testing.T) {
	hourAhead := func(_ context.Context, at time.Time, zone string) (time.Time, error) {
		if zone == "Asia/Seoul" {
			return time.Time{}, errNoRules
		}
		return at.Add(10 * time.Hour), nil
	}
	for _, c := range []struct{ expression, zone, want string }{
		{"0 9 * * *", "Asia/Tokyo", levelWarning},
		{"0 9 ? * 3", "Asia/Tokyo", levelWarning},
		{"0 * * * *", "Asia/Tokyo", levelOK},
		{"0 9 * * *", "Australia/Brisbane", levelOK},
		{"0 9 * * *", "Asia/Seoul", ""},
		{"0 9 * * *", "UTC", ""},
		{"0 9 * * *", "CET", ""},
	} {
		f := onPostgres.facts(t)
		f.status.is.Schedules = []admin.ScheduleStatus{{Topic: "a", Cron: c.expression, TimeZone: c.zone}, {Topic: "b", Cron: c.expression, TimeZone: c.zone}}
		f.nextRuns = answered(f.askNextRuns(t.Context(), hourAhead))
		var got string
		for _, result := range checkZones(f) {
			got += result.Level
		}
		if got != c.want {
			t.Errorf("%q in %s: got %q, want %q", c.expression, c.zone, got, c.want)
		}
	}
}

func TestDatabasesTellAZonesTime(t *testing.T) {
	testsize.Slow(t)
	check := func(t *testing.T, clock zoneClock, tokyo string) {
		at := time.Date(2027, 1, 8, 20, 0, 0, 0, time.UTC)
		if got, err := clock(t.Context(), at, tokyo); err != nil || got.Format(time.RFC3339) != "2027-01-09T05:00:00Z" {
			t.Errorf("in Tokyo: %v, %v", got, err)
		}
		if _, err := clock(t.Context(), at, "Mars/Gale"); !errors.Is(err, errNoRules) {
			t.Errorf("in an unknown zone: %v", err)
		}
	}
	pool, err := pgxpool.New(t.Context(), pgtest.Database(t))
	if err != nil {
		t.Fatal(err)
	}
	defer pool.Close()
	check(t, postgresClock(pool), "Asia/Tokyo")
	mysqltest.One(t, func(t *testing.T, f mysqltest.Flavor) {
		check(t, mysqlClock(mysqltest.Open(t, mysqltest.Database(t, f))), "+09:00") // the test's server has empty zone tables
	})
}
