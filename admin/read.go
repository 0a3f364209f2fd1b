package admin

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/db/timers"
	"github.com/postrider/postrider/outbox"
)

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
}

// Scan asks for messages of one shard of one route, in sequence number order.
type Scan struct {
	Route string
	Shard int
	// After is the sequence number after which the scan begins. UpTo is the last number to look
	// at. If UpTo is 0, the scan goes to the end.
	After, UpTo int64
	// Filter selects messages by States, Topic, Key, Type, Since and Until. Scan may also
	// use KeyPrefix. If Dropped is set, it sets Item.Dropped. It ignores the other fields.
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

	work      int          // what reading the contents has cost
	lastTimer *timers.Name // in a window of timers, it replaces Last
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
	// Attempts is the number of attempts that the message has used.
	Attempts int `json:"attempts"`
	// Error is the text of the last error.
	Error string `json:"error,omitempty"`
	// Class is the class of the last error, such as "permanent" or "retryable". It is empty if the
	// error did not come from an attempt, or if its class was not recorded.
	Class string `json:"class,omitempty"`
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
	// Holds means that the message has failed, and later messages of its key wait for an
	// operator.
	Holds bool `json:"holds_key,omitempty"`
	// Replay is a number above 0 while the message is being replayed. No other replay of the
	// message has the same number.
	Replay int64 `json:"replay,omitempty"`
}
