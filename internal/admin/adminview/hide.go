package adminview

import (
	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
)

// Hidden replaces a text that could quote a payload or a header.
const Hidden = errortext.Hidden

// Hide returns Hidden, unless the text is empty.
func Hide(text string) string {
	if text == "" {
		return ""
	}
	return Hidden
}

// HideInStatus hides errors and tenants. It does so on all routes, because a Status does not say which
// messages they are about.
func HideInStatus(s *admin.Status) {
	for _, b := range s.Backlogs {
		for i := range b.Tenants {
			b.Tenants[i].Name = Hide(b.Tenants[i].Name) // it is the value of a header
		}
	}
	s.Timers.FirstBroken.Error = Hide(s.Timers.FirstBroken.Error) // a trigger's error can quote the timer's payload
	for i := range s.Relays {
		s.Relays[i].TimerError = Hide(s.Relays[i].TimerError)
		s.Relays[i].ScheduleError = Hide(s.Relays[i].ScheduleError)
	}
	for i := range s.Routes {
		r := &s.Routes[i]
		r.LastError = errortext.HideError(r.LastReason, r.LastError)
		for j := range r.Parked {
			c := &r.Parked[j]
			c.LastError = errortext.HideError(c.LastReason, c.LastError)
			c.NoFunction = errortext.HideError(waits.NoFunction, c.NoFunction)
		}
		for j := range r.Troubles {
			if t := &r.Troubles[j]; t.Class != "store" && t.Class != "disk" { // those are the database's errors
				t.Error = errortext.HideError(waits.None, t.Error)
			}
		}
	}
}
