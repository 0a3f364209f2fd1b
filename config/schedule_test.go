package config

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/postrider/postrider/relay"
)

func TestSchedules(t *testing.T) {
	c := load(t, `
database: sqlite:shop.db
schedules:
  - {topic: cleanup, cron: "0  3 * * *", time_zone: Europe/Berlin, type: nightly}
  - topic: digest
    cron: ${WHEN}
  - {topic: digest, cron: "@daily", time_zone: UTC}
  - {topic: digest, cron: "@Daily", time_zone: utc}
`, "WHEN=@daily")
	want := []relay.Schedule{
		{Topic: "cleanup", Cron: "0 3 * * *", TimeZone: "Europe/Berlin", Type: "nightly"},
		{Topic: "digest", Cron: "@daily", TimeZone: "UTC"},
	}
	if diff := cmp.Diff(want, c.Schedules); diff != "" {
		t.Error(diff)
	}
}

func TestBadSchedules(t *testing.T) {
	const quoteIt = ` needs quotes; put it in quotes, as in cron: "*/5 * * * *"`
	for entry, want := range map[string]string{
		`{topic: a, cron: "0 0 3 * * *"}`:               `2:22: schedules[0].cron: "0 0 3 * * *" is not a usable cron expression; it has 6 fields`,
		`{topic: a, cron: "0 0 30 2 *"}`:                "it has no time",
		`{topic: a, cron: "${SECRET}"}`:                 `"${SECRET}" is not a usable cron expression; write five fields`,
		`{topic: a, cron: "@daily", time_zone: Berlin}`: `2:43: schedules[0].time_zone: "Berlin" is not a known time zone; write a name`,
		`{topic: a, cron: "@daily", time_zone: EST}`:    `2:43: schedules[0].time_zone: "EST" is not a place; write "America/New_York" for`,
		`{topic: a, cron: "0 8 ? * 3"}`:                 `or "0 8 ? * TUE" if Sunday is 1`,
		`{topic: a, cron: "${WHEN}"}`:                   `write "0 4 15 * *" for`,
		`{cron: "@daily"}`:                              "2:5: schedules[0]: has no topic; write",
		`{topic: a}`:                                    "2:5: schedules[0]: has no cron; write",
		`{topic: "a.*", cron: "@daily"}`:                "schedules[0].topic: cannot be a pattern",
		`{topic: a, cron: "@daily", timezone: UTC}`:     `did you mean "time_zone"?`,
		`cleanup`: "is text, but must be a mapping",
		"topic: a\n    cron: */5 * * * *\n    type: b":                        "YAML syntax: a cron expression that starts with *" + quoteIt,
		"topic: a\n    cron: * * * * *":                                       "starts with *" + quoteIt,
		"{topic: a, cron: */5 * * * *}":                                       "starts with *" + quoteIt,
		"topic: a\n    cron: @daily":                                          "3:11: YAML syntax: a cron expression that starts with @" + quoteIt,
		"{topic: a, cron: '@daily'}\n  - {topic: a, cron: '@hourly'}":         "3:5: schedules[1]: its topic has a different schedule in line 2; each handler of a topic gets its runs, so keep one",
		"{topic: a, cron: '@daily', type: " + strings.Repeat("x", 1000) + "}": "schedules[0].type: has more than",
	} {
		_, err := Load(Input{Environ: []string{"SECRET=hunter2 * * * *", "WHEN=0 4 15 * */1"}, ReadFile: files(map[string]string{DefaultFile: "schedules:\n  - " + entry + "\n"})})
		if err == nil || !strings.HasPrefix(err.Error(), DefaultFile+":") || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s\ngot  %v\nwant %s", entry, err, want)
		}
	}
}
