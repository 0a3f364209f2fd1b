package worker

import (
	"slices"
	"strings"
	"testing"

	"github.com/postrider/postrider/relay"
)

func scheduled(name string, s schedule, topics ...string) handler {
	return handler{Name: name, Topics: topics, Schedules: []schedule{s}}
}

func TestHandlersMayGiveATopicEqualSchedules(t *testing.T) {
	s := start{Handlers: []handler{
		scheduled("purge", schedule{Topic: "cleanup", Cron: "0  3 * * *"}, "cleanup", "orders"),
		scheduled("raw", schedule{Cron: "0 3 * * *", TimeZone: "UTC"}, "cleanup"),
		scheduled("mail", schedule{Topic: "reports", Type: "daily", Cron: "@daily", TimeZone: "Europe/Berlin"}, "reports"),
	}}
	want := []relay.Schedule{
		{Topic: "cleanup", Cron: "0 3 * * *", TimeZone: "UTC", Route: "purge"},
		{Topic: "cleanup", Cron: "0 3 * * *", TimeZone: "UTC", Route: "raw"},
		{Topic: "reports", Type: "daily", Cron: "@daily", TimeZone: "Europe/Berlin", Route: "mail"},
	}
	if got, err := s.schedules(); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v and the error %v, want %v", got, err, want)
	}
}

func TestMistakesInSchedulesNameTheHandler(t *testing.T) {
	daily := schedule{Cron: "@daily"}
	for want, handlers := range map[string][]handler{
		`handler "a": cron expression "0 3": it needs 5 fields`: {scheduled("a", schedule{Cron: "0 3"}, "t")},
		`handler "a": cron expression "": it needs 5 fields`:    {scheduled("a", schedule{}, "t")},
		`handler "a": timeZone: time zone "Berlin" is unknown`:  {scheduled("a", schedule{Cron: "@daily", TimeZone: "Berlin"}, "t")},
		`handler "pattern": cron needs exactly one topic`:       {scheduled("pattern", daily, "t.*")},
		`handler "several": cron needs exactly one topic`:       {scheduled("several", daily, "t", "u")},
		`"@daily" in UTC of handler "a" and "@daily" in Asia/Tokyo of handler "b"`: {
			scheduled("a", daily, "t"), scheduled("b", schedule{Cron: "@daily", TimeZone: "Asia/Tokyo"}, "t"),
		},
		`"@daily" in UTC of handler "a" and "@daily" in UTC with type "x" of handler "b"`: {
			scheduled("a", daily, "t"), scheduled("b", schedule{Topic: "t", Type: "x", Cron: "@daily"}, "t"),
		},
	} {
		s := start{Type: "start", DatabaseURL: "sqlite:shop.db", TimeZoneOption: "timeZone", Handlers: handlers}
		if _, err := s.config(nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %s", err, want)
		}
	}
}
