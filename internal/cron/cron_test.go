package cron_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/cron"
	"github.com/postrider/postrider/internal/testkit/testsize"
)

// zones have each kind of clock change: none, at 02:00 or 01:00, at midnight in both directions, in the south, by half an hour, by
// two hours, at an odd offset, and for Ramadan.
var zones = []string{
	"UTC", "Asia/Kolkata", "Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Santiago", "America/Havana", "Africa/Cairo",
	"America/Nuuk", "Australia/Sydney", "Australia/Lord_Howe", "Antarctica/Troll", "Pacific/Chatham", "Africa/Casablanca",
}

func parse(t testing.TB, expression, zone string) cron.Schedule {
	t.Helper()
	s, err := cron.Parse(expression, zone)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func between(s cron.Schedule, from, to time.Time) (all []time.Time) {
	for at := s.Next(from.Add(-time.Second)); at.Before(to); at = s.Next(at) {
		all = append(all, at)
	}
	return all
}

// 2040 is a leap year beyond the changes that zone files list.
func TestEachDayHasOneRun(t *testing.T) {
	for _, zone := range zones {
		for _, expression := range []string{"0 0 * * *", "30 0 * * *", "30 1 * * *", "0 2 * * *", "15 2 * * *", "50 2 * * *", "0 3 * * *", "30 23 * * *"} {
			s := parse(t, expression, zone)
			for year, days := range map[int]int{2027: 365, 2028: 366, 2040: 366} {
				start := time.Date(year, 1, 1, 0, 0, 0, 0, s.Zone)
				if n := len(between(s, start, start.AddDate(1, 0, 0))); n != days {
					t.Errorf("%q in %s has %d times in %d", expression, zone, n, year)
				}
			}
		}
	}
}

func TestTimes(t *testing.T) {
	for _, c := range []struct{ expression, zone, from, want string }{
		{"30 2 * * *", "Europe/Berlin", "2027-03-27T12:00:00Z", "03-28 03:00 CEST, 03-29 02:30 CEST"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-30T12:00:00Z", "10-31 02:30 CEST, 11-01 02:30 CET"},
		{"30 2 * * *", "Europe/Berlin", "2027-10-31T01:10:00Z", "11-01 02:30 CET"},
		{"30 * * * *", "Europe/Berlin", "2027-10-31T00:00:00Z", "10-31 02:30 CEST, 10-31 02:30 CET, 10-31 03:30 CET"},
		{"30 * * * *", "Europe/Berlin", "2027-03-28T00:00:00Z", "03-28 01:30 CET, 03-28 03:30 CEST"},
		{"*/20 2,3 * * *", "Europe/Berlin", "2027-03-28T00:00:00Z", "03-28 03:00 CEST, 03-28 03:20 CEST"},
		{"0 */1 * * *", "Europe/Berlin", "2027-10-30T23:30:00Z", "10-31 02:00 CEST, 10-31 02:00 CET, 10-31 03:00 CET"},
		{"0 0-11,12-23 * * *", "Europe/Berlin", "2027-10-30T23:30:00Z", "10-31 02:00 CEST, 10-31 02:00 CET, 10-31 03:00 CET"},
		{"0 0-22 * * *", "Europe/Berlin", "2027-10-30T23:30:00Z", "10-31 02:00 CEST, 10-31 03:00 CET"},
		{"*/30 1-3 * * *", "Europe/Berlin", "2027-10-31T00:00:00Z", "10-31 02:30 CEST, 10-31 02:00 CET, 10-31 02:30 CET, 10-31 03:00 CET"},
		{"0 */2 * * *", "Europe/Berlin", "2027-10-30T23:30:00Z", "10-31 02:00 CEST, 10-31 02:00 CET, 10-31 04:00 CET"},
		{"0 */2 * * *", "Europe/Berlin", "2027-03-27T22:30:00Z", "03-28 00:00 CET, 03-28 04:00 CEST"},
		{"0 0-23/2 * * *", "Europe/Berlin", "2027-03-27T22:30:00Z", "03-28 00:00 CET, 03-28 03:00 CEST, 03-28 04:00 CEST"},
		{"@Daily", "utc", "2027-01-08T00:00:00Z", "01-09 00:00 UTC"},
		{"0 12 * * *", "Pacific/Apia", "2011-12-29T00:00:00Z", "12-29 12:00 -10, 12-31 00:00 +14, 12-31 12:00 +14"},
		{" 0\t3 *\u00a0* *\n", "", "2027-01-08T03:00:00Z", "01-09 03:00 UTC"},
		{"@weekly", "", "2027-01-08T00:00:00Z", "01-10 00:00 UTC, 01-17 00:00 UTC"},
		{"0 0 L * *", "", "2027-01-08T00:00:00Z", "01-31 00:00 UTC, 02-28 00:00 UTC"},
		{"0 0 29 FEB *", "Europe/Berlin", "2027-01-08T00:00:00Z", "02-29 00:00 CET"},
		{"0 0 13 * fri", "", "2027-01-08T00:00:00Z", "01-13 00:00 UTC, 01-15 00:00 UTC"},
		{"0 0 * * 6-7", "", "2027-01-08T00:00:00Z", "01-09 00:00 UTC, 01-10 00:00 UTC, 01-16 00:00 UTC"},
		{"0 0 * * SAT-SUN", "", "2027-01-08T00:00:00Z", "01-09 00:00 UTC, 01-10 00:00 UTC, 01-16 00:00 UTC"},
		{"0 0 * * 0-0", "", "2027-01-08T00:00:00Z", "01-10 00:00 UTC, 01-17 00:00 UTC"},
		{"0 0 * * sun-0", "", "2027-01-08T00:00:00Z", "01-10 00:00 UTC, 01-17 00:00 UTC"},
		{"0 0 * * 0-7", "", "2027-01-08T00:00:00Z", "01-09 00:00 UTC, 01-10 00:00 UTC, 01-11 00:00 UTC"},
		{"00 08 * * 01-02,04", "", "2027-01-08T00:00:00Z", "01-11 08:00 UTC, 01-12 08:00 UTC, 01-14 08:00 UTC, 01-18 08:00 UTC"},
	} {
		s := parse(t, c.expression, c.zone)
		at, _ := time.Parse(time.RFC3339, c.from)
		var got []string
		for range strings.SplitSeq(c.want, ",") {
			at = s.Next(at)
			got = append(got, at.In(s.Zone).Format("01-02 15:04 MST"))
		}
		if got := strings.Join(got, ", "); got != c.want {
			t.Errorf("%q in %q after %s: %s, want %s", c.expression, c.zone, c.from, got, c.want)
		}
	}
}

// Relays ask at different moments, and must agree on the times.
func TestTheTimesDoNotDependOnWhenOneAsks(t *testing.T) {
	random := testsize.Rand(testsize.Seed(t), "moments")
	for _, zone := range zones {
		for _, expression := range []string{"*/7 * * * *", "*/10 0-3 * * *", "45 */2 * * *", "30 2 * * *", "0 0 * * 0"} {
			s := parse(t, expression, zone)
			change := time.Date(2027, time.Month(1+random.IntN(12)), 1, 0, 0, 0, 0, s.Zone)
			if _, end := change.ZoneBounds(); !end.IsZero() {
				change = end
			}
			all := between(s, change.AddDate(0, 0, -8), change.AddDate(0, 0, 8))
			for range 200 {
				now := change.Add(time.Duration(random.Int64N(int64(6*time.Hour))) - 3*time.Hour)
				i := slices.IndexFunc(all, now.Before)
				if next := s.Next(now); !next.Equal(all[i]) {
					t.Fatalf("%q in %s: after %v comes %v, want %v", expression, zone, now, next, all[i])
				}
				from := now.Add(-time.Duration(random.Int64N(int64(time.Second) << random.IntN(28))))
				newest, ok := s.Newest(from, now)
				if ok != all[i-1].After(from) || (ok && !newest.Equal(all[i-1])) {
					t.Fatalf("%q in %s: the newest from %v to %v is %v, %t; the one before the end is %v", expression, zone, from, now, newest, ok, all[i-1])
				}
			}
		}
	}
}

func TestErrorsSayHowToFix(t *testing.T) {
	for _, c := range []struct{ expression, zone, want string }{
		{"", "", `needs 5 fields`},
		{"0 3 * *", "", `such as "0 3 * * *"`},
		{"@every 5m", "", `needs 5 fields`},
		{"@daily * * * *", "", `needs 5 fields`},
		{"0 3 * * * *", "", `write "3 * * * *" if it begins with seconds, or "0 3 * * *" if it ends with years`},
		{"0 0 3 * * *", "", `it has 6 fields: leave out seconds`},
		{"0 8 ? * 3 2027", "", `Give weekdays by name`},
		{"CRON_TZ=Europe/Berlin 0 3 * * *", "", `give that as the schedule's time zone`},
		{"0 24 * * *", "", `hour field: '24'`},
		{"0 *,lw-1 * * *", "", `hour field: 'lw-1'`},
		{"0 3, * * *", "", `hour field: missing`},
		{"*/90 * * * *", "", `a step must fit`},
		{"*/0 * * * *", "", `a step must fit`},
		{"0 22-2 * * *", "", `the range 22-2 runs backwards`},
		{"0 12,22-2/2 * * *", "", `the range 22-2/2 runs backwards`},
		{"0 0 * nov-feb *", "", `the range nov-feb runs backwards`},
		{"0 0 * * FRI-MON", "", `the range fri-mon runs backwards`},
		{"0 0 * * 1-7/2", "", `list its days`},
		{"0 0 30 2 *", "", `it has no time`},
		{"@daily", "Berlin", `time zone "Berlin" is unknown: use a name of the IANA database`},
		{"@daily", "+02:00", `is unknown`},
		{"@daily", "Local", `is unknown`},
		{"@daily", "Factory", `is unknown`},
		{"@daily", "../../etc/passwd", `is unknown`},
	} {
		if _, err := cron.Parse(c.expression, c.zone); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q in %q: %v, want %s", c.expression, c.zone, err, c.want)
		}
	}
}

// The library panics on some expressions that it has accepted.
func TestAnyTextIsRefusedOrHasTimes(t *testing.T) {
	random := testsize.Rand(testsize.Seed(t), "expressions")
	parts := strings.Fields("* * * ? 0 1 2 5 7 07 12 23 31 59 - - / , # L W lw sun MON dec may @ é")
	for range 20_000 {
		fields := []string{"*", "*", "*", "*", "*"}
		for range 1 + random.IntN(2) {
			var field string
			for range 1 + random.IntN(5) {
				field += parts[random.IntN(len(parts))]
			}
			fields[random.IntN(len(fields))] = field
		}
		s, err := cron.Parse(strings.Join(fields, " "), "")
		if now := time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC); err == nil && !s.Next(now).After(now) {
			t.Errorf("%q is accepted, and has no next time", fields)
		}
	}
}
