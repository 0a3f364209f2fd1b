package outbox

import (
	"time"

	"github.com/google/uuid"
)

// DefaultContentType is the content type of a message that sets none.
const DefaultContentType = "application/json"

// Message is one row of the outbox. Only Topic is required: the zero value of every other
// field is valid. Validate checks the limits.
type Message struct {
	// ID identifies the message permanently. Consumers use it to detect duplicates. The default is
	// a new version 7 UUID (RFC 9562), which sorts by time.
	ID uuid.UUID
	// Topic is the logical destination. Routes select messages by topic. Required.
	Topic string
	// Key orders messages. Within a route, messages with the same key are first delivered
	// in the order in which they were enqueued. The default is empty: no order.
	Key string
	// Type is the event type, such as "order.created". The default is empty.
	Type string
	// Payload is the body. It arrives byte for byte as it was written.
	Payload []byte
	// ContentType is the content type of Payload. The default is DefaultContentType.
	ContentType string
	// Headers travel with the message. Names and values may be any valid UTF-8.
	Headers map[string]string
	// NotBefore is the earliest time at which the message is published, by the database's
	// clock. It is stored in microseconds. The default is zero: the message is published at
	// once.
	NotBefore time.Time
	// Expires is the message's deadline, by the database's clock. After it, the message is
	// no longer published. The default is zero: the message never expires.
	Expires time.Time
	// CreatedAt is the time of enqueueing, by the database's clock. The store sets it;
	// writers do not. Brokers do not carry it to consumers.
	CreatedAt time.Time
	// Replay is 0 for a message as it was enqueued. When an operator replays a message, the relay
	// sets Replay to a number that no other replay of this message has. A broker that drops
	// duplicates must treat different numbers as different messages. Writers do not set it.
	Replay int64
}

// NewID returns a new message ID: a version 7 UUID.
func NewID() (uuid.UUID, error) { return uuid.NewV7() }
