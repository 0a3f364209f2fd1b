// Package duration reads the durations in settings and filters.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"
)

var (
	durationForm = regexp.MustCompile(`^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h|d))+$`)
	term         = regexp.MustCompile(`[0-9.]+[^0-9.]+`)
	bareNumber   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?$`)
)

// Parse reads a duration such as 1h30m or 7d. A day has 24 hours. Unlike time.ParseDuration, it takes
// no sign, and each number needs a unit.
func Parse(s string) (time.Duration, error) {
	switch {
	case bareNumber.MatchString(s):
		return 0, fmt.Errorf("has no unit: write %ss for seconds", s)
	case !durationForm.MatchString(s):
		return 0, fmt.Errorf("is not a duration: write numbers with the units d, h, m, s or ms, such as 15s or 1h30m")
	}
	var sum time.Duration
	for _, part := range term.FindAllString(s, -1) {
		factor := time.Duration(1)
		if days, ok := strings.CutSuffix(part, "d"); ok {
			part, factor = days+"h", 24
		}
		d, err := time.ParseDuration(part)
		if err != nil || d > (math.MaxInt64-sum)/factor {
			return 0, fmt.Errorf("is too long: the longest duration is %s", time.Duration(math.MaxInt64))
		}
		sum += d * factor
	}
	return sum, nil
}

// ParseLenient also accepts the other forms of time.ParseDuration, such as 0 and -1s.
func ParseLenient(s string) (time.Duration, error) {
	if d, err := time.ParseDuration(s); err == nil {
		return d, nil
	}
	return Parse(s)
}
