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
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/postrider/postrider/internal/wrap"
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
