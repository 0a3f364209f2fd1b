package overview

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// Consumers are the consumers that the settings name.
type Consumers interface {
	// Names returns the names of a route's consumers.
	Names(route string) []string
	// Handling looks a message up in the inbox of one of them. It may take a few seconds.
	Handling(ctx context.Context, route, consumer string, m *outbox.Message) Handling
	// Delays returns the latest delay of each. It never waits.
	Delays() []Delay
}

// Inbox is the inbox in the outbox's own database, where most handlers keep their records.
type Inbox interface {
	// Handled returns those of the messages that the consumer has recorded, each with the time.
	Handled(ctx context.Context, consumer string, ids []uuid.UUID) (map[uuid.UUID]time.Time, error)
	// HasConsumer reports whether the inbox has any record of the consumer.
	HasConsumer(ctx context.Context, consumer string) (bool, error)
}

// The states of a Handling.
const (
	Handled    = "handled"
	NotHandled = "not_handled"
	NotTaken   = "not_taken" // the consumer need not handle the message
	Ignored    = "ignored"   // the route's handler ignores the message's type
	Erased     = "erased"    // the inbox lacks the message, and nothing can send it any more
	Unknown    = "unknown"
)

// Handling says whether a consumer has handled a message.
type Handling struct {
	Route    string `json:"route"`
	Consumer string `json:"consumer"`
	State    string `json:"state"`
	// IsHandler means that the consumer is the route's own handler.
	IsHandler bool `json:"handler,omitempty"`
	// At is when it was handled. It is zero if the inbox does not store that.
	At time.Time `json:"handled_at,omitzero"`
	// Why explains the states NotTaken and Unknown.
	Why string `json:"why,omitempty"`
}

// Text returns the state in words. stamp formats a time.
func (h Handling) Text(stamp func(time.Time) string) string {
	switch {
	case h.State == Ignored:
		return "the handler ignores its type, so it counts as sent without an inbox record"
	case h.IsHandler && h.State == Handled: // by the handler or by its give-up function
		return "the handler's inbox recorded it at " + stamp(h.At)
	case h.IsHandler && h.State == NotHandled:
		return "the handler's inbox has no record of it. A worker may have ignored its type. A replay reaches the handler if that has a function for it"
	case h.IsHandler:
		return "unknown whether the handler got it: " + h.Why
	case h.State == NotHandled:
		return "not handled by " + h.Consumer + " yet"
	case h.State == Erased:
		return "not handled by " + h.Consumer + ": it is erased, so no relay will send it"
	case h.State == NotTaken:
		return "not meant for " + h.Consumer + ": " + h.Why
	case h.State == Unknown:
		return "unknown whether " + h.Consumer + " has handled it: " + h.Why
	case h.At.IsZero():
		return "handled by " + h.Consumer
	}
	return "handled by " + h.Consumer + " at " + stamp(h.At)
}

// Delay says how far a consumer is behind its route.
type Delay struct {
	Route, Consumer string
	// Measured is false until the first measurement has ended.
	Measured bool
	// Error says why the measurement has failed.
	Error string
	// Oldest is the place of the oldest sent message that the inbox lacks. It is empty if none was found.
	Oldest string
	// Age is how long ago that message was due.
	Age time.Duration
}
