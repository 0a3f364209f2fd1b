package admin

import (
	"slices"
	"time"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/schedules"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/internal/text/phrase"
	"github.com/postrider/postrider/outbox"
)

// StatusOptions limit the cost of a Status. The zero value of each field selects its default.
type StatusOptions struct {
	// CountUpTo is the maximum number of parked messages to count, for each state in each
	// shard of a route. The default is 100,000.
	CountUpTo int
	// LookBack is how many of the newest messages of each shard are searched for unrouted ones,
	// unless a relay has already checked them. The default is 100,000.
	LookBack int
	// Slot is the name of the relays' replication slot on PostgreSQL, if the setting
	// wal.slot gives one. Slots whose names begin with postrider_ are always checked. The
	// default is empty.
	Slot string
	// MaxRetained is the number of bytes of its write-ahead log that the server may keep for a
	// slot (wal.max_retained). More than half of it causes a Finding. The default is 1 GiB.
	MaxRetained int64
	// RoutesOnly lets the store leave out everything for which it must read messages. The routes,
	// their shards and the relays remain. The default is false.
	RoutesOnly bool
}

// Normal returns the options with all defaults filled in.
func (o StatusOptions) Normal() StatusOptions {
	if o.CountUpTo <= 0 {
		o.CountUpTo = 100_000
	}
	if o.LookBack <= 0 {
		o.LookBack = 100_000
	}
	if o.MaxRetained <= 0 {
		o.MaxRetained = 1 << 30
	}
	return o
}

// Status is the state of a store and its routes.
type Status struct {
	// At is the time of the Status, by the database's clock.
	At     time.Time     `json:"at"`
	Shards int           `json:"shards"`
	Routes []RouteStatus `json:"routes"`
	// Relays are the relays that are alive.
	Relays []RelayStatus `json:"relays"`
	// RelaySeen is when the last relay stopped, or was first considered dead. It is zero if that
	// is not known.
	RelaySeen time.Time `json:"-"`
	// Backlogs has the routes on which these relays report a large backlog of a key or tenant, by name.
	Backlogs []storage.Backlog `json:"backlogs,omitempty"`
	// Unrouted lists the topics of messages in the state NoRoute. It omits those that a stdout: route
	// with named topics prints, unless another route matches them or is responsible for them. Found
	// then has a note.
	Unrouted []Unrouted  `json:"unrouted"`
	Stored   Stored      `json:"stored"`
	Timers   TimerStatus `json:"timers"`
	// Schedules are the schedules in use, by topic. There are none if the role may not read them.
	Schedules []ScheduleStatus `json:"schedules,omitempty"`
	// Captured are the captured tables on PostgreSQL.
	Captured []CapturedTable `json:"captured,omitempty"`
	// Slots are the relays' replication slots on PostgreSQL.
	Slots []Slot `json:"slots,omitempty"`
	// Log lists harmful changes that were made to the message tables by hand.
	Log []Damage `json:"log,omitempty"`
	// Unknown names the parts of the Status that took too long to read. They are zero or too low.
	Unknown []Figure `json:"unknown,omitempty"`
	// Found contains further findings of the store. Findings returns them with the others, and one of
	// KindTimersOverdue as the cause of that problem.
	Found []Finding `json:"-"`
	// Names is for package admin, which replaces the routes' stored names.
	Names routenames.Names `json:"-"`
}

// Figure is a part of Status that a store may not be able to read in time. Its value is the
// part's JSON key.
type Figure string

const (
	FigureOldestPending Figure = "oldest_pending_at"
	FigureParked        Figure = "parked"
	FigureLastError     Figure = "last_error"
	FigureUnrouted      Figure = "unrouted"
	FigureStored        Figure = "stored"
	FigureTimers        Figure = "timers"
	FigureProblems      Figure = "problems" // there may be problems that Findings does not show
)

// Knows reports whether that part of the Status could be read.
func (s *Status) Knows(f Figure) bool { return !slices.Contains(s.Unknown, f) }

