package config

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// A relay that may repeat a message after consumers have forgotten it says so.
func TestRetriesBeyondWhatConsumersRemember(t *testing.T) {
	for settings, want := range map[string]string{
		"inbox_retention: 168h":                       "",
		"inbox_retention: keep":                       "",
		"inbox_retention: 0s":                         "", // they never remembered it
		"inbox_retention: 30m":                        "postrider.yaml:5:20: routes[1].inbox_retention: retries of a message may take longer, up to 16h3m, so",
		"inbox_retention: 24h":                        "",
		"inbox_retention: 30m\n  on_failure: release": "up to 55m8s, so",
		"inbox_retention: 168h\n  retry: {max_attempts: 1000000, max: 168h}": "up to 876000h, so",
		"inbox_retention: 30m\n  retry: {max_attempts: 1}":                   "",
	} {
		c := load(t, "database: sqlite:shop.db\nroutes:\n- {name: other, topics: [a], to: sqs://q}\n- name: r\n  "+settings+"\n  topics: [a]\n  to: sqs://q\n")
		var said string
		for _, w := range c.Warnings {
			said += w.String()
		}
		if (said == "") != (want == "") || !strings.Contains(said, want) {
			t.Errorf("%s: %q, want %q", settings, said, want)
		}
	}
}

func TestTheAdviceForARetentionWithoutAUnit(t *testing.T) {
	load := func(sent string) (*Config, error) {
		return Load(Input{ReadFile: files(map[string]string{DefaultFile: "retention: {sent: " + sent + "}"})})
	}
	for bare, want := range map[string]time.Duration{"30": 30 * 24 * time.Hour, "604800": 7 * 24 * time.Hour, "0": time.Nanosecond} {
		_, err := load(bare)
		_, advice, _ := strings.Cut(fmt.Sprint(err), "has no unit; write ")
		advised, _, _ := strings.Cut(advice, " ")
		if c, err := load(advised); err != nil || c.Retention.Sent != want {
			t.Errorf("for %s the advice is %q (%v), want one for %v", bare, advice, err, want)
		}
	}
}
