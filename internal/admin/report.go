package admin

import (
	"encoding/json"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
)

// RelayTraffic is one relay's throughput on a route.
type RelayTraffic struct {
	Relay string `json:"relay"`
	storage.Traffic
	// Calls is nil unless the route has a handler.
	Calls *storage.Calls `json:"-"`
	// Events is nil unless the route has a handler that ignores event types.
	Events *contract.Events `json:"-"`
	// At is the time of the report, by the database's clock.
	At time.Time `json:"at"`
}

// AddReport adds a relay's report to the routes and relays of the Status. report is a storage.Report as
// JSON. at is when the store received it, by the database's clock. AddReport ignores a report that it
// cannot read, because the relay writes the next one within seconds.
func (s *Status) AddReport(owner string, at time.Time, report []byte) {
	var r storage.Report
	if json.Unmarshal(report, &r) != nil {
		return
	}
	ahead := at.Sub(r.At) // how far the database's clock is ahead of the relay's
	for _, t := range r.Troubles {
		if route := s.Route(t.Route); route != nil {
			t.Route, t.Relay, t.Since, t.LastAt = "", owner, t.Since.Add(ahead), t.LastAt.Add(ahead)
			route.Troubles = append(route.Troubles, t)
		}
	}
	for _, t := range r.Traffic {
		shift(&t.GivenUpAt, ahead)
		if t.Calls != nil {
			shift(&t.Calls.LongAt, ahead)
			shift(&t.Calls.DelayedSince, ahead)
		}
		if route := s.Route(t.Route); route != nil {
			route.Traffic = append(route.Traffic, RelayTraffic{Relay: owner, Traffic: t.Traffic, Calls: t.Calls, Events: t.Events, At: at})
			if t.Alias != "" {
				route.servedAs = append(route.servedAs, servedAs{owner, t.Alias})
			}
		}
	}
	for _, b := range r.Backlogs {
		s.addBacklog(b)
	}
	for i := range s.Relays {
		if relay := &s.Relays[i]; relay.Owner == owner {
			relay.Timers, relay.TimerError = r.Timers, r.TimerError
			relay.Schedules, relay.ScheduleError = r.Schedules, r.ScheduleError
			relay.Undecided = r.Undecided
		}
	}
}

// shift converts a time to a clock that is ahead of the relay's. The zero time stays.
func shift(at *time.Time, ahead time.Duration) {
	if !at.IsZero() {
		*at = at.Add(ahead)
	}
}