// Route returns the route with this current or earlier name, or nil.
func (s *Status) Route(name string) *RouteStatus {
	for i := range s.Routes {
		if s.Routes[i].Name == name || slices.Contains(s.Routes[i].EarlierNames, name) {
			return &s.Routes[i]
		}
	}
	return nil
}

// Tails returns the highest sequence number in use in each shard that a route has started to
// read.
func (s *Status) Tails() map[int]int64 {
	all := map[int]int64{}
	for i := range s.Routes {
		for _, shard := range s.Routes[i].Shards {
			all[shard.Shard] = max(all[shard.Shard], shard.Tail)
		}
	}
	return all
}

// Stored is the size and age of the stored messages, sent ones included.
type Stored struct {
	// Bytes is the size of the messages on the disk. If they share a file with other data, it is
	// the size of the file. It is 0 if the store does not report it.
	Bytes int64 `json:"bytes"`
	// Oldest is when the oldest message in the message tables was enqueued. It is zero if they are
	// empty.
	Oldest time.Time `json:"oldest_at,omitzero"`
}

// Slot is a replication slot.
type Slot struct {
	Name string `json:"name"`
	// Active means that a program reads it.
	Active bool `json:"active"`
	// Retained is how many bytes of its write-ahead log the server keeps for the slot.
	Retained int64 `json:"retained_bytes"`
}

// Damage is a harmful change that somebody has made to a shard's message table by hand.
type Damage struct {
	Shard int `json:"shard"`
	// Route is the route with the problem. If it is empty, all routes have it.
	Route string `json:"route,omitempty"`
	// Stops means that relays do not read the shard, because they would miss messages.
	Stops bool   `json:"stops"`
	Text  string `json:"text"`
	// Mend is the SQL statement that fixes the problem. The owner of the tables must run
	// it.
	Mend string `json:"mend"`
	// Title and Next are those of the problem's Finding. A store may leave them empty.
	Title string        `json:"-"`
	Next  []phrase.Step `json:"-"`
}

// String returns the problem and the statement that fixes it.
func (p Damage) String() string {
	return p.Text + "; to fix it, run as the tables' owner: " + p.Mend
}

