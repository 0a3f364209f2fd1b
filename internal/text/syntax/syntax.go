// Package syntax reads the values that flags, filters and configuration files share: durations,
// absolute times and the names of routes.
package syntax

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"github.com/xhit/go-str2duration/v2"
)

var (
	durationForm = regexp.MustCompile(`^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$`)
	bareNumber   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?$`)
)

// Error says what is wrong with a value, and how to fix it. What continues a sentence that begins with the value.
type Error struct{ What, Fix string }

func (e *Error) Error() string { return e.What + ": " + e.Fix }

// ParseDuration reads a duration such as 1h30m or 7d. A day has 24 hours. Unlike time.ParseDuration, it takes
// no sign, and each number needs a unit.
func ParseDuration(s string) (time.Duration, error) {
	switch {
	case bareNumber.MatchString(s):
		return 0, &Error{What: "has no unit", Fix: "write " + s + "s for seconds"}
	case !durationForm.MatchString(s):
		return 0, &Error{What: "is not a duration", Fix: "write numbers with the units d, h, m, s or ms, such as 15s or 1h30m"}
	}
	d, err := str2duration.ParseDuration(s)
	if err != nil {
		return 0, &Error{What: "is too long", Fix: fmt.Sprintf("the longest duration is %s", time.Duration(math.MaxInt64))}
	}
	return d, nil
}

// ParseLenientDuration also accepts the other forms of time.ParseDuration, such as 0 and -1s.
func ParseLenientDuration(s string) (time.Duration, error) {
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	return ParseDuration(s)
}

// ParseTime accepts a date, RFC 3339, and what psql, mysql and the dashboard print. The default zone is UTC.
// Other zone abbreviations are ambiguous, so it rejects them.
func ParseTime(text string) (time.Time, bool) {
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

// RouteNameAdvice says how to write a name that IsRouteName accepts.
const RouteNameAdvice = "use up to 63 letters, digits, _, . and -, starting with a letter or digit"

var routeName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,62}$`)

// IsRouteName reports whether a route may have the name. Package adopt relies on such a name having no
// character that SQL or a shell needs escaped.
func IsRouteName(name string) bool { return routeName.MatchString(name) }
