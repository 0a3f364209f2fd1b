package admintext

import (
	"math"
	"strconv"

	"github.com/postrider/postrider/admin"
)

// Trend says what a backlog does, such as "shrinks by 120 a second".
func Trend(t *admin.Trend) string {
	if t.PerSecond == 0 {
		return "stays the same"
	}
	verb, n, unit := "grows", math.Abs(t.PerSecond), "second"
	if t.PerSecond < 0 {
		verb = "shrinks"
	}
	if n < 2 {
		n, unit = n*60, "minute"
	}
	return verb + " by " + strconv.FormatFloat(n, 'f', 0, 64) + " a " + unit
}