// RouteStatus is the state of one route.
type RouteStatus struct {
	Name string `json:"name"`
	// EarlierNames are the other names that lead to the route, because it was renamed.
	EarlierNames []string `json:"earlier_names,omitempty"`
	// Topics are the topics of all its shards, without duplicates.
	Topics []string `json:"topics"`
	// Destinations are the known destinations of its shards, without duplicates.
	Destinations []string `json:"destinations,omitempty"`
	// OnFailure is "hold" if a shard has it. Otherwise it is "release", or empty if it is not known.
	OnFailure string `json:"on_failure,omitempty"`
	// RetentionSent is the setting retention.sent of its relays: a duration or "keep". It is empty for the default.
	RetentionSent string `json:"retention_sent,omitempty"`
	// Paused means that an operator has paused the route.
	Paused   bool      `json:"paused"`
	PausedAt time.Time `json:"paused_at,omitzero"`
	PausedBy string    `json:"paused_by,omitempty"`
	// PausedNote is the operator's reason.
	PausedNote string `json:"paused_note,omitempty"`
	// Orphaned means that no relay has a lease on any shard of the route, and that no relay
	// that is alive serves it.
	Orphaned bool          `json:"orphaned"`
	Shards   []ShardStatus `json:"shards"`
	// Backlog is how many messages are unsent and should be sent: Pending, and those that are retrying,
	// blocked, or scheduled and due. Stores leave it 0, and Admin.Status fills it in.
	Backlog int64 `json:"backlog"`
	// BacklogAtLeast means that the backlog is larger, because a part of it was not counted to its end.
	BacklogAtLeast bool `json:"backlog_at_least,omitempty"`
	// Pending is how many messages of the route's topics wait for their first result.
	Pending int64 `json:"pending"`
	// PendingEstimated is the part of Pending that was not counted. It comes from a sample if the route
	// has more than 32,768 unread messages of any topic. If the store could not examine them in time,
	// it is the number of all of them.
	PendingEstimated int64 `json:"pending_estimated,omitempty"`
	// PendingAtLeast means that more messages wait than Pending says. StatusOptions.CountUpTo limits
	// the count of those that are parked or replayed.
	PendingAtLeast bool `json:"pending_at_least,omitempty"`
	// Trend says how the backlog changes. It is nil if no message has waited for 5 seconds, or if
	// there is no earlier Status to compare with. Stores leave it nil: see Status.SetTrends.
	Trend *Trend `json:"trend,omitempty"`
	// OldestPending is when the oldest of these messages was enqueued. For a replayed
	// message it is when the replay was requested. It is zero if no message waits.
	OldestPending time.Time `json:"oldest_pending_at,omitzero"`
	// OldestUnread is like OldestPending, for the messages that no relay has read yet.
	OldestUnread time.Time `json:"-"`
	// OldestDue is the earliest due time among the parked messages that are due. It is zero if
	// none is due.
	OldestDue time.Time `json:"oldest_due_at,omitzero"`
	// Parked counts the parked messages by state.
	Parked []StateCount `json:"parked"`
	// Held counts the keys that failed messages block, and the messages that wait for them.
	Held Held `json:"held,omitzero"`
	// HeldByRetries counts the keys that messages in a long retry block, and the messages that wait for them. See
	// waits.IsLongRetry.
	HeldByRetries Held `json:"held_by_retries,omitzero"`
	// Dropped breaks down the messages that failed because their topic was removed from the route. It is
	// nil if there are none.
	Dropped *Dropped `json:"dropped,omitempty"`
	// LastError is the error of the parked message with the highest sequence number. Messages that an
	// operator has retried (see Standing.Queued), or that only wait for their turn or for the end of an
	// outage, have none.
	LastError   string       `json:"last_error,omitempty"`
	LastErrorAt time.Time    `json:"last_error_at,omitzero"`
	LastReason  waits.Reason `json:"-"`
	// Troubles are the ongoing errors that the route's relays report, grouped by relay, the oldest
	// first. Intermittent ones follow the others.
	Troubles []storage.Trouble `json:"troubles,omitempty"`
	// Traffic is the throughput of each of the route's relays.
	Traffic []RelayTraffic `json:"traffic,omitempty"`

	servedAs []servedAs // the names that its relays use; complete only if some route was renamed
}

// ShardStatus is the state of one shard of a route.
type ShardStatus struct {
	Shard int `json:"shard"`
	// Owner is the relay that has the lease. It is empty if no relay has it.
	Owner string `json:"owner"`
	// Topics are the topics of the newest lease. All relays of a route should have the same
	// topics.
	Topics     []string  `json:"topics"`
	LeaseUntil time.Time `json:"lease_until,omitzero"`
	// Position is the sequence number up to which the shard was read.
	Position int64 `json:"position"`
	// Tail is the highest sequence number in use.
	Tail int64 `json:"tail"`
	// Unsettled is how many sequence numbers up to Position have no recorded result yet.
	Unsettled int64 `json:"unsettled"`
	// To is the destination of the newest lease, without secrets. It is empty if it is not known:
	// older relays record none, and relay.Route.To is optional.
	To string `json:"to,omitempty"`
	// OnFailure is "release" or "hold", as the newest lease had it. It is empty if it is not known.
	OnFailure string `json:"on_failure,omitempty"`
	// Events are those of the newest worker's handler. It is nil if that ignores no event type, or if they are not known.
	Events *contract.Events `json:"-"`
}

