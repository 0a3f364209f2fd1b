// Package admin is the operator API for messages and routes: inspect, retry, release, discard,
// replay, pause and remove. The postrider command and the dashboard are built on it.
//
// An application needs it only to build its own operator tools, not to enqueue or consume. For
// those, see [github.com/postrider/postrider]. Start with [New], which takes a store such as
// the result of pgstore.NewAdmin. Then use:
//
//   - [Admin.Status] and [Status.Findings] for the health of the outbox
//   - [Admin.List] and [Admin.Show] to find messages
//   - [Admin.Act] to retry, release, discard or replay them
//   - [Admin.Pause] and [Admin.Resume] to control routes
//
// Every action is recorded in the audit table, in the same transaction.
//
// docs/reference/glossary.md is the glossary. A [Place] is what the manual calls a message
// reference, and a field named Mend holds a suggested fix.
//
// [Store], and the types [Operation], [Scan] and [Window] that it uses, are the contract between Admin
// and the stores of this module. It changes with any release. Applications only pass a Store on.
package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/contract"
	"github.com/postrider/postrider/internal/storage/routenames"
	"github.com/postrider/postrider/internal/storage/timers"
	"github.com/postrider/postrider/internal/storage/waits"
	"github.com/postrider/postrider/outbox"
)

// Admin works on the messages and routes of one store. It is safe for concurrent use.
type Admin struct{ store Store }

// New returns an Admin for the store. Its methods wrap the store's errors, so errors.Is finds
// them. They accept each name of a renamed route, and return the current one.
func New(store Store) *Admin { return &Admin{WithCurrentNames(store)} }

var (
	// ErrNoRoute means that the store does not know the route.
	ErrNoRoute = errors.New("there is no such route")
	// ErrServed means that a relay serves the route.
	ErrServed = errors.New("a relay serves the route")
	// ErrNotFound means that the message does not exist.
	ErrNotFound = errors.New("there is no such message")
	// ErrNoEntry means that the audit entry does not exist.
	ErrNoEntry = errors.New("there is no such audit entry")
)

// Action is an operator's action on messages.
type Action string

const (
	// Retry makes a failed, retrying, expired, discarded or postponed pending message due immediately,
	// with a full set of attempts. See Request.SendEarly and Request.IncludeExpired for the exceptions.
	Retry Action = "retry"
	// Release lets a key continue after a failed message, on a route with on_failure: hold.
	// The message stays failed.
	Release Action = "release"
	// Discard gives up on a pending, retrying, blocked, scheduled, failed or expired message. Later
	// messages of the key continue. An unrouted message is discarded by an Operation with an empty Route.
	// It also deletes timers, but only if the filter has the state Timer.
	Discard Action = "discard"
	// Replay resends a message that counts as done and is still in its message table. The replay is
	// unordered: it neither waits for nor blocks other messages of its key. A skipped or unrouted
	// message is sent for the first time: it joins its key's order now, and keeps its NotBefore and
	// Expires.
	Replay Action = "replay"
)

// MaxOperation is the maximum number of messages in one Operation.
const MaxOperation = 1000

// Operation is one action on messages of one shard of one route.
type Operation struct {
	Action Action
	Route  string
	Shard  int
	// Seqs are the sequence numbers of the messages, in ascending order and without duplicates.
	// There are at most MaxOperation.
	Seqs []int64
	// IDs are the ids of these messages, in the same order, or nil. After a failover a sequence
	// number may belong to another message. A store that can fail over leaves such a message
	// unchanged.
	IDs []uuid.UUID
	// KeepNotBefore makes a Retry schedule a discarded message again, with its Expires, if its NotBefore
	// is in the future. This does not apply to a replay.
	KeepNotBefore bool
	// KeepExpires makes a Retry keep the Expires of all messages. By default it is removed.
	KeepExpires bool
}

// Store is what operators need from a store. Every method is required.
type Store interface {
	Reader
	Changer
	Router
	Auditor
	ContentReader
	Historian
	KeyReader
	TailReader
	UnroutedReader

	// TimerTable returns the store's timers.
	TimerTable() timers.Table[Entry]
	// TopicHistory tells which messages a route has, or may have had. The dashboard needs it to keep
	// payloads hidden after a route's topics change.
	TopicHistory(ctx context.Context, route string) (contract.TopicHistory, error)
	// RevokedUntil returns the end of the shard's lease if that may be revoked and has not expired, or else
	// the zero time. A revoked lease cannot be renewed, so a changed result means that it was replaced.
	RevokedUntil(ctx context.Context, route string, shard int) (time.Time, error)
	// MayAct reports whether the database's role may perform an operator's actions. It is true for a
	// store without roles.
	MayAct(ctx context.Context) (bool, error)
}

