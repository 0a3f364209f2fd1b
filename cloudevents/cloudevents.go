// Package cloudevents sends messages as CloudEvents 1.0 (https://cloudevents.io).
//
// You need it only for a relay that you configure in Go: wrap the route's publisher with
// [Publisher]. For the postrider command, set the route's format to cloudevents instead.
//
// The attributes of an event come from the message:
//
//	id                        Message.ID, the same in each attempt
//	source                    Config.Source
//	type                      Message.Type, or Message.Topic if that is empty
//	time                      Message.CreatedAt
//	datacontenttype           Message.ContentType
//	subject, partitionkey     Message.Key
//	expirytime                Message.Expires
//	traceparent, tracestate   the headers of these names
//
// A header such as ce-tenant becomes one more attribute. A message whose content type begins with
// application/cloudevents is an event already, and is passed on unchanged.
//
// Attributes with empty values are omitted. Postrider's own headers stay as they are, so its
// consumers and inboxes work with events, too.
package cloudevents

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/cloudevents/sdk-go/v2/binding/spec"
	"github.com/cloudevents/sdk-go/v2/event"
	"github.com/cloudevents/sdk-go/v2/types"

	"github.com/postrider/postrider/internal/transport/wire"
	"github.com/postrider/postrider/internal/transport/wrap"
	"github.com/postrider/postrider/outbox"
)

// Mode says where the attributes of an event are.
type Mode string

const (
	// Binary leaves the payload as it is, and puts the attributes into headers. It needs a
	// transport with a binding for that: Kafka, NATS, RabbitMQ, Pub/Sub or a webhook.
	Binary Mode = "binary"
	// Structured makes the payload one JSON object, with the attributes and the data.
	Structured Mode = "structured"
)

// Config says what the events look like.
type Config struct {
	// Source is a URI reference that names the sender, such as /shop/orders. Required. Receivers
	// recognize a duplicate by source and id, so keep it the same.
	Source string
	// Mode is the content mode. The default is Binary if the transport has it, or else Structured.
	Mode Mode
	// JSONData makes the structured mode put payloads of every JSON content type, such as
	// application/vnd.shop+json, into data. By default only application/json and text/json go
	// there, and the others go into data_base64.
	JSONData bool
	// DataRef sends the pointer of a large payload as an event without data, whose attribute dataref
	// names the object. Wrap this publisher in that of package largepayload. Its Fetch cannot read
	// such events.
	DataRef bool
}

// Publisher returns a publisher that turns each message into an event, and gives that to p. A
// message that cannot be an event fails with a permanent error. Publisher detects the transport
// through outbox.Endpointer.
func Publisher(p outbox.Publisher, cfg Config) (outbox.Publisher, error) {
	var system string
	if e, ok := wrap.As[outbox.Endpointer](p); ok {
		system = e.Endpoint().System
	}
	b, hasBinding := bindings[system]
	encode, errs := cfg.structured, []error{checkSource(cfg.Source)}
	switch {
	case cfg.Mode != "" && cfg.Mode != Binary && cfg.Mode != Structured:
		errs = append(errs, fmt.Errorf("the mode %q is not known: use %s or %s", cfg.Mode, Binary, Structured))
	case cfg.Mode == Binary && !hasBinding:
		errs = append(errs, fmt.Errorf("CloudEvents has no %s mode for %s: use %s", Binary, cmp.Or(system, "this destination"), Structured))
	case cfg.Mode != Structured && hasBinding:
		encode = b.binary
	}
	if err := errors.Join(errs...); err != nil {
		return nil, fmt.Errorf("cloudevents: %w", err)
	}
	return wrap.Publisher(p, func(ctx context.Context, msgs []outbox.Message, next outbox.Publisher) []outbox.Result {
		events, results := slices.Clone(msgs), make([]outbox.Result, len(msgs))
		for i := range events {
			if isEvent(&events[i]) {
				continue
			}
			e, err := newEvent(&events[i], cfg.Source)
			if err == nil {
				if cfg.DataRef {
					referToData(&events[i], e)
				}
				err = encode(&events[i], e)
			}
			if err != nil {
				results[i].Err = outbox.Unsent(outbox.Permanent(fmt.Errorf("cloudevents: %w", err)))
			}
		}
		return wrap.PublishRest(ctx, next, events, results)
	}), nil
}

