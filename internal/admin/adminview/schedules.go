package adminview

import (
	"slices"

	"github.com/postrider/postrider/internal/admin"
)

// mostSchedules is how many schedules people see.
const mostSchedules = 20

// Schedules returns all schedules. If there are too many, it returns those that run next, so the overdue ones come first.
func Schedules(s *admin.Status) []admin.ScheduleStatus {
	if len(s.Schedules) <= mostSchedules {
		return s.Schedules
	}
	byNextRun := func(a, b admin.ScheduleStatus) int { return a.NextRun.Compare(b.NextRun) }
	return slices.SortedStableFunc(slices.Values(s.Schedules), byNextRun)[:mostSchedules]
}
