package admintext

import (
	"fmt"
	"slices"
	"strings"

	"github.com/postrider/postrider/admin"
)

// Counts describes the messages of an action. Dry runs, confirmations and results all show these lines.
func Counts(c admin.Counts) (lines []string) {
	var states []string
	for _, state := range append(slices.Clone(admin.States), admin.NoRoute) {
		if n := c.States[state]; n > 0 {
			states = append(states, fmt.Sprintf("%d %s", n, state))
		}
	}
	if states != nil {
		lines = append(lines, "by state: "+strings.Join(states, ", "))
	}
	add := func(what string, n int64) {
		if n > 0 {
			lines = append(lines, fmt.Sprintf("%s: %d", what, n))
		}
	}
	add("unsent, and will not be sent", c.Unsent)
	add("not yet due", c.NotDue)
	add("not yet due, scheduled for the original time", c.Rescheduled)
	add("not yet due, but sent now", c.Early)
	add("expired, but sent anyway", c.Expired)
	add("may arrive out of order", c.OutOfOrder)
	return lines
}
