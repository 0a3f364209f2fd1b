package mysqlstore

import (
	"fmt"
	"testing"
)

func TestOrigins(t *testing.T) {
	const second = 1 << 24
	var o origins
	for _, step := range []struct {
		what, server string
		short        uint64
		want         int64
	}{
		{"the first answer", "a", 100*second + 5, 1},
		{"an answer that was overtaken", "a", 100 * second, 1},
		{"another server that started in the same second", "b", 100 * second, 2},
		{"many calls", "a", 100*second + second/3, 1},
		{"more calls", "a", 100*second + 2*second/3, 1},
		{"calls that overflow into the seconds", "a", 101 * second, 1},
		{"a restart", "b", 101 * second, 3},
		{"a restart after the clock was set back", "a", 90 * second, 4},
	} {
		if got, err := o.of(fmt.Sprint(step.short, " ", step.server)); got != step.want || err != nil {
			t.Errorf("%s: origin %d, %v; want %d", step.what, got, err, step.want)
		}
	}
}
