package natsbroker

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/textproto"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// These headers are added to dead letters.
const (
	// headerError holds the error that made the message a dead letter.
	headerError = "postrider-error"
	// headerSource is the stream from which the message came. headerSourceSubject and
	// headerSourceSequence are its subject and its sequence number there. headerGroup is the
	// group that consumed it.
	headerSource         = "postrider-source"
	headerSourceSubject  = "postrider-source-subject"
	headerSourceSequence = "postrider-source-sequence"
	headerGroup          = "postrider-group"
	// headerDeliveries is how many times the message was handled.
	headerDeliveries = "postrider-deliveries"
)

// reservedHeaders are names that a message's headers cannot use. If a message uses one of them,
// all its headers go into one header.
var reservedHeaders = map[string]bool{
	headerError: true, headerSource: true, headerSourceSubject: true, headerSourceSequence: true, headerGroup: true, headerDeliveries: true,
	// If a message without a payload has one of these headers, the client takes it for a status
	// message of the server.
	"Status": true, "Description": true,
}

// serverPrefix begins the names of headers that NATS interprets.
const serverPrefix = "nats-"

func isServerHeader(name string) bool {
	return len(name) >= len(serverPrefix) && strings.EqualFold(name[:len(serverPrefix)], serverPrefix)
}

// carrier says which names and values the client transmits unchanged. Names follow
// https://github.com/nats-io/nats-architecture-and-design/blob/main/adr/ADR-4.md, a little more
// strictly. A value must be one line that neither begins nor ends with a space.
var carrier = wire.Carrier{
	Percent: true,
	Name: func(name string) bool {
		return !reservedHeaders[name] && !isServerHeader(name) && !strings.ContainsFunc(name, func(r rune) bool {
			return r <= ' ' || r >= 0x7f || strings.ContainsRune("\"()/,:;<=>?@[\\]{}", r)
		})
	},
	Text: func(value string) bool {
		return !strings.ContainsAny(value, "\r\n") && textproto.TrimString(value) == value
	},
}

func encode(m *outbox.Message, subject string) (nats.Header, error) {
	values, err := carrier.Encode(nil, m)
	if err != nil {
		return nil, err
	}
	header, texts := make(nats.Header, len(values)+2), make([]string, len(values)+1)
	for i, v := range values {
		texts[i] = v.Value
		header[v.Name] = texts[i : i+1 : i+1]
	}
	texts[len(values)] = deduplicationID(m, subject)
	header[jetstream.MsgIDHeader] = texts[len(values):]
	return header, nil
}

// deduplicationID returns the value of Nats-Msg-Id. JetStream deduplicates per stream, and two
// routes may send a message to two subjects of one stream. So the value depends on the subject.
// A hash keeps it short, because the server holds it in memory for the duplicate window.
func deduplicationID(m *outbox.Message, subject string) string {
	hash := sha256.Sum256([]byte(subject))
	return wire.DeduplicationID(m) + "/" + hex.EncodeToString(hash[:8])
}

// foreignIDs is the namespace for the ids of messages that other programs published. It must
// never change, or messages are handled twice.
var foreignIDs = uuid.MustParse("0d5f8a52-9c1b-5f0e-8a3d-6f2b7c4e91a8")

// decode reverses encode.
//
// It also accepts messages that other programs published. If there is no postrider-id, it
// derives the id from the stream, the sequence number and the time of storage, which are the
// same for every delivery. The topic is then the subject. Each header becomes a header of the
// message. Several values of one name are joined by commas.
func decode(msg jetstream.Msg, stream string, sequence uint64, stored time.Time) (outbox.Message, error) {
	values := make(map[string]string, len(msg.Headers()))
	for name, texts := range msg.Headers() {
		if !reservedHeaders[name] && !isServerHeader(name) {
			values[name] = strings.Join(texts, ", ")
		}
	}
	m, err := wire.Decode(msg.Data(), values)
	if err != nil {
		return m, err
	}
	if _, ours := values[wire.ID]; !ours {
		m.ID = uuid.NewSHA1(foreignIDs, fmt.Appendf(nil, "%s\x00%d\x00%d", stream, sequence, stored.UnixNano()))
	}
	if m.Topic == "" {
		m.Topic = msg.Subject()
	}
	return m, nil
}
