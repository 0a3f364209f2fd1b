package admintext

import (
	"time"

	"github.com/postrider/postrider/admin"
	"github.com/postrider/postrider/internal/db/timers"
	"github.com/postrider/postrider/outbox"
)

// Due returns when a timer or a scheduled message is due, also if no relay has read it yet.
// It is zero for other messages.
func Due(m *admin.Item, now time.Time) time.Time {
	switch {
	case m.State == outbox.StateScheduled, m.State == admin.Timer:
		return m.DueAt
	case (m.State == outbox.StatePending || m.State == outbox.StateBlocked) && m.NotBefore.After(now):
		return m.NotBefore
	}
	return time.Time{}
}

// Overdue returns a text such as "overdue by 5m" for a timer that the status counts as overdue. It is
// empty for other timers and for messages. scheduled is when the timer was last scheduled.
func Overdue(s admin.Standing, scheduled, now time.Time) string {
	late := min(now.Sub(s.DueAt), now.Sub(scheduled))
	if s.State != admin.Timer || s.Error != "" || late <= timers.OverdueAfter {
		return ""
	}
	return "overdue by " + admin.Short(late)
}