// Add adds a shard and its settings to the route.
func (r *RouteStatus) Add(s ShardStatus) {
	if s.Topics == nil {
		s.Topics = []string{}
	}
	r.Shards = append(r.Shards, s)
	r.Pending += s.Tail - s.Position + s.Unsettled
	r.PendingEstimated += s.Tail - s.Position
	if s.To != "" && !slices.Contains(r.Destinations, s.To) {
		r.Destinations = append(r.Destinations, s.To)
	}
	if r.OnFailure == "" || s.OnFailure == "hold" {
		r.OnFailure = s.OnFailure
	}
	for _, topic := range s.Topics {
		if !slices.Contains(r.Topics, topic) {
			r.Topics = append(r.Topics, topic)
		}
	}
}

// RelayStatus is a relay that is alive.
type RelayStatus struct {
	Owner    string    `json:"owner"`
	Routes   []string  `json:"routes"`
	JoinedAt time.Time `json:"joined_at"`
	// Expires is when the relay is considered dead unless it sends another heartbeat.
	Expires time.Time `json:"expires_at"`
	// Timers is what the relay reports about timers: "firing", "behind" (more are due than it fires at once),
	// "denied" or "failing". It is empty if the relay has no report. TimerError is the error of a failing
	// relay. AddReport sets both, so a store that scans rows into this struct skips them.
	Timers     string `json:"timers,omitempty" db:"-"`
	TimerError string `json:"timer_error,omitempty" db:"-"`
	// ScheduleError says why the relay fails to enqueue the runs of its schedules. AddReport sets it.
	ScheduleError string `json:"schedule_error,omitempty" db:"-"`
	// Schedules are those of its report. Applications do not need it: see Status.Schedules.
	Schedules []schedules.Report `json:"-" db:"-"`
	// Undecided are those of its report. Applications do not need it: see Status.Findings.
	Undecided []routenames.Undecided `json:"-" db:"-"`
}

// StateCount counts the parked messages of one state.
type StateCount struct {
	State outbox.State `json:"state"`
	Count int64        `json:"count"`
	// AtLeast means that there are more messages than Count says.
	AtLeast bool `json:"at_least,omitempty"`
	// Oldest is when the oldest message was enqueued, among those with the lowest sequence numbers. A
	// message that was scheduled counts from when it became due, and one that an operator has retried
	// from the retry.
	Oldest time.Time `json:"oldest_at,omitzero"`
	// Queued is how many retrying messages an operator has retried, and no relay has attempted since. QueuedAt
	// is the time of the oldest of these retries. Snoozed is how many retrying messages are snoozed. Both
	// counts come from a sample if a shard has more than 5,000 retrying messages.
	Queued   int64     `json:"queued,omitempty"`
	QueuedAt time.Time `json:"queued_at,omitzero"`
	Snoozed  int64     `json:"snoozed,omitempty"`
	// Due is how many scheduled messages are due.
	Due int64 `json:"due,omitempty"`
	// Recent is how many expired messages have expired in the last hour, among the 5,000 with the highest
	// sequence numbers in each shard. RecentAtLeast means that there may be more. LastAt is when the last
	// one expired.
	Recent        int64     `json:"recent,omitempty"`
	RecentAtLeast bool      `json:"recent_at_least,omitempty"`
	LastAt        time.Time `json:"last_at,omitzero"`
	// LastError, LastErrorAt and LastReason are like those of the route, for its failed or its retrying messages alone.
	LastError   string       `json:"-"`
	LastErrorAt time.Time    `json:"-"`
	LastReason  waits.Reason `json:"-"`
	// NoFunction is the error of a message whose handler has no function for its type, if LastError is a different
	// one. NoFunctionSince is when that message was due. Stores leave both zero, and Admin.Status fills them in.
	NoFunction      string    `json:"-"`
	NoFunctionSince time.Time `json:"-"`
}

// Count returns how many messages of a state are parked. atLeast means that there are more.
func (r *RouteStatus) Count(s outbox.State) (n int64, atLeast bool) {
	c := r.parked(s)
	return c.Count, c.AtLeast
}

// parked returns the count of a state. It is zero if no message has the state.
func (r *RouteStatus) parked(s outbox.State) StateCount {
	for _, c := range r.Parked {
		if c.State == s {
			return c
		}
	}
	return StateCount{}
}

