package cron_test

import (
	"testing"
	"time"

	"github.com/postrider/postrider/internal/cron"
)

func TestAReadingOfAnotherHostIsNotRepeated(t *testing.T) {
	const ran = "2027-01-10T16:00:00Z"
	for _, c := range []struct {
		expression, theirZone string
		theirHours            int
		next                  string
	}{
		{"0 9 * * *", "here", -7, "2027-01-11T17:00:00Z"},
		{"0 9,10 * * *", "here", -7, "2027-01-10T18:00:00Z"},
		{"*/15 9 * * *", "here", -7, "2027-01-10T17:15:00Z"},
		{"0 8,9 * * *", "here", -8, "2027-01-10T17:00:00Z"},
		{"0 7,9 * * *", "here", -9, "2027-01-10T17:00:00Z"},
		{"0 9 * * *", "elsewhere", -7, "2027-01-10T17:00:00Z"},
		{"*/15 * * * *", "here", -7, "2027-01-10T16:15:00Z"},
	} {
		e, err := cron.ParseExpression(c.expression)
		if err != nil {
			t.Fatal(err)
		}
		at, _ := time.Parse(time.RFC3339, ran)
		theirs, ours := cron.Schedule{Expression: e, Zone: time.FixedZone(c.theirZone, c.theirHours*3600)}, cron.Schedule{Expression: e, Zone: time.FixedZone("here", -8*3600)}
		if got := ours.Next(ours.Reached(at, theirs.Local(at))).Format(time.RFC3339); got != c.next {
			t.Errorf("%+v: the next time is %s", c, got)
		}
	}
}
