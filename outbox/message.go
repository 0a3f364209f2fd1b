package outbox

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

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

// Limits of a message, in bytes. Validate checks them. Many brokers have lower limits. The
// broker adapters check those, so a message above a broker's limit fails when it is
// published.
const (
	MaxTopic       = 255
	MaxKey         = 1024
	MaxType        = 255
	MaxContentType = 255
	MaxHeaders     = 64 << 10 // names and values of all headers together
	MaxPayload     = 16 << 20

	// MaxLargePayload replaces MaxPayload for a Writer from Writer.WithLargePayloads.
	MaxLargePayload = 64 << 20
)

// Validate reports all problems of the message in one joined error. It returns nil if the
// message can be enqueued. It does not change the message.
func (m *Message) Validate() error { return m.validate(false) }

func (m *Message) validate(large bool) error {
	var errs []error
	if m.Topic == "" {
		errs = append(errs, errors.New("topic is empty: name the destination, such as \"orders\""))
	}
	text := func(field, s string, limit int) {
		switch {
		case len(s) > limit:
			errs = append(errs, fmt.Errorf("%s has %d bytes, at most %d are allowed", field, len(s), limit))
		case !utf8.ValidString(s):
			errs = append(errs, fmt.Errorf("%s is not valid UTF-8", field))
		case strings.IndexByte(s, 0) >= 0:
			errs = append(errs, fmt.Errorf("%s contains a NUL character, which databases refuse in text", field))
		}
	}
	text("topic", m.Topic, MaxTopic)
	text("key", m.Key, MaxKey)
	text("type", m.Type, MaxType)
	text("content type", m.ContentType, MaxContentType)
	switch size := len(m.Payload); {
	case size > MaxPayload && !large:
		errs = append(errs, fmt.Errorf("payload has %d bytes, at most %d are allowed: Writer.WithLargePayloads allows %d", size, MaxPayload, MaxLargePayload))
	case size > MaxLargePayload:
		errs = append(errs, fmt.Errorf("payload has %d bytes, at most %d are allowed: store it elsewhere and send a reference", size, MaxLargePayload))
	}
	size, broken, named := 0, 0, "" // named is the name of one broken header
	for name, value := range m.Headers {
		size += len(name) + len(value)
		if name == "" {
			errs = append(errs, errors.New("a header has an empty name"))
		}
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			named = name
			broken++
		}
	}
	switch {
	case broken == 1:
		errs = append(errs, fmt.Errorf("header %.100q is not valid UTF-8", named))
	case broken > 1:
		errs = append(errs, fmt.Errorf("header %.100q is not valid UTF-8, and %d more are not", named, broken-1))
	}
	if size > MaxHeaders {
		errs = append(errs, fmt.Errorf("headers have %d bytes, at most %d are allowed", size, MaxHeaders))
	}
	if !m.Expires.IsZero() && !m.NotBefore.IsZero() && !m.Expires.After(m.NotBefore) {
		errs = append(errs, errors.New("expires is not after not-before: the message could never be sent"))
	}
	return errors.Join(errs...)
}