func checkSource(source string) error {
	_, err := url.Parse(source)
	if err != nil || source == "" || strings.ContainsFunc(source, func(r rune) bool { return r <= ' ' || r > '~' || strings.ContainsRune(`"<>\^{|}`+"`", r) }) {
		return fmt.Errorf("the source %q is not a URI reference: write one such as /shop/orders, with spaces and special characters percent-encoded", source)
	}
	return nil
}

// newEvent returns the attributes of a message, as an event without data.
func newEvent(m *outbox.Message, source string) (*event.Event, error) {
	e := event.New(event.CloudEventsVersionV1)
	e.SetID(m.ID.String())
	e.SetSource(source)
	e.SetType(cmp.Or(m.Type, m.Topic))
	e.SetDataContentType(cmp.Or(m.ContentType, outbox.DefaultContentType))
	if !m.CreatedAt.IsZero() {
		e.SetTime(m.CreatedAt.UTC())
	}
	if !m.Expires.IsZero() {
		e.SetExtension("expirytime", m.Expires.UTC())
	}
	// These attributes are optional, so a value that an attribute cannot have fails no message.
	if isText(m.Key) {
		e.SetSubject(m.Key)
		e.SetExtension("partitionkey", m.Key)
	}
	for _, name := range []string{"traceparent", "tracestate"} {
		if !isText(m.Headers[name]) {
			break // a state means nothing without its parent
		}
		e.SetExtension(name, m.Headers[name])
	}
	if !isText(cmp.Or(m.Type, m.Topic)) {
		return nil, fmt.Errorf("%q cannot be the type of an event: it is blank, or has a control character", cmp.Or(m.Type, m.Topic))
	}
	if err := e.Validate(); err != nil {
		return nil, fmt.Errorf("the message is not a valid CloudEvent: %s", strings.TrimSpace(err.Error()))
	}
	return &e, nil
}

// isText reports whether an attribute may have this value.
// https://github.com/cloudevents/spec/blob/v1.0.2/cloudevents/spec.md#type-system
func isText(s string) bool {
	return strings.TrimSpace(s) != "" && !strings.ContainsFunc(s, func(r rune) bool {
		return unicode.IsControl(r) || unicode.Is(unicode.Noncharacter_Code_Point, r)
	})
}

// addOwnAttributes adds the attributes that the application has written as headers, such as
// ce-tenant, and returns their names. It leaves out those that the event has already, and values
// that an attribute cannot have.
func addOwnAttributes(e *event.Event, headers map[string]string) (added map[string]bool) {
	added = map[string]bool{}
	for _, header := range slices.Sorted(maps.Keys(headers)) {
		name, value := wire.Attribute(header), headers[header]
		switch {
		case name == "" || name == "data" || added[name] || e.Extensions()[name] != nil || !isText(value):
		case name == "subject" && e.Subject() == "":
			added[name] = e.Context.SetSubject(value) == nil
		case name == "dataschema":
			u, err := url.Parse(value)
			added[name] = err == nil && u.IsAbs() && e.Context.SetDataSchema(value) == nil
		default:
			added[name] = e.Context.SetExtension(name, value) == nil // it refuses id, source and so on
		}
	}
	return added
}

// isEvent reports whether the payload is an event or a batch of events already, in any format.
func isEvent(m *outbox.Message) bool {
	return strings.HasPrefix(strings.ToLower(strings.TrimSpace(m.ContentType)), "application/cloudevents")
}

