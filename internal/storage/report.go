package storage

import (
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// Report describes a relay's current errors and its throughput. It is stored as JSON, which the relays and
// commands of the previous release read too. A status shows its parts with their times converted to the database's clock.
type Report struct {
	// At is when the report was made. All times in it are by the relay's clock.
	At time.Time `json:"at"`
	// Troubles are the relay's ongoing errors. It is empty if there are none.
	Troubles []Trouble `json:"troubles"`
	// Traffic has the throughput of the relay's first 100 routes.
	Traffic []RouteReport `json:"traffic,omitempty"`
	// Sending tells other relays how well this one can send, by route. A route is included only
	// while some relay cannot send on it. Keys
	// with a space tell relays about a stop.
	Sending map[string]string `json:"sending,omitzero"`
	// Backlogs has the routes on which a key or a tenant has a large backlog.
	Backlogs []Backlog `json:"backlogs,omitempty"`
	// Timers says whether the relay fires timers, and TimerError why it fails to. See admin.RelayStatus.
	Timers     string `json:"timers,omitempty"`
	TimerError string `json:"timer_error,omitempty"`
	// Schedules are the relay's schedules. ScheduleError says why it fails to enqueue their runs.
	Schedules     []schedules.Report `json:"schedules,omitempty"`
	ScheduleError string             `json:"schedule_error,omitempty"`
	// Undecided are the relay's routes that wait for the setting continue or start. The roster does not list them.
	Undecided []routenames.Undecided `json:"undecided,omitempty"`
}

// Trouble is an ongoing series of errors that a relay reports about a route. The errors come
// from one destination, or from the database about one shard.
type Trouble struct {
	// Route is the name under which the route is stored. Only a Report has it: a status lists the Trouble under its route.
	Route string `json:"route,omitempty"`
	// Relay is the relay that reports it. Only a status has it: a Report is stored under its relay.
	Relay string `json:"relay,omitempty"`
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
	// Error is the text of the last error, without passwords.
	Error string `json:"error"`
	// Since is the time of the first error in the series. LastAt is the time of the last one.
	Since  time.Time `json:"since"`
	LastAt time.Time `json:"last_at"`
	// Count is the number of errors in the series.
	Count int `json:"count"`
	// Total is 0 unless the relay has too many such destinations to report each. Then it is the number
	// of those whose errors have this Class.
	Total int `json:"total,omitempty"`
}

// Stops reports whether these errors make messages wait.
func (t *Trouble) Stops() bool { return t.Class == "unavailable" || t.Class == ClassStore }

// ClassStore is the Class of a Trouble that comes from the store.
const ClassStore = "store"

// RouteReport is what a Report says about one route.
type RouteReport struct {
	Route string `json:"route"`
	// Alias is the relay's name for the route, if that is stored under another one.
	Alias string `json:"alias,omitempty"`
	Traffic
	// Calls is nil unless the route has a handler.
	Calls *Calls `json:"calls,omitempty"`
	// Events is nil unless the route has a handler that ignores event types.
	Events *contract.Events `json:"events,omitempty"`
}

// Traffic is a relay's throughput on one route.
type Traffic struct {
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
	// RetriesLong means that a message whose failure would block its key gets defaults.BlockingMaxAttempts instead.
	RetriesLong bool `json:"retries_long,omitempty"`
	// Unordered means that the route has order: none in this relay.
	Unordered bool `json:"unordered,omitempty"`
	// Stalled says why the route's handler makes no progress in this relay, and what to do. It is empty if
	// the handler makes progress.
	Stalled string `json:"stalled,omitempty"`
	// GivenUp is the number of messages that the handler's give-up function has ended since the relay started. Sent
	// counts them too. GivenUpAt is the time of the last one.
	GivenUp   uint64    `json:"given_up,omitempty"`
	GivenUpAt time.Time `json:"given_up_at,omitzero"`
}

// Calls describes the calls of a route's handler in one relay. A call is long once it has run for 15 s, or for a lease
// if that is shorter.
type Calls struct {
	// Inbox is the name of the handler's inbox.
	Inbox string `json:"inbox"`
	// Shards are those on which the relay starts calls. A shard that it is giving up is not among them.
	Shards []int `json:"shards,omitempty"`
	// Long has the first message of each long call that is within its timeout.
	Long []uuid.UUID `json:"long,omitempty"`
	// LongAt is when such a call was last seen.
	LongAt time.Time `json:"long_at,omitzero"`
	// Timeout is the longest timeout that such a call has had.
	Timeout time.Duration `json:"timeout,omitempty"`
	// DelayedSince is since when messages have waited for a slot or a connection, or for a call that has no timeout or
	// is past it. It is zero if none does.
	DelayedSince time.Time `json:"delayed_since,omitzero"`
}

// Backlog names the keys and tenants of a route that have the most unsent messages. It counts what
// relays have read of their shards, so the numbers are lower bounds. It leaves out a key that a failed message blocks.
type Backlog struct {
	Route string `json:"route"`
	// Keys and Tenants are sorted by size, the largest first. One relay reports up to five of each.
	Keys    []BacklogEntry `json:"keys,omitempty"`
	Tenants []BacklogEntry `json:"tenants,omitempty"`
	// TenantHeader is Route.TenantHeader.
	TenantHeader string `json:"tenant_header,omitempty"`
	// LimitReached means that the relay cannot spill more messages, so newer ones wait behind
	// the backlog. See Limits.ParkedPending.
	LimitReached bool `json:"limit_reached,omitempty"`
	// SuggestOrderNone means that the Keys are sent in order to a destination that keeps no order. A status sets it.
	SuggestOrderNone bool `json:"suggest_order_none,omitempty"`
}

// BacklogEntry is the backlog of one key or tenant.
type BacklogEntry struct {
	// Name is empty for the messages without the tenant header.
	Name     string `json:"name"`
	Messages int64  `json:"messages"`
}
