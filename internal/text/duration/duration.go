// Package duration reads the durations in settings and filters.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"time"
)

var (
	durationForm = regexp.MustCompile(`^([0-9]+(\.[0-9]+)?(ns|us|µs|ms|s|m|h))+$`)
	bareNumber   = regexp.MustCompile(`^[0-9]+(\.[0-9]+)?$`)
)

// Parse reads a duration such as 1h30m. It is stricter than time.ParseDuration: it takes no sign,
// and each number needs a unit.
func Parse(s string) (time.Duration, error) {
	switch {
	case bareNumber.MatchString(s):
		return 0, fmt.Errorf("has no unit: write %ss for seconds", s)
	case !durationForm.MatchString(s):
		return 0, fmt.Errorf("is not a duration: write numbers with the units h, m, s or ms, such as 15s or 1h30m")
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		return 0, fmt.Errorf("is too long: the longest duration is %s", time.Duration(math.MaxInt64))
	}
	return d, nil
}
