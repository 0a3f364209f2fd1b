package cron_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/postrider/postrider/internal/cron"
)

// advised returns what an error quotes after the user's own text.
func advised(t *testing.T, expression, zone string) (all []string) {
	t.Helper()
	_, err := cron.Parse(expression, zone)
	if err == nil {
		t.Errorf("%q in %q is accepted", expression, zone)
		return nil
	}
	for _, m := range regexp.MustCompile(`"(.*?)"`).FindAllStringSubmatch(err.Error(), -1)[1:] {
		all = append(all, m[1])
	}
	return all
}

// Each meaning is an expression, and its days in the first half of February 2027, which begins on a Monday.
func TestAnAmbiguousExpressionIsRefusedWithEachMeaning(t *testing.T) {
	const daily = "[1 2 3 4 5 6 7 8 9 10 11 12 13 14 15]"
	for expression, want := range map[string][]string{
		"0 4 15 * */1":  {"0 4 15 * * [15]", "0 4 * * * " + daily},
		"0 4 */1 * FRI": {"0 4 * * FRI [5 12]", "0 4 * * * " + daily},
		"0 4 5,* * 1":   {"0 4 * * 1 [1 8 15]", "0 4 * * * " + daily},
		"0 4 */2 * 1":   {"0 4 * * 1 [1 8 15]", "0 4 1-31/2 * 1 [1 3 5 7 8 9 11 13 15]"},
		"0 4 */7 * */6": {"0 4 * * */6 [6 7 13 14]", "0 4 1-31/7 * SUN-SAT/6 [1 6 7 8 13 14 15]"},

		"0 8 ? * 3":     {"0 8 ? * WED [3 10]", "0 8 ? * TUE [2 9]"},
		"0 8 ? * 5L":    {"0 8 ? * FRIL []", "0 8 ? * THUL []"},
		"0 8 * * 2#2":   {"0 8 * * TUE#2 [9]", "0 8 * * MON#2 [8]"},
		"0 8 L * 07":    {"0 8 L * SUN [7 14]", "0 8 L * SAT [6 13]"},
		"0 8 ? * 2-3,6": {"0 8 ? * TUE-WED,SAT [2 3 6 9 10 13]", "0 8 ? * MON-TUE,FRI [1 2 5 8 9 12 15]"},
		"0 8 ? * 6-7":   {"0 8 ? * SAT-SAT,SUN [6 7 13 14]", "0 8 ? * FRI-SAT [5 6 12 13]"},
		"0 8 ? * 2/4":   {"0 8 ? * TUE-SAT/4 [2 6 9 13]", "0 8 ? * MON-SAT/4 [1 5 8 12 15]"},
		"0 8 ? * 0-7":   {"0 8 ? * SUN-SAT,SUN " + daily},

		"0 8 * * 1/3": {"0 8 * * 1-SAT/3 [1 4 8 11 15]", "0 8 * * 1-SAT/3,SUN [1 4 7 8 11 14 15]"},
		"0 8 * * 7/4": {"0 8 * * 7-SAT/4 [4 7 11 14]", "0 8 * * SUN [7 14]"},

		"0 8 ? * 3 *":   {"0 8 ? * WED [3 10]", "0 8 ? * TUE [2 9]"},
		"0 0 8 ? * 3":   {"0 8 ? * WED [3 10]", "0 8 ? * TUE [2 9]"},
		"0 0 8 ? * 3 *": {"0 8 ? * WED [3 10]", "0 8 ? * TUE [2 9]"},
		"0 8 2 * ? *":   {"0 8 2 * ? [2]"},
		"0 0 8 * * 3":   {"0 8 * * 3 [3 10]"},
	} {
		var got []string
		for _, meaning := range advised(t, expression, "") {
			var days []int
			first := time.Date(2027, 2, 1, 0, 0, 0, 0, time.UTC)
			for _, at := range between(parse(t, meaning, ""), first, first.AddDate(0, 0, 15)) {
				days = append(days, at.Day())
			}
			got = append(got, fmt.Sprint(meaning, " ", days))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%q\ngot  %q\nwant %q", expression, got, want)
		}
	}
}

func TestWhatHasOneMeaningIsAccepted(t *testing.T) {
	for _, expression := range []string{
		"0 4 */2 * *", "0 4 * * */2", "0 4 */2 * ?", "0 4 ? * */2", "0 4 1-31/2 * 1", "0 4 L * *", "0 4 ? * MON#2", "0 4 ? * MON-FRI/2",
		"0 4 * JUL 3", "0 4 * * 2/2", "0 4 * * 0/1", "0 4 15W * ?",
	} {
		parse(t, expression, "")
	}
	for _, zone := range []string{"UTC", "Utc", "Etc/UTC", "Japan", "US/Eastern", "America/Argentina/Buenos_Aires"} {
		parse(t, "@daily", zone)
	}
	if s := parse(t, "@Daily", "utc"); s.Text != "@daily" || s.Zone.String() != "UTC" {
		t.Errorf("other relays would see %q in %s", s.Text, s.Zone)
	}
}

// Each meaning has its hours east of UTC in January and in July.
func TestAZoneIsAPlace(t *testing.T) {
	want := map[string]string{
		"EST": "-5 -4, -5 -5", "EST5EDT": "-5 -4, -5 -5", "CST6CDT": "-6 -5, -6 -6", "MST": "-7 -6, -7 -7", "MST7MDT": "-7 -6, -7 -7",
		"PST8PDT": "-8 -7, -8 -8", "HST": "-10 -9, -10 -10", "GMT": "0 1, 0 0", "Etc/Greenwich": "0 1, 0 0", "WET": "0 1, 0 0",
		"CET": "1 2, 1 1", "MET": "1 2, 1 1", "EET": "2 3, 2 2", "GMT0": "0 0", "Etc/GMT+0": "0 0",
		"Etc/GMT+12": "12 12", "Etc/GMT-12": "12 12", "Etc/GMT-13": "13 13", "Etc/GMT-14": "14 14",
	}
	for hours := 1; hours <= 11; hours++ {
		want[fmt.Sprint("Etc/GMT+", hours)] = fmt.Sprintf("-%d -%[1]d, %[1]d %[1]d", hours)
	}
	for zone, want := range want {
		var got []string
		for _, place := range advised(t, "@daily", zone) {
			january := time.Date(2027, 1, 1, 0, 0, 0, 0, parse(t, "@daily", place).Zone)
			_, winter := january.Zone()
			_, summer := january.AddDate(0, 6, 0).Zone()
			got = append(got, fmt.Sprint(winter/3600, summer/3600))
		}
		if got := strings.Join(got, ", "); got != want {
			t.Errorf("%s: the advised zones have the offsets %s, want %s", zone, got, want)
		}
	}
}
