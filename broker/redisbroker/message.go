package redisbroker

import (
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// These are the fields of an entry besides those that hold the message's metadata.
const (
	// FieldPayload is the payload.
	FieldPayload = "payload"
	// fieldError holds the error that made the message a dead letter.
	fieldError = "postrider-error"
	// fieldSource is the stream from which a dead letter came, and fieldSourceID its id there.
	// fieldGroup is the group that consumed it.
	fieldSource   = "postrider-source"
	fieldSourceID = "postrider-source-id"
	fieldGroup    = "postrider-group"
	// fieldDeliveries is how many times Redis delivered the entry.
	fieldDeliveries = "postrider-deliveries"
)

// reservedFields are field names that a message's headers cannot use. If a message uses one of
// them, all its headers go into one field.
var reservedFields = map[string]bool{
	FieldPayload: true, fieldError: true, fieldSource: true, fieldSourceID: true, fieldGroup: true, fieldDeliveries: true,
}

// carrier accepts any value, since Redis stores any bytes unchanged.
var carrier = wire.Carrier{Name: func(name string) bool { return !reservedFields[name] }}

// encode returns the entry's fields: names and values in turn.
func encode(m *outbox.Message) ([]any, error) {
	values, err := carrier.Encode(make([]wire.Value, 0, 8), m)
	if err != nil {
		return nil, err
	}
	fields := make([]any, 0, 2*len(values)+2)
	for _, v := range values {
		fields = append(fields, v.Name, v.Value)
	}
	return append(fields, FieldPayload, m.Payload), nil
}

// foreignIDs is the namespace for the ids of messages that other programs added. It must never
// change, or messages are handled twice.
var foreignIDs = uuid.MustParse("5e0bb8a6-0c7e-5d2c-8f60-3b8a1c9f4d27")

// decode reverses encode.
//
// It also accepts entries that other programs added. If there is no postrider-id, it derives
// the message's id from the stream and the entry's id, which are the same for every delivery.
// The topic is then the stream. Each field but the payload is a header.
func decode(stream, id string, fields map[string]any) (outbox.Message, error) {
	values := make(map[string]string, len(fields))
	for name, value := range fields {
		if !reservedFields[name] {
			values[name], _ = value.(string) // go-redis returns strings
		}
	}
	text, _ := fields[FieldPayload].(string)
	m, err := wire.Decode([]byte(text), values)
	if err != nil {
		return m, err
	}
	if _, ours := values[wire.ID]; !ours {
		m.ID = uuid.NewSHA1(foreignIDs, []byte(stream+"\x00"+id))
	}
	if m.Topic == "" {
		m.Topic = stream
	}
	return m, nil
}
