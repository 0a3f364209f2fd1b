package storage

import (
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/schedules"
)

// Report describes a relay's current errors and its throughput. It is stored as JSON.
type Report struct {
	// At is when the report was made. All times in it are by the relay's clock.
	At time.Time `json:"at"`
	// Troubles are the relay's ongoing errors. It is empty if there are none.
	Troubles []Trouble `json:"troubles"`
	// Traffic has the throughput of the relay's first 100 routes.
	Traffic []Traffic `json:"traffic,omitempty"`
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
}

// Trouble is an ongoing series of errors from one destination, or from the store for one shard.
type Trouble struct {
	// Route is the name under which the route is stored.
	Route string `json:"route"`
	// Destination is the destination's human-readable name. It is empty if the route has only one
	// destination, and that has no name.
	Destination string `json:"destination,omitempty"`
	// Shard is the shard that is stalled by a store error. It is nil if the errors come from a
	// destination.
	Shard *int `json:"shard,omitempty"`
	// Recording means that the relay could not record its results on that shard. Otherwise it could not
	// read the shard, or get or renew its lease.
	Recording bool `json:"recording,omitempty"`
	// Class is the class of the last error: the text of an outbox.Class, or ClassStore. Repeated
	// outages of a destination have an additional Trouble of the class "intermittent". The class
	// "disk" repeats for five minutes the last error that said that the database has no space left.
	Class string `json:"class"`
	// Alarm means that an operator must act. Waiting does not help.
	Alarm bool `json:"alarm,omitempty"`
	// Error is the text of the last error, without passwords.
	Error string `json:"error"`
	// Since is the time of the first error in the series. Last is the time of the last one.
	Since time.Time `json:"since"`
	Last  time.Time `json:"last_at"`
	// Count is the number of errors in the series.
	Count int `json:"count"`
	// Total is 0 unless the report leaves out some of the route's destinations. Then it is the number
	// of those whose errors have this Class.
	Total int `json:"total,omitempty"`
}

// ClassStore is the Class of a Trouble that comes from the store.
const ClassStore = "store"

// Traffic is a relay's throughput on one route.
type Traffic struct {
	Route string `json:"route"`
	// Alias is the relay's name for the route, if that is stored under another one.
	Alias string `json:"alias,omitempty"`
	// To is the route's human-readable destination. It may be empty.
	To string `json:"to,omitempty"`
	// Sent is the number of messages that the broker has acknowledged since the relay started.
	Sent uint64 `json:"sent"`
	// Rate is the number of messages per second, during the last few seconds.
	Rate float64 `json:"rate"`
	// MaxAttempts, FirstWait and LongestWait are the MaxAttempts, Initial and Max of the route's
	// RetryPolicy. The waits are in seconds.
	MaxAttempts int     `json:"max_attempts,omitempty"`
	FirstWait   float64 `json:"first_wait_seconds,omitempty"`
	LongestWait float64 `json:"longest_wait_seconds,omitempty"`
	// Unordered means that the route has OrderNone.
	Unordered bool `json:"unordered,omitempty"`
	// Stalled is RouteStats.Stalled.
	Stalled string `json:"stalled,omitempty"`
	// Calls is nil unless the route has a handler.
	Calls *Calls `json:"calls,omitempty"`
	// Events is nil unless the route has a handler that ignores event types.
	Events *contract.Events `json:"events,omitempty"`
	// GivenUp is RouteStats.GivenUp, and GivenUpAt the time of the last such message.
	GivenUp   uint64    `json:"given_up,omitempty"`
	GivenUpAt time.Time `json:"given_up_at,omitzero"`
}

// Calls describes the calls of a route's handler in one relay.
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

// Backlog names the keys and tenants of a route that have the most unsent messages. It counts what one
// relay has read of its shards, so the numbers are lower bounds. It leaves out a key that a failed message blocks.
type Backlog struct {
	Route string `json:"route"`
	// Keys and Tenants have up to five entries each, the largest first.
	Keys    []BacklogEntry `json:"keys,omitempty"`
	Tenants []BacklogEntry `json:"tenants,omitempty"`
	// TenantHeader is Route.TenantHeader.
	TenantHeader string `json:"tenant_header,omitempty"`
	// LimitReached means that the relay cannot spill more messages, so newer ones wait behind
	// the backlog. See Limits.ParkedPending.
	LimitReached bool `json:"limit_reached,omitempty"`
}

// BacklogEntry is the backlog of one key or tenant.
type BacklogEntry struct {
	// Name is empty for the messages without the tenant header.
	Name     string `json:"name"`
	Messages int    `json:"messages"`
}
