// Package timestamp parses the absolute times in flags, filters and configuration files.
package timestamp

import (
	"strings"
	"time"
)

// Parse accepts a date, RFC 3339, and what psql, mysql and the dashboard print. The default zone is UTC.
// Other zone abbreviations are ambiguous, so it rejects them.
func Parse(text string) (time.Time, bool) {
	text = strings.Replace(strings.TrimSpace(text), " ", "T", 1)
	for _, clock := range []string{"T15:04:05", "T15:04"} {
		for _, zone := range []string{"Z07:00", "", "Z07", "Z0700", " Z07:00", " Z0700", " UTC"} {
			if t, err := time.Parse(time.DateOnly+clock+zone, text); err == nil {
				return t, true
			}
		}
	}
	t, err := time.Parse(time.DateOnly, text)
	return t, err == nil
}