// Changer changes messages.
type Changer interface {
	// Change performs op and records it in one transaction. It returns the sequence numbers of the
	// messages that it changed. If entry has no ID, it is new: it gets an ID if anything was
	// changed. If it has an ID, its count is increased.
	//
	// Change works whether or not a relay has the lease on the shard. A relay learns of the change
	// shortly, and nothing is lost. If the relay is recording outcomes at the same time, one waits
	// for the other.
	//
	// Change leaves a message unchanged, and does not return it, if the Action does not accept
	// its state. A message that the relay is publishing at the moment may still be sent. In
	// that case its state becomes sent, whatever the Action was.
	//
	// Discarding a pending message that is not parked differs: it revokes the lease, which the relay
	// notices when it next records outcomes. The message stays discarded even if it was sent in the
	// meantime.
	Change(ctx context.Context, op Operation, entry *Entry) (changed []int64, err error)
}

// Router pauses and removes routes.
type Router interface {
	// SetPaused pauses the route or lets it continue. changed is false if nothing had to
	// change. A change is recorded. The error is ErrNoRoute if no relay has ever served the
	// route and it is not paused.
	SetPaused(ctx context.Context, route string, paused bool, entry *Entry) (changed bool, err error)
	// RemoveRoute deletes everything that the store knows about the route. It uses
	// transactions of limited size. If it is interrupted, call it again to finish. Without
	// force, the error is ErrServed while a relay has a lease on the route. It is
	// ErrNoRoute if the store knows nothing about the route.
	RemoveRoute(ctx context.Context, route string, force bool, entry *Entry) (Removed, error)
	// FreeName lets an earlier name of a route no longer lead to it, and records that. freed is
	// false if the name is not an earlier one.
	FreeName(ctx context.Context, name string, entry *Entry) (freed bool, err error)
}

// Auditor reads the audit log.
type Auditor interface {
	// Audit returns at most limit entries, the newest first. It returns entries with an ID
	// below before, or the newest ones if before is 0.
	Audit(ctx context.Context, before int64, limit int) ([]Entry, error)
}

// Pause pauses a route. Its relays finish what they have begun, and send nothing more until
// Resume, even after a restart. changed is false if the route was already paused. The error
// is ErrNoRoute if the store does not know the route.
func (a *Admin) Pause(ctx context.Context, route, by, note string) (changed bool, err error) {
	return a.setPaused(ctx, route, true, &Entry{By: by, Action: "pause", Route: route, Note: note})
}

// Resume lets a paused route continue. changed is false if the route was not paused. The
// error is ErrNoRoute if the store does not know the route.
func (a *Admin) Resume(ctx context.Context, route, by, note string) (changed bool, err error) {
	return a.setPaused(ctx, route, false, &Entry{By: by, Action: "resume", Route: route, Note: note})
}

func (a *Admin) setPaused(ctx context.Context, route string, paused bool, entry *Entry) (bool, error) {
	if err := a.checkRoute(ctx, route); err != nil {
		return false, err
	}
	return a.store.SetPaused(ctx, route, paused, entry)
}

// RemoveRoute deletes everything that the store knows about a route: its position and its
// parked messages. If a relay serves the route again, it starts as a new route. Without force,
// the error is ErrServed while a relay serves the route. It is ErrNoRoute if the store does not
// know the route.
//
// For an earlier name of a renamed route, it only frees that name, so that a new route can take it.
// Without force, the error is then ErrServed while a relay uses that name.
func (a *Admin) RemoveRoute(ctx context.Context, route string, force bool, by, note string) (Removed, error) {
	layout, err := a.store.Layout(ctx)
	if err != nil {
		return Removed{}, err
	}
	if current := layout.Renamed[route]; current != "" {
		return a.freeName(ctx, route, current, force, &Entry{By: by, Action: actionFreeName, Route: route, Note: note})
	}
	if !slices.Contains(layout.Routes, route) {
		return Removed{}, noRoute(route, layout.Routes)
	}
	return a.store.RemoveRoute(ctx, route, force, &Entry{By: by, Action: actionRemove, Route: route, Note: note})
}

// checkRoute returns ErrNoRoute for an unknown route. The empty name does not stand for all routes here.
func (a *Admin) checkRoute(ctx context.Context, route string) error {
	layout, err := a.store.Layout(ctx)
	if err == nil && !slices.Contains(layout.Routes, layout.Current(route)) {
		return noRoute(route, layout.Routes)
	}
	return err
}

// Reader reads messages and routes. Each call except Find reads a limited part of the
// store, however large the store is.
type Reader interface {
	// Layout returns the number of shards, and the routes that the store knows, sorted.
	Layout(ctx context.Context) (Layout, error)
	// Status returns the state of the routes.
	Status(ctx context.Context, o StatusOptions) (Status, error)
	// Scan looks at the next messages of one shard of one route.
	Scan(ctx context.Context, s Scan) (Window, error)
	// Find returns the references of the messages with this ID. It returns none if there is no
	// such message. Find may read all message tables, beginning at their ends.
	Find(ctx context.Context, id uuid.UUID) ([]Place, error)
	// Message returns the message as it was enqueued. It reads it from its message table, or from
	// the parked messages of a route. inLog says which. The error is ErrNotFound if the message
	// does not exist.
	Message(ctx context.Context, at Place) (m outbox.Message, inLog bool, err error)
}