// rejected returns how many messages are retrying because their last attempt failed.
func (r *RouteStatus) rejected() int64 {
	c := r.parked(outbox.StateRetrying)
	return c.Count - c.Queued - c.Snoozed
}

// backlog adds up the parts of Backlog.
func (r *RouteStatus) backlog() int64 {
	return r.Pending + r.parked(outbox.StateRetrying).Count + r.parked(outbox.StateBlocked).Count + r.parked(outbox.StateScheduled).Due
}

// backlogCapped reports whether StatusOptions.CountUpTo has cut off a part of the backlog.
func (r *RouteStatus) backlogCapped() bool {
	return r.BacklogAtLeast || r.PendingAtLeast || r.parked(outbox.StateRetrying).AtLeast || r.parked(outbox.StateBlocked).AtLeast
}

// setBacklogs fills in the Backlog of each route.
func (s *Status) setBacklogs(o StatusOptions) {
	for i := range s.Routes {
		r := &s.Routes[i]
		scheduled := r.parked(outbox.StateScheduled)
		dueCapped := scheduled.AtLeast && scheduled.Due >= int64(o.Normal().CountUpTo)
		r.Backlog = r.backlog()
		r.BacklogAtLeast = r.backlogCapped() || dueCapped || !s.Knows(FigureParked)
	}
}

// Unrouted describes the messages of one topic that have the state NoRoute.
type Unrouted struct {
	Topic    string    `json:"topic"`
	Messages int64     `json:"messages"`
	Newest   time.Time `json:"newest_at"`
	// AtLeast means that there may be more messages.
	AtLeast bool `json:"at_least,omitempty"`
	// Route is a route that now matches the topic, or that was responsible for these messages when the
	// topic was removed from it. It is empty if there is no such route.
	Route string `json:"route,omitempty"`
}

// Removed says what the removal of a route has deleted.
type Removed struct {
	// Pending is about how many messages of its topics the route had not sent yet.
	Pending int64 `json:"pending"`
	// Parked is the number of parked messages that were deleted.
	Parked int64 `json:"parked"`
	// FreedFrom is the current name of the route if only an earlier name was freed. Nothing was deleted then.
	FreedFrom string `json:"freed_from,omitempty"`
}

// TimerStatus describes the timers that have not fired. Each count stops at 100,000.
type TimerStatus struct {
	// Waiting counts all of them. AtLeast means that there may be more.
	Waiting int64 `json:"waiting"`
	AtLeast bool  `json:"at_least,omitempty"`
	// Overdue counts those that should have fired more than a minute ago, and are not broken. OverdueSince
	// is when the first of them should have fired.
	Overdue      int64     `json:"overdue"`
	OverdueSince time.Time `json:"overdue_since,omitzero"`
	// Broken counts those whose message a relay could not enqueue.
	Broken int64 `json:"broken"`
	// FirstOverdue and FirstBroken have the ID, topic, key, type and error of one such timer.
	FirstOverdue Item `json:"-"`
	FirstBroken  Item `json:"-"`
	// Denied means that the role may not read the timers, so the counts are 0.
	Denied bool `json:"denied,omitempty"`
	// Error says why the timers could not be read, unless that was a timeout. In both cases the counts are 0,
	// and Status.Unknown has FigureTimers.
	Error string `json:"error,omitempty"`
}

// CapturedTable is a PostgreSQL table whose changes the SQL function capture turns into messages.
type CapturedTable struct {
	// Table is the schema-qualified name, quoted for SQL where necessary.
	Table string `json:"table"`
	Topic string `json:"topic"`
	// Key and Columns are the fields of the payload.
	Key     []string `json:"key"`
	Columns []string `json:"columns"`
	// Problem is empty if each change produces a message. Status.Findings has the repair.
	Problem string `json:"problem,omitempty"`
	// Backfills has the number of rows that each unfinished backfill has sent, by its topic.
	Backfills map[string]int64 `json:"unfinished_backfills,omitempty"`
}
