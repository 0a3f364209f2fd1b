package rabbitbroker

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

const (
	// maxShortString is the largest size of AMQP's short strings, in bytes. These are the names
	// of exchanges, queues and headers, routing keys, and all text properties.
	maxShortString = 255
	// maxTable is the largest number of headers that get a value of their own. Clients refuse
	// much larger tables; amqp091-go refuses 8192 headers.
	maxTable = 1024
	// frameOverhead is the size of a frame without its content, in bytes.
	frameOverhead = 8
)

// The Consumer adds these headers to dead letters.
const (
	errorHeader      = "postrider-error"
	sourceHeader     = "postrider-source"
	deliveriesHeader = "postrider-deliveries"
)

// carrier says which headers AMQP carries unchanged: any value, if the name fits and RabbitMQ
// does not interpret it.
var carrier = wire.Carrier{Name: func(name string) bool { return len(name) <= maxShortString && !isReservedHeader(name) }}

// jsonOnly is used if there are too many headers for a table.
var jsonOnly = wire.Carrier{Name: func(string) bool { return false }}

// isReservedHeader reports whether RabbitMQ reads or sets the header, or the Consumer does.
// RabbitMQ does so for sender-selected distribution, dead letters, quorum queues, streams and
// the delayed message exchange.
func isReservedHeader(name string) bool {
	switch name {
	case "CC", "BCC", "x-death", countHeader, acquiredHeader, "x-delay", errorHeader, sourceHeader, deliveriesHeader:
		return true
	}
	for _, prefix := range []string{"x-first-death-", "x-last-death-", "x-opt-", "x-stream-"} {
		if strings.HasPrefix(name, prefix) {
			return true
		}
	}
	return false
}

// encode returns what is published for a message.
func encode(m *outbox.Message) (amqp.Publishing, error) {
	by := carrier
	if len(m.Headers) > maxTable {
		by = jsonOnly
	}
	values, err := by.Encode(nil, m)
	if err != nil {
		return amqp.Publishing{}, err
	}
	p := amqp.Publishing{DeliveryMode: amqp.Persistent, Body: m.Payload, Headers: make(amqp.Table, len(values))}
	for _, v := range values {
		switch {
		case v.Name == wire.ID:
			p.MessageId = v.Value
		case v.Name == wire.ContentType && len(v.Value) <= maxShortString:
			p.ContentType = v.Value
		default:
			if v.Name == wire.Type && len(v.Value) <= maxShortString {
				p.Type = v.Value // also as a property; headers exchanges read only headers
			}
			p.Headers[v.Name] = v.Value
		}
	}
	if m.CreatedAt.Unix() > 0 {
		p.Timestamp = m.CreatedAt
	}
	return p, nil
}

// headerFrame returns the size of the frame with the properties, in bytes. If it were larger
// than frame_max, RabbitMQ would close the connection, for all calls.
func headerFrame(p *amqp.Publishing) int {
	size := frameOverhead + 14 // class, weight, body size, flags
	for _, short := range []string{p.ContentType, p.ContentEncoding, p.CorrelationId, p.ReplyTo, p.Expiration, p.MessageId, p.Type, p.UserId, p.AppId} {
		size += 1 + len(short)
	}
	size += 1 + 1 + 8 // delivery mode, priority, timestamp
	return size + tableBytes(p.Headers)
}

// tableBytes returns the size of a table. It is exact for the types that we send. For copies of
// other programs' messages it is never too small.
func tableBytes(t amqp.Table) int {
	size := 4
	for name, value := range t {
		size += 1 + len(name) + fieldBytes(value)
	}
	return size
}

func fieldBytes(value any) int {
	switch v := value.(type) {
	case string:
		return 5 + len(v)
	case []byte:
		return 5 + len(v)
	case amqp.Table:
		return 1 + tableBytes(v)
	case []any:
		size := 5
		for _, each := range v {
			size += fieldBytes(each)
		}
		return size
	}
	return 9 // the largest of the other types: a type byte and eight bytes
}

// decode reverses encode. It also accepts messages of other programs; see the package's
// comment.
func decode(queue string, d *amqp.Delivery) (outbox.Message, error) {
	values := make(map[string]string, len(d.Headers)+3)
	for name, value := range d.Headers {
		if !isReservedHeader(name) {
			values[name] = headerText(value)
		}
	}
	property := func(name, value string) {
		if _, ok := values[name]; !ok && value != "" {
			values[name] = value
		}
	}
	property(wire.ContentType, d.ContentType)
	property(wire.Type, d.Type)
	_, ours := values[wire.Topic]
	if ours {
		property(wire.ID, d.MessageId)
	}
	m, err := wire.Decode(d.Body, values)
	if err != nil {
		return m, err
	}
	if m.ID == uuid.Nil {
		m.ID = foreignID(d.MessageId)
	}
	if m.Topic == "" {
		m.Topic = queue
	}
	return m, nil
}

// foreignIDs is the namespace for ids that are derived from other programs' message ids. It
// must never change, or messages are handled twice.
var foreignIDs = uuid.MustParse("4f0d8c6e-2b1a-5c39-8e57-91d3a6b07f42")

// foreignID returns the id of another program's message. All deliveries of a message have the
// same message id. Without a message id the result is uuid.Nil, and deliveries cannot be
// recognized.
func foreignID(messageID string) uuid.UUID {
	if messageID == "" {
		return uuid.Nil
	}
	if id, ok := wire.ParseID(messageID); ok {
		return id
	}
	return uuid.NewSHA1(foreignIDs, []byte(messageID))
}

// headerText converts a header's value to text. Tables and lists become JSON.
func headerText(value any) string {
	switch v := value.(type) {
	case nil:
		return ""
	case string:
		return v
	case []byte:
		return string(v)
	case time.Time:
		return v.UTC().Format(time.RFC3339)
	case amqp.Table, []any:
		if object, err := json.Marshal(v); err == nil {
			return string(object)
		}
	}
	return fmt.Sprint(value)
}

// truncate returns at most n bytes of the text and replaces a character that was cut.
func truncate(s string, n int) string {
	if len(s) > n {
		s = s[:n]
	}
	return strings.ToValidUTF8(s, string(utf8.RuneError))
}