// referToData turns the pointer of a large payload into the attribute dataref. The pointer's headers
// stay, so that largepayload's Fetch refuses the event, and gives no handler an empty payload.
func referToData(m *outbox.Message, e *event.Event) {
	if !wire.IsOurPointer(m) {
		return
	}
	if at, err := wire.ParsePointer(m.Payload); err == nil {
		e.SetExtension("dataref", at.URL())
		m.Payload = []byte{}
	}
}

// structured replaces the payload with the event in JSON. JSON and text stand there as data. All
// else is in data_base64, also a payload that is not what its content type says.
func (cfg Config) structured(m *outbox.Message, e *event.Event) (err error) {
	addOwnAttributes(e, m.Headers)
	var asJSON []byte
	if len(m.Payload) > 0 {
		media, _, _ := mime.ParseMediaType(e.DataContentType()) // Validate has checked it
		var readable bool
		switch {
		case cfg.JSONData && (strings.HasSuffix(media, "/json") || strings.HasSuffix(media, "+json")) && json.Valid(m.Payload) && utf8.Valid(m.Payload):
			asJSON = m.Payload
		case !strings.HasPrefix(e.DataContentType(), media): // in capitals, which the SDK would not read again
		case media == event.ApplicationJSON || media == event.TextJSON:
			readable = json.Valid(m.Payload) // the SDK copies it without a look
		case strings.HasSuffix(media, "json"): // the SDK would write a string, which others read as another value
		default:
			readable = strings.HasPrefix(media, "text/") || strings.HasSuffix(media, "/xml") || strings.HasSuffix(media, "+xml")
		}
		if asJSON == nil {
			e.DataEncoded, e.DataBase64 = m.Payload, !readable || !utf8.Valid(m.Payload)
		}
	}
	m.ContentType = event.ApplicationCloudEventsJSON
	if m.Payload, err = e.MarshalJSON(); err == nil && asJSON != nil {
		m.Payload = slices.Concat(m.Payload[:len(m.Payload)-1], []byte(`,"data":`), asJSON, []byte("}"))
	}
	return err
}

// binding says how a transport carries attributes in the binary mode.
type binding struct {
	prefix      string // of the headers' names
	percent     bool   // values are percent-encoded
	contentType bool   // datacontenttype has a header like the others, not the transport's own
}

// bindings are by outbox.Endpoint.System. SQS, SNS, EventBridge and Redis have none.
// https://github.com/cloudevents/spec/tree/main/cloudevents/bindings
// https://github.com/googleapis/google-cloudevents/blob/main/docs/spec/pubsub.md
var bindings = map[string]binding{
	"webhook":    {prefix: "ce-", percent: true},
	"gcp_pubsub": {prefix: "ce-", contentType: true},
	"kafka":      {prefix: "ce_"},
	"nats":       {prefix: "ce-", percent: true, contentType: true},
	"rabbitmq":   {prefix: "cloudEvents_"}, // of AMQP 1.0, whose clients get these headers as application properties
}

// binary adds the attributes to the headers. It does not change the map that m had.
func (b binding) binary(m *outbox.Message, e *event.Event) error {
	own := addOwnAttributes(e, m.Headers)
	values := map[string]any{}
	maps.Copy(values, e.Extensions())
	for _, attribute := range spec.V1.Attributes() {
		if value := attribute.Get(e.Context); value != nil && (b.contentType || attribute.Kind() != spec.DataContentType) {
			values[attribute.Name()] = value
		}
	}
	headers := make(map[string]string, len(m.Headers)+len(values))
	maps.Copy(headers, m.Headers)
	for name, value := range values {
		if _, there := headers[b.prefix+name]; there && own[name] {
			continue // consumers get the header as it was written; package wire encodes it for others
		}
		text, err := types.Format(value)
		if err != nil {
			return fmt.Errorf("attribute %s: %w", name, err)
		}
		if b.percent {
			text = wire.PercentEncoded(text)
		}
		headers[b.prefix+name] = text
	}
	m.Headers, m.ContentType = headers, e.DataContentType()
	return nil
}
