// Package wire converts messages for brokers that carry any bytes and named values: the headers
// of Kafka, NATS and AMQP, and the fields of a Redis stream. SQS and SNS carry only text and
// ten values, so they use internal/transport/awsmsg.
//
// The payload is the body, byte for byte. Everything else is in values, with the same names as
// on SQS:
//
//	postrider-id        Message.ID
//	postrider-topic     Message.Topic
//	postrider-key       Message.Key
//	EventType           Message.Type
//	content-type        Message.ContentType
//	(header names)      the headers, one value each
//	postrider-headers   all headers as one JSON object, if they do not fit
//
// Empty fields have no value. If the broker would change a field's value, the value is encoded
// in base64, and "-base64" is added to its name.
//
// The headers fit if the broker carries each name and value unchanged and none has a name from
// the table above. Otherwise all headers go into postrider-headers. traceparent and the attributes
// of CloudEvents are then in both places, because other programs read them. NotBefore, Expires and
// CreatedAt belong to the outbox and are not sent.
package wire

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/google/uuid"

	"github.com/postrider/postrider/outbox"
)

// These are the names of the values.
const (
	ID          = "postrider-id"
	Topic       = "postrider-topic"
	Key         = "postrider-key"
	Type        = "EventType"
	ContentType = "content-type"
	Headers     = "postrider-headers"

	// InBase64 is added to the name of a field whose value is encoded.
	InBase64 = "-base64"

	trace = "traceparent"
)

// Value is one named value.
type Value struct{ Name, Value string }

// Carrier says what a broker carries unchanged. A nil function means everything.
type Carrier struct {
	// Name and Text report whether a name or a value arrives unchanged. Name must return false
	// for names that the broker interprets.
	Name, Text func(string) bool
	// Percent means that the attributes of CloudEvents are percent-encoded. If that changes a header,
	// postrider-headers has all headers as they were.
	Percent bool
}

func (c Carrier) text(s string) bool { return c.Text == nil || c.Text(s) }
func (c Carrier) name(s string) bool { return c.Name == nil || c.Name(s) }

// Encode appends the values of a message: first its fields in a fixed order, then its headers,
// sorted by name.
func (c Carrier) Encode(values []Value, m *outbox.Message) ([]Value, error) {
	values = slices.Grow(values, 5+len(m.Headers))
	for _, field := range [...]Value{{ID, m.ID.String()}, {Topic, m.Topic}, {Key, m.Key}, {Type, m.Type}, {ContentType, m.ContentType}} {
		switch {
		case field.Value == "":
		case c.text(field.Value):
			values = append(values, field)
		default:
			values = append(values, Value{field.Name + InBase64, base64.StdEncoding.EncodeToString([]byte(field.Value))})
		}
	}
	if len(m.Headers) == 0 {
		return values, nil
	}
	fit, changed := c.fit(m.Headers), false
	if value := m.Headers[trace]; !fit && value != "" && c.text(value) {
		values = append(values, Value{trace, value})
	}
	for _, name := range slices.Sorted(maps.Keys(m.Headers)) {
		if value := c.sent(m, name); fit || cloudEvents.MatchString(name) && c.text(value) {
			values, changed = append(values, Value{name, value}), changed || value != m.Headers[name]
		}
	}
	if fit && !changed {
		return values, nil
	}
	for name, value := range m.Headers {
		if !utf8.ValidString(name) || !utf8.ValidString(value) {
			return nil, fmt.Errorf("header %.100q is not valid UTF-8", name)
		}
	}
	object, err := json.Marshal(m.Headers)
	if err != nil {
		return nil, fmt.Errorf("headers as JSON: %w", err)
	}
	return append(values, Value{Headers, string(object)}), nil
}

// fit reports whether every header can have a value of its own.
func (c Carrier) fit(headers map[string]string) bool {
	for name, value := range headers {
		if name == "" || reserved(name) || !c.name(name) || !c.text(value) {
			return false
		}
	}
	return true
}

func reserved(name string) bool {
	switch strings.TrimSuffix(name, InBase64) {
	case ID, Topic, Key, Type, ContentType, Headers:
		return true
	}
	return false
}

// Decode reverses Encode. If there is no id, the message's ID is zero: another program sent the
// message. Every value that is not one of ours then becomes a header, in base64 unless it is
// UTF-8.
func Decode(payload []byte, values map[string]string) (outbox.Message, error) {
	d := decoder{values: values}
	m := outbox.Message{
		Topic: d.field(Topic), Key: d.field(Key), Type: d.field(Type), ContentType: d.field(ContentType),
		Payload: payload,
	}
	if text, ok := values[ID]; ok {
		id, err := uuid.Parse(text)
		if err != nil {
			d.errs = append(d.errs, fmt.Errorf("%s: %w", ID, err))
		}
		m.ID = id
	}
	headers, err := DecodeHeaders(values, reserved)
	m.Headers = headers
	return m, errors.Join(append(d.errs, err)...)
}

// DeduplicationID returns the id by which a broker recognizes duplicates. It is the message's
// id, followed by the number of the replay if the message is one.
func DeduplicationID(m *outbox.Message) string {
	if m.Replay == 0 {
		return m.ID.String()
	}
	return m.ID.String() + "-" + strconv.FormatInt(m.Replay, 10)
}

type decoder struct {
	values map[string]string
	errs   []error
}

func (d *decoder) field(name string) string {
	text, ok := d.values[name+InBase64]
	if !ok {
		return d.values[name]
	}
	value, err := base64.StdEncoding.DecodeString(text)
	if err != nil {
		d.errs = append(d.errs, fmt.Errorf("%s: %w", name+InBase64, err))
	}
	return string(value)
}

// DecodeHeaders returns the headers in postrider-headers. Without that value, it returns every value
// whose name is not reserved, in base64 unless it is UTF-8. An error begins with the value's name.
func DecodeHeaders(values map[string]string, isReserved func(name string) bool) (map[string]string, error) {
	var headers map[string]string
	if object, ok := values[Headers]; ok {
		if err := json.Unmarshal([]byte(object), &headers); err != nil {
			return headers, fmt.Errorf("%s: %w", Headers, err)
		}
		return headers, nil
	}
	for name, value := range values {
		if isReserved(name) {
			continue
		}
		if headers == nil {
			headers = make(map[string]string, len(values))
		}
		if !utf8.ValidString(value) {
			value = base64.StdEncoding.EncodeToString([]byte(value))
		}
		headers[name] = value
	}
	return headers, nil
}

// ParseID reports whether another program's message id is a UUID, and returns it. uuid.Parse alone
// ignores any two characters around a UUID, so different ids would become one. Inboxes have stored
// the results, so a spelling that is accepted here must stay.
func ParseID(text string) (uuid.UUID, bool) {
	const enclosed = 38
	if len(text) == enclosed && !slices.Contains([]string{"{}", "()", "[]", "<>", `""`, "''"}, text[:1]+text[enclosed-1:]) {
		return uuid.Nil, false
	}
	id, err := uuid.Parse(text)
	return id, err == nil
}
