package outbox

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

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
