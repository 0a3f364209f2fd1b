package admin

import (
	"encoding/json"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// Trouble is an ongoing series of errors that a relay reports about a route. The errors come
// from one destination, or from the database about one shard.
type Trouble struct {
	// Relay is the relay that reports it.
	Relay string `json:"relay"`
	// Destination is the destination's human-readable name. It is empty if the route has only one
	// destination, and that has no name.
	Destination string `json:"destination,omitempty"`
	// Shard is the shard that is stalled by a database error. It is nil if the errors come from a
	// destination.
	Shard *int `json:"shard,omitempty"`
	// Recording means that the relay could not record its results on that shard. Otherwise it could not
	// read the shard, or get or renew its lease.
	Recording bool `json:"recording,omitempty"`
	// Class is the class of the last error:
	//   - "unavailable": the destination accepts no messages. Messages use no attempt.
	//   - "retryable" and "permanent": the destination rejects messages.
	//   - "intermittent": the destination has had several outages, at most a minute apart.
	//   - "store": the database rejects the relay's requests.
	//   - "disk": the database had no space left at LastAt. A relay reports this for five minutes.
	Class string `json:"class"`
	// Alarm means that an operator must act. Waiting does not help.
	Alarm bool `json:"alarm"`
	// Error is the text of the last error.
	Error string `json:"error"`
	// Since is the time of the first error in the series, by the database's clock. LastAt
	// is the time of the last one.
	Since  time.Time `json:"since"`
	LastAt time.Time `json:"last_at"`
	// Count is the number of errors in the series.
	Count int `json:"count"`
	// Total is 0 unless the relay has too many such destinations to report each. Then it is the number
	// of those whose errors have this Class.
	Total int `json:"total,omitempty"`
}

// Stops reports whether these errors make messages wait.
func (t *Trouble) Stops() bool { return t.Class == "unavailable" || t.Class == "store" }

// Traffic is one relay's throughput on a route.
type Traffic struct {
	Relay string `json:"relay"`
	// To is the route's human-readable destination. It may be empty.
	To string `json:"to,omitempty"`
	// Sent is the number of messages that the relay has sent since it started.
	Sent uint64 `json:"sent"`
	// Rate is the number of messages per second, during the last few seconds.
	Rate float64 `json:"rate"`
	// MaxAttempts is the number of attempts after which a message fails. The waits between them grow
	// from FirstWait to at most LongestWait, in seconds.
	MaxAttempts int     `json:"max_attempts,omitempty"`
	FirstWait   float64 `json:"first_wait_seconds,omitempty"`
	LongestWait float64 `json:"longest_wait_seconds,omitempty"`
	// Unordered means that the route has order: none in this relay.
	Unordered bool `json:"unordered,omitempty"`
	// Stalled says why the route's handler makes no progress in this relay, and what to do. It is empty if
	// the handler makes progress.
	Stalled string `json:"stalled,omitempty"`
	// Calls is nil unless the route has a handler.
	Calls *Calls `json:"-"`
	// Events is nil unless the route has a handler that ignores event types.
	Events *contract.Events `json:"-"`
	// GivenUp is the number of messages that the handler's give-up function has ended since the relay started. Sent
	// counts them too. GivenUpAt is the time of the last one, by the database's clock.
	GivenUp   uint64    `json:"given_up,omitempty"`
	GivenUpAt time.Time `json:"given_up_at,omitzero"`
	// At is the time of the report, by the database's clock.
	At time.Time `json:"at"`
}

// AddReport adds a relay's report to the routes and relays of the Status. report is a storage.Report as
// JSON. at is when the store received it, by the database's clock. AddReport ignores a report that it
// cannot read, because the relay writes the next one within seconds.
func (s *Status) AddReport(owner string, at time.Time, report []byte) {
	var r struct {
		At       time.Time `json:"at"`
		Troubles []struct {
			Route string `json:"route"`
			Trouble
		} `json:"troubles"`
		Traffic []struct {
			Route  string           `json:"route"`
			Calls  *Calls           `json:"calls"`
			Events *contract.Events `json:"events"`
			Alias  string           `json:"alias"`
			Traffic
		} `json:"traffic"`
		Backlogs   []Backlog `json:"backlogs"`
		Timers     string    `json:"timers"`
		TimerError string    `json:"timer_error"`

		Schedules     []schedules.Report `json:"schedules"`
		ScheduleError string             `json:"schedule_error"`
	}
	if json.Unmarshal(report, &r) != nil {
		return
	}
	ahead := at.Sub(r.At) // how far the database's clock is ahead of the relay's
	for _, t := range r.Troubles {
		t.Relay, t.Since, t.LastAt = owner, t.Since.Add(ahead), t.LastAt.Add(ahead)
		if route := s.Route(t.Route); route != nil {
			route.Troubles = append(route.Troubles, t.Trouble)
		}
	}
	for _, t := range r.Traffic {
		t.Relay, t.At, t.Traffic.Calls, t.Traffic.Events = owner, at, t.Calls, t.Events
		t.Calls.shift(ahead)
		if !t.GivenUpAt.IsZero() {
			t.GivenUpAt = t.GivenUpAt.Add(ahead)
		}
		if route := s.Route(t.Route); route != nil {
			route.Traffic = append(route.Traffic, t.Traffic)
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
		}
	}
}