// Layout describes what a store contains.
type Layout struct {
	Shards int
	Routes []string
	// InboxRetention says, by route, how long its consumers' inboxes keep their records. For a
	// route that is not listed, they keep them forever.
	InboxRetention map[string]time.Duration
	// Now is the time by the database's clock.
	Now time.Time
	// Renamed has the current name for each earlier name of a route.
	Renamed map[string]string
	// Inboxes has, by renamed route, the names under which its handler has recorded messages.
	Inboxes map[string][]string
	// Splits has the recorded reshards, the earliest first.
	Splits []Split `json:"-"`
	// UnrecordedSplit means that v0.7.0 or earlier has resharded the outbox, which left no Split.
	UnrecordedSplit bool `json:"-"`
	// Names is for package admin, which fills in Renamed and Inboxes from it.
	Names routenames.Names `json:"-"`
}

// Current returns the current name for any name of a route.
func (l Layout) Current(route string) string { return cmp.Or(l.Renamed[route], route) }

// Scan asks for messages of one shard of one route, in sequence number order.
type Scan struct {
	Route string
	Shard int
	// After is the sequence number after which the scan begins. UpTo is the last number to look
	// at. If UpTo is 0, the scan goes to the end.
	After, UpTo int64
	// Filter selects messages by States, Topic, Key, Type, Since and Until. Scan may also
	// use KeyPrefix and ParkedOnly. If Dropped is set, it sets Item.Dropped. It ignores the other fields.
	Filter Filter
	// Look is the maximum number of messages to look at. Limit is the maximum number to
	// return. Both must be positive.
	Look, Limit int
}

// Window is the result of a Scan.
type Window struct {
	Items []Item
	// Last is the sequence number up to which Scan has examined everything.
	Last int64
	// Looked is the number of messages that Scan has examined.
	Looked int
	// More means that there may be messages after Last.
	More bool

	work int // what reading the contents has cost
}

// Item is a message on one route, or a timer. A timer has a zero Ref.
type Item struct {
	Ref
	ID        uuid.UUID `json:"id"`
	Topic     string    `json:"topic"`
	Key       string    `json:"key"`
	Type      string    `json:"type"`
	CreatedAt time.Time `json:"created_at"`
	NotBefore time.Time `json:"not_before,omitzero"`
	Expires   time.Time `json:"expires,omitzero"`
	Standing            // its state on Route
	// Dropped is set if the message has failed because its topic was removed from Route, or if
	// Filter.Dropped selects it.
	Dropped Fate `json:"dropped,omitempty"`
	// Preview is a short part of the payload, or "(binary)". Only Admin.Preview sets it.
	Preview string `json:"preview,omitempty"`
}

// Standing is the state of a message on a route, with its attempts and its last error.
type Standing struct {
	State outbox.State `json:"state"`
	// Attempts is the number of attempts that the message has used. It is not kept for a sent message, and is
	// 0 then.
	Attempts int `json:"attempts"`
	// Error is the text of the last error.
	Error string `json:"error,omitempty"`
	// Class is the class of the last error, such as "permanent" or "retryable". It is empty if the
	// error did not come from an attempt, or if its class was not recorded.
	Class string `json:"class,omitempty"`
	// Wait says why the message waits. Error has the same in words.
	Wait waits.Wait `json:"-"`
	// DueAt is when the message is sent or tried again. It is zero if this does not depend
	// on the time.
	DueAt time.Time `json:"due_at,omitzero"`
	// Latest is the time beyond which replacements cannot postpone a timer. It is zero without a limit.
	Latest time.Time `json:"latest,omitzero"`
	// ChangedAt is when the message entered its current state. It is zero for messages without a
	// record of their own. Those are sent messages, and pending messages that were never parked or
	// replayed.
	ChangedAt time.Time `json:"changed_at,omitzero"`
	// Queued means that an operator has retried the message at ChangedAt, and no relay has attempted it
	// since. Error and Class are then from before the retry. Stores leave it false, and Admin sets it.
	Queued bool `json:"queued,omitempty"`
	// Holds means that later messages of its key wait for the message, which has failed or is in a
	// long retry (see waits.IsLongRetry). An operator can release the key.
	Holds bool `json:"holds_key,omitempty"`
	// Replay is a number above 0 while the message is being replayed. No other replay of the
	// message has the same number.
	Replay int64 `json:"replay,omitempty"`
}
