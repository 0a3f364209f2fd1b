package adminview

import (
	"testing"
	"time"
)

func TestTimesOfFilters(t *testing.T) {
	now := time.Date(2026, 11, 30, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]time.Time{
		"":                             {},
		"90m":                          now.Add(-90 * time.Minute),
		"2d":                           now.AddDate(0, 0, -2),
		"2d6h":                         now.AddDate(0, 0, -2).Add(-6 * time.Hour),
		"1.5d":                         now.Add(-36 * time.Hour),
		"2026-11-30 12:00:00+00":       now,
		"2026-11-30 17:30:00.25+05:30": now.Add(250 * time.Millisecond),
		"2026-11-30 04:00:00-08":       now,
		"2026-11-30 12:00:00.000000":   now,
		"2026-11-30 12:00:00 UTC":      now,
		"2026-11-29":                   time.Date(2026, 11, 29, 0, 0, 0, 0, time.UTC),
		"2026-11-29T10:30":             time.Date(2026, 11, 29, 10, 30, 0, 0, time.UTC),
		"2026-11-29T10:30:00+02:00":    time.Date(2026, 11, 29, 8, 30, 0, 0, time.UTC),
	} {
		if got, err := parseTime(text, now); err != nil || !got.Equal(want) {
			t.Errorf("%q is %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"yesterday", "-1h", "0", ".5h", "1.h", "2", "d", "2dx", "2026-11-29 10:30:00 CET", "9999999d", "2026-13-01", "2026-11-29T10", "99999999999h"} {
		if got, err := parseTime(text, now); err == nil {
			t.Errorf("%q is taken for %v", text, got)
		}
	}
}

func TestWhereAListGoesOn(t *testing.T) {
	for _, text := range []string{"orders/2/4711", "a/b/0/1"} {
		r, err := ParseAfter(text)
		if err != nil || After(r) != text {
			t.Errorf("%s: %+v, %v", text, r, err)
		}
	}
	for _, text := range []string{"orders", "orders/1", "2/4711", "orders/x/1", "orders/1/-1", "//"} {
		if r, err := ParseAfter(text); err == nil {
			t.Errorf("%s is taken for %+v", text, r)
		}
	}
}
