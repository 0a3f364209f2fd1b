package adminview

import (
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/admin"
	"github.com/postrider/postrider/internal/storage/errortext"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/transport/scheme"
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

// HideError removes from an error of a route what could quote a payload: the response of a webhook's
// receiver, and all that a handler has said. route is nil if it is not known.
func HideError(route *admin.RouteStatus, reason waits.Reason, text string) string {
	if route != nil && sendsToBroker(route) {
		return errortext.HideReceiversWords(text)
	}
	return errortext.HideHandlersWords(reason, text)
}

// sendsToBroker is false in doubt, because a Go program can give a handler's route any destination, or none.
func sendsToBroker(route *admin.RouteStatus) bool {
	return len(route.Destinations) > 0 && !slices.ContainsFunc(route.Destinations, func(to string) bool {
		prefix, _, _ := strings.Cut(to, ":")
		_, known := scheme.Find(prefix)
		return !known
	})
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
		r.LastError = HideError(r, r.LastReason, r.LastError)
		for j := range r.Parked {
			c := &r.Parked[j]
			c.LastError = HideError(r, c.LastReason, c.LastError)
			c.NoFunction = HideError(r, waits.NoFunction, c.NoFunction)
		}
		for j := range r.Troubles {
			if t := &r.Troubles[j]; t.Class != "store" && t.Class != "disk" { // those are the database's errors
				t.Error = HideError(r, waits.None, t.Error)
			}
		}
	}
}
