package pubsubbroker

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"strconv"
	"strings"
	"unicode/utf8"

	"cloud.google.com/go/pubsub/v2/apiv1/pubsubpb"
	"github.com/google/uuid"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/outbox"
)

// These are the limits of Pub/Sub: https://cloud.google.com/pubsub/quotas#resource_limits
const (
	// MaxRequestBytes is the limit for a request, and so for one message with its attributes.
	MaxRequestBytes = 10_000_000

	maxRequestMessages = 1000
	maxAttributes      = 100
	maxNameBytes       = 256
	maxValueBytes      = 1024
	maxOrderingKey     = 1000 // "1 KB"
)

// A dead letter has these attributes, too.
const (
	// attributeError is the beginning of the text of the last error.
	attributeError = "postrider-error"
	// attributeSource is the full name of the subscription.
	attributeSource = "postrider-source"
	// attributeDeliveries is how many times the message was handled.
	attributeDeliveries = "postrider-deliveries"
)

// ownAttributes leaves room for the attributes of a dead letter.
const ownAttributes = maxAttributes - 3

func isOfDeadLetter(name string) bool {
	return name == attributeError || name == attributeSource || name == attributeDeliveries
}

var carrier = wire.Carrier{
	Name: func(name string) bool {
		return len(name) <= maxNameBytes && !isGoogles(name) && !isOfDeadLetter(name) && !strings.HasPrefix(name, wire.Headers) && utf8.ValidString(name)
	},
	Text: func(value string) bool { return value != "" && len(value) <= maxValueBytes && utf8.ValidString(value) },
}

// inOneObject puts all headers into the JSON object.
var inOneObject = wire.Carrier{Name: func(string) bool { return false }, Text: carrier.Text}

// encode returns a message without an ordering key. Its errors are permanent.
func encode(m *outbox.Message) (*pubsubpb.PubsubMessage, error) {
	values, err := carrier.Encode(nil, m)
	if len(values) > ownAttributes {
		values, err = inOneObject.Encode(nil, m)
	}
	if err != nil {
		return nil, err
	}
	attributes := make(map[string]string, len(values))
	for _, v := range values {
		if v.Name != wire.Headers {
			attributes[v.Name] = v.Value
			continue
		}
		for n, rest := 1, v.Value; rest != ""; n++ {
			part := firstValue(rest)
			attributes[headersPart(n)], rest = part, rest[len(part):]
		}
	}
	if len(attributes) > ownAttributes {
		return nil, fmt.Errorf("the headers need %d attributes of %d bytes, at most %d are allowed", len(attributes), maxValueBytes, ownAttributes)
	}
	return &pubsubpb.PubsubMessage{Data: m.Payload, Attributes: attributes}, nil
}

// firstValue returns as many whole characters from the beginning of text as an attribute takes.
func firstValue(text string) string {
	end := min(len(text), maxValueBytes)
	for end < len(text) && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end]
}

// headersPart returns the name of the attribute with part n of the headers.
func headersPart(n int) string {
	if n == 1 {
		return wire.Headers
	}
	return wire.Headers + "-" + strconv.Itoa(n)
}

func orderingKey(key string) string {
	if len(key) <= maxOrderingKey {
		return key
	}
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:])
}

// foreignIDs is the namespace for ids that are derived from those of Pub/Sub. It must never change,
// or messages are handled twice.
var foreignIDs = uuid.MustParse("6f0c0d1e-3b57-5c0b-8f43-2a9d7e51c6a4")

// decode reverses encode. It also accepts messages that other programs sent. Their id is derived
// from the subscription, and from the id and time that Pub/Sub gave them. Their key is the ordering
// key, and their topic the subscription's name.
func decode(in *pubsubpb.PubsubMessage, subscription string) (outbox.Message, error) {
	values := maps.Clone(in.GetAttributes())
	maps.DeleteFunc(values, func(name, _ string) bool { return isGoogles(name) || isOfDeadLetter(name) })
	for n := 2; values[wire.Headers] != "" && values[headersPart(n)] != ""; n++ {
		values[wire.Headers] += values[headersPart(n)]
	}
	m, err := wire.Decode(in.GetData(), values)
	if _, ours := values[wire.ID]; !ours {
		m.ID = uuid.NewSHA1(foreignIDs, fmt.Appendf(nil, "%s %s %d", subscription, in.GetMessageId(), in.GetPublishTime().GetSeconds()))
		m.Key = cmp.Or(m.Key, in.GetOrderingKey())
	}
	m.Topic = cmp.Or(m.Topic, subscription[strings.LastIndexByte(subscription, '/')+1:])
	return m, err
}
